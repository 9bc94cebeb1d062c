//! Compares the ensembles behind two addresses. The servers are asked without credentials.

use std::time::Duration;

use futures_util::future::join_all;
use net::Ports;
use ops::admin_port::Url;
use ops::{Failure, FailureKind};
use tokio::time::timeout;

use super::{Address, BRIEF_COMPARISON, Source, Target, parse_servers};
use crate::client_port::{ASK_TIMEOUT, ClientPort};
use crate::output::Output;

/// An admin port, and whether it is of the servers' ensemble; `None` if that cannot be told.
struct Compared {
    url: Url,
    is_same: Option<bool>,
}

impl Target {
    /// Refuses servers and admin ports that one source names, if they are of different ensembles.
    pub(super) async fn refuse_two_ensembles(&self, limit: Duration) -> Result<(), Failure> {
        let (Some(servers), Some(admin)) = (&self.servers, &self.admin) else { return Ok(()) };
        if servers.source != admin.source || self.reads_tls_pipe() {
            return Ok(());
        }
        let compared = self.compare(admin, limit).await;
        let Some(other) = compared.iter().find(|admin| admin.is_same == Some(false)) else {
            return Ok(());
        };
        let names = match admin.source {
            Source::Variable => "OXKEEPER_SERVERS and OXKEEPER_ADMIN",
            Source::Context => "the context's --servers and --admin",
            Source::Option | Source::Default => "--servers and --admin",
        };
        Err(Failure::invalid(format!(
            "{names} name different ensembles: {} and {}. Remove one; either address is enough",
            servers.text,
            other.url.authority()
        )))
    }

    /// As [`Target::client_port`], but refuses a list of servers that names two ensembles. It is for
    /// the commands that report on an ensemble or administer it; the others take any server, as
    /// Java's client does.
    pub async fn ensemble_port(&self, output: Output) -> Result<ClientPort, Failure> {
        self.refuse_mixed_servers().await?;
        self.client_port(output).await
    }

    /// Only leaders and followers are compared. A member that has foreign data, or runs standalone by
    /// mistake, is left for the reports to show.
    pub(super) async fn refuse_mixed_servers(&self) -> Result<(), Failure> {
        let Some(named) = &self.servers else { return Ok(()) };
        let servers = parse_servers(&named.text)?;
        if servers.len() < 2 || self.reads_tls_pipe() {
            return Ok(());
        }
        let port = self.client_port_at(&named.text, self.has_tls_files())?;
        let ask = async |server| {
            let asking =
                async { self.port_to_ask(&port, server).await.ports_if_voting(server).await };
            timeout(BRIEF_COMPARISON, asking).await.ok()?
        };
        let ports = Vec::from_iter(join_all(servers.iter().map(ask)).await.into_iter().flatten());
        self.require_one_ensemble(&ports)
    }

    /// `ports` are the answers of the named servers.
    pub(super) fn require_one_ensemble(&self, ports: &[Ports]) -> Result<(), Failure> {
        let is_foreign =
            |one: &Ports| ports.iter().any(|other| other.is_of_same_ensemble(one) == Some(false));
        if ports.iter().any(is_foreign) {
            let text = format!("{} are of different ensembles; name those of one", self.name());
            return Err(Failure::invalid(text));
        }
        Ok(())
    }

    /// Refuses the servers of a later source, unless they show to be of the ensemble of `admin`.
    pub(super) async fn require_same_ensemble(&self, admin: &Address) -> Result<(), Failure> {
        if self.compare(admin, ASK_TIMEOUT).await.iter().any(|admin| admin.is_same == Some(true)) {
            return Ok(());
        }
        self.first_admin().await?;
        Err(Failure::invalid(format!(
            "--admin is not that of a server in {}, which OXKEEPER_SERVERS or the context names; \
             pass --servers too",
            self.name()
        )))
    }

    /// The admin ports of a later source that are of the servers' ensemble, if there are any.
    /// `failure` is why the servers themselves have led to no routes.
    pub(super) async fn usable_later_admin(&self, failure: &Failure) -> Option<Vec<Url>> {
        let mut compared = self.compare(self.later_admin.as_ref()?, ASK_TIMEOUT).await;
        // Of the two default ports, a server may use only one.
        let may_be_alone = self.is_default() && failure.kind == Some(FailureKind::Unreachable);
        compared.retain(|admin| admin.is_same.unwrap_or(may_be_alone));
        (!compared.is_empty()).then(|| compared.into_iter().map(|admin| admin.url).collect())
    }

    /// Compares each admin port in `admin` with the servers. `limit` bounds each step.
    async fn compare(&self, admin: &Address, limit: Duration) -> Vec<Compared> {
        let urls = timeout(limit, self.admin_urls(admin)).await.ok().and_then(Result::ok);
        let of_admin = async |url: Url| {
            let ports = timeout(limit, self.ports_at(&url)).await.ok().and_then(Result::ok);
            (url, ports.flatten())
        };
        let port = self.client_port_at(self.name(), self.has_tls_files()).ok();
        let of_server = async |server| {
            let asking = async {
                self.port_to_ask(port.as_ref()?, &server).await.ask_ports(&server).await.ok()?
            };
            timeout(limit, asking).await.ok()?
        };
        let (admins, servers) = tokio::join!(
            join_all(urls.into_iter().flatten().map(of_admin)),
            join_all(parse_servers(self.name()).into_iter().flatten().map(of_server)),
        );
        let servers = Vec::from_iter(servers.into_iter().flatten());
        let compare = |(url, ports): (Url, Option<Ports>)| Compared {
            url,
            is_same: ports.and_then(|ports| is_among(&ports, &servers)),
        };
        admins.into_iter().map(compare).collect()
    }
}

/// One server of the same ensemble outweighs any number of others.
fn is_among(admin: &Ports, servers: &[Ports]) -> Option<bool> {
    servers.iter().filter_map(|server| server.is_of_same_ensemble(admin)).max()
}
