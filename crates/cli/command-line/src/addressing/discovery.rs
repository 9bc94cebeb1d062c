//! Finds the client port from the admin port.
//!
//! Behind a tunnel or a port mapping, the port that a server names may lead to another server. So
//! each is asked for its process id, without credentials.

use client::Server;
use futures_util::future::join_all;
use net::{Port, Ports, is_loopback};
use ops::admin_port::{Error, Url, parse_url};
use ops::{Failure, FailureKind};

use super::{Address, Target, parse_servers};
use crate::client_port::ClientPort;
use crate::output::Output;
use crate::tls_probe::speaks_tls;

impl Target {
    /// Parses the named admin ports. A URL without a scheme means HTTPS if there are TLS files and
    /// the port speaks TLS.
    pub(super) async fn admin_urls(&self, admin: &Address) -> Result<Vec<Url>, Failure> {
        let parse = async |text: &str| {
            let url = parse_url(text)?;
            let port = url.port_or_known_default().unwrap_or_default();
            let server = Server { host: host_of(&url), port };
            let may_be_https = !text.contains("://") && self.has_tls_files();
            if may_be_https && speaks_tls(&server).await != Some(false) {
                parse_url(&format!("https://{server}{}", url.path()))
            } else {
                Ok(url)
            }
        };
        let urls = join_all(admin.text.split(',').map(parse)).await;
        Ok(urls.into_iter().collect::<Result<_, _>>()?)
    }

    /// The client port of the first named admin port that answers.
    pub(super) async fn learn_client_port(&self, output: Output) -> Result<ClientPort, Failure> {
        let (url, ports) = self.first_admin().await?;
        let unknown = |why: &str| {
            let admin = url.origin().ascii_serialization();
            let text =
                format!("cannot find the client port: {admin} {why}. Name it with --servers");
            Failure::new(text).with_kind(FailureKind::Unreachable)
        };
        let Some(ports) = ports else {
            return Err(unknown("does not tell it: it is Apache ZooKeeper"));
        };
        let must_use_tls = self.client_port_at("", false)?.tls.is_some();
        let may_use_tls = self.settings.tls.unwrap_or(must_use_tls || self.has_tls_files());
        let secure = ports.secure_client.iter().filter(|_| may_use_tls).map(|port| (port, true));
        // With client.portUnification the plain port accepts TLS too.
        let plain = ports.client.iter().map(|port| (port, must_use_tls));
        let mut problem = None;
        for (listed, uses_tls) in secure.chain(plain) {
            for server in candidates(&host_of(&url), listed) {
                let port = self.client_port_at(&server.to_string(), uses_tls)?;
                let why = match port.ask_ports(&server).await {
                    Ok(Some(other)) if other.process == ports.process => {
                        let is_expected = url.scheme() == "https" && ports.secure_client.is_none();
                        if may_use_tls && !uses_tls && !is_expected {
                            output.note(&format!("using {server} without TLS; --tls forbids that"));
                        }
                        return Ok(port);
                    }
                    Ok(_) => "is another server".to_owned(),
                    Err(why) => why.to_string(),
                };
                problem.get_or_insert(format!("names {server}, which {why}"));
            }
        }
        Err(unknown(problem.as_deref().unwrap_or("has only a TLS port, which needs --cacert")))
    }

    /// Whether a named HTTPS admin port says that the client port has no TLS. Apache ZooKeeper cannot
    /// say so, and needs `--tls` for a client port with TLS.
    pub(super) async fn is_tls_for_admin_only(&self, servers: &str) -> bool {
        if self.admin.is_none() || self.settings.tls.is_some() {
            return false;
        }
        let Ok((url, ports)) = self.first_admin().await else { return false };
        let named = parse_servers(servers).unwrap_or_default();
        let is_named = |port: &Port| named.iter().any(|server| server.port == port.number);
        let is_plain = |ports: Ports| {
            ports.secure_client.is_none() || ports.client.as_ref().is_some_and(is_named)
        };
        url.scheme() == "https" && ports.is_none_or(is_plain)
    }

    pub(super) async fn first_admin(&self) -> Result<(Url, Option<Ports>), Failure> {
        let mut last = Failure::invalid("--admin needs a URL");
        let Some(admin) = &self.admin else { return Err(last) };
        for url in self.admin_urls(admin).await? {
            match self.ports_at(&url).await {
                Ok(ports) => return Ok((url, ports)),
                Err(error) => last = error.into(),
            }
        }
        Err(last)
    }

    /// Asks an admin port for its server's ports and process; `None` if it has no such route.
    pub(super) async fn ports_at(&self, url: &Url) -> Result<Option<Ports>, Error> {
        self.anonymous().open(vec![url.clone()])?.ports(url).await
    }
}

/// The port on the known host, and at its own address. Another machine's loopback address is not ours.
pub(super) fn candidates(known_host: &str, port: &Port) -> Vec<Server> {
    let is_usable =
        |host: &&str| *host != known_host && (!is_loopback(host) || is_loopback(known_host));
    let own = port.host.as_deref().filter(is_usable);
    let hosts = [known_host].into_iter().chain(own);
    hosts.map(|host| Server { host: host.to_owned(), port: port.number }).collect()
}

fn host_of(url: &Url) -> String {
    url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned()
}
