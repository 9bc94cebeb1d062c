//! Finds the HTTP routes of the named servers: on their client ports for an administrator,
//! and otherwise on their admin ports.

use std::time::Duration;

use admin_types::routes::CLIENT_PORT_PREFIX;
use client::Server;
use net::{Ports, is_loopback};
use ops::admin_port::{AdminClient, Error, Options, Url, is_client_port, own_address, parse_url};
use ops::survey::{AskError, at_once};
use ops::{Failure, FailureKind, said_once};
use tokio::time::timeout;

use super::discovery::candidates;
use super::{Target, parse_servers};
use crate::client_port::ClientPort;
use crate::tls_probe::speaks_tls;

/// Only a tunnel leads to another machine's loopback port, so a firewall's silence is not awaited.
const HIDDEN_PORT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the other servers are awaited once one can be used. That one passes requests on.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a caller that can do without the routes awaits the others, once a server has answered.
const AT_HAND_TIMEOUT: Duration = Duration::from_millis(500);
const NEEDS_LOGIN: &str = "this needs an administrator. Run it on a server's host as root or as \
    the server's account, or pass --auth digest:USER:PASSWORD; `oxkeeper access init USER` on such \
    a host creates the first user";

/// The ports that have the routes which a command needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    EitherPort,
    /// Also the client ports that fail now, if the caller may be admitted there later.
    AlsoSpares,
    AdminPort,
    /// As `EitherPort`, for a caller that can do without the routes.
    IfAtHand,
}

/// Why a server's admin port cannot be used.
#[derive(Debug, thiserror::Error)]
enum AdminNotFound {
    #[error("it {0}")]
    Ask(#[from] AskError),
    #[error("it does not tell its ports: it is Apache ZooKeeper")]
    NotTold,
    #[error("it uses TLS on neither port")]
    NoTls,
    #[error("it has that port at {port} without TLS, which exposes the password")]
    ExposesPassword { port: u16 },
    #[error("it has none open; see admin.enableServer and its log")]
    NoneOpen,
    #[error("it listens only on the server's own machine (admin.serverAddress)")]
    OnLoopback,
    #[error(transparent)]
    InvalidUrl(Error),
    #[error("it names {candidate}, where another server answers")]
    OtherServer { candidate: Server },
    #[error("{0}")]
    NoAnswer(Error),
}

/// Why neither port of a server serves the routes to this caller.
struct NoRoutes {
    /// `None` if the client port has no routes.
    client_port: Option<Failure>,
    /// What to do, if the client port was not tried because the server wants logins encrypted.
    tls_advice: Option<String>,
    admin_port: AdminNotFound,
}

impl NoRoutes {
    fn late() -> Self {
        NoRoutes { client_port: None, tls_advice: None, admin_port: AskError::late().into() }
    }

    fn is_down(&self) -> bool {
        matches!(self.admin_port, AdminNotFound::Ask(AskError::Unreachable { .. }))
    }

    /// Whether the server is down, or has the routes and may only be starting.
    fn may_pass(&self) -> bool {
        self.client_port.is_some() || matches!(self.admin_port, AdminNotFound::Ask(_))
    }
}

impl Target {
    /// The client for those of the named servers that answer.
    pub(super) async fn learn_admin(&self, wanted: Wanted) -> Result<AdminClient, Failure> {
        let port = self.client_port_at(self.name(), self.has_tls_files())?;
        let options = Options { client_port_tls: port.tls.clone(), ..self.logged_in() };
        let servers = parse_servers(self.name())?;
        let asks = servers.iter().map(|server| self.routes_of(&port, server, &options, wanted));
        let answers = at_once(asks.collect(), |answers| {
            let mut answers = answers.iter().flatten();
            match wanted {
                Wanted::IfAtHand => {
                    let is_up =
                        |it: &Result<_, NoRoutes>| !it.as_ref().is_err_and(NoRoutes::is_down);
                    answers.any(is_up).then_some(AT_HAND_TIMEOUT)
                }
                _ => answers.any(Result::is_ok).then_some(OTHERS_TIMEOUT),
            }
        });
        let mut found: Vec<(Url, Ports)> = Vec::new();
        let mut problems = Vec::new();
        for (server, answer) in servers.iter().zip(answers.await) {
            match answer.unwrap_or(Err(NoRoutes::late())) {
                Ok(routes) => found.push(routes),
                Err(problem) => problems.push((server, problem)),
            }
        }
        let (mut urls, ports): (Vec<Url>, Vec<Ports>) = found.into_iter().unzip();
        self.require_one_ensemble(&ports)?;
        if wanted == Wanted::AlsoSpares && servers.len() > 1 {
            let works_on_client_ports = urls.iter().any(is_client_port);
            for (server, problem) in &problems {
                // This machine's server may admit the caller by its token, once it is up.
                let may_have_token = self.logins.is_empty()
                    && problem.is_down()
                    && own_address(&server.host, server.port).await.is_some();
                if may_have_token || (works_on_client_ports && problem.may_pass()) {
                    urls.push(client_port_url(server, &options)?);
                }
            }
        }
        if urls.is_empty() {
            return Err(explain(&problems));
        }
        Ok(options.open_with_tokens(urls).await?)
    }

    /// How to ask `server` for its ports. The TLS files may be meant for the admin port alone.
    pub(super) async fn port_to_ask(&self, port: &ClientPort, server: &Server) -> ClientPort {
        let is_plain = port.tls.is_some()
            && self.settings.tls.is_none()
            && speaks_tls(server).await == Some(false);
        if is_plain { ClientPort { tls: None, ..port.clone() } } else { port.clone() }
    }

    async fn routes_of(
        &self,
        port: &ClientPort,
        server: &Server,
        options: &Options,
        wanted: Wanted,
    ) -> Result<(Url, Ports), NoRoutes> {
        let asked = self.port_to_ask(port, server).await;
        let ports = async { asked.ask_ports(server).await?.ok_or(AdminNotFound::NotTold) };
        let ports = ports.await.map_err(|admin_port| NoRoutes {
            client_port: None,
            tls_advice: None,
            admin_port,
        })?;
        let lacks_tls = port.tls.is_some() && asked.tls.is_none();
        // A password that the user or the server wants encrypted does not go to a plain port.
        let needs_tls = asked.tls.is_none() && ports.https.is_some() && ports.http.is_none();
        let may_use_client_port = wanted != Wanted::AdminPort;
        let tls_advice = (may_use_client_port && needs_tls).then(|| tls_advice(&ports));
        let mut client_port = None;
        if may_use_client_port && !lacks_tls && !needs_tls {
            match on_client_port(server, options).await {
                Ok(url) => return Ok((url, ports)),
                Err(failure) => client_port = Some(failure),
            }
        }
        match self.admin_port_of(port, server, &ports, lacks_tls).await {
            Ok(url) => Ok((url, ports)),
            Err(admin_port) => Err(NoRoutes { client_port, tls_advice, admin_port }),
        }
    }

    /// Behind a tunnel or a port mapping, the port that a server names may lead to another server.
    /// So it is asked for its process id, without credentials.
    async fn admin_port_of(
        &self,
        port: &ClientPort,
        server: &Server,
        ports: &Ports,
        lacks_tls: bool,
    ) -> Result<Url, AdminNotFound> {
        let has_password = self.logins.iter().any(|login| login.starts_with("digest:"));
        let (scheme, admin) = match (&ports.https, &ports.http) {
            (Some(https), http) if port.tls.is_some() || self.has_tls_files() || http.is_none() => {
                ("https", https)
            }
            (_, Some(_)) if lacks_tls => return Err(AdminNotFound::NoTls),
            (_, Some(http)) if port.tls.is_some() && has_password && !is_loopback(&server.host) => {
                return Err(AdminNotFound::ExposesPassword { port: http.number });
            }
            (_, Some(http)) => ("http", http),
            _ => return Err(AdminNotFound::NoneOpen),
        };
        let is_hidden =
            admin.host.as_deref().is_some_and(is_loopback) && !is_loopback(&server.host);
        let mut problem = None;
        for candidate in candidates(&server.host, admin) {
            let url =
                parse_url(&format!("{scheme}://{candidate}")).map_err(AdminNotFound::InvalidUrl)?;
            let limit = if is_hidden { HIDDEN_PORT_TIMEOUT } else { Duration::MAX };
            let answer = timeout(limit, self.ports_at(&url)).await;
            match answer.map_err(|_| AdminNotFound::OnLoopback)? {
                Ok(Some(other)) if other.process == ports.process => return Ok(url),
                Ok(_) => problem.get_or_insert(AdminNotFound::OtherServer { candidate }),
                Err(_) if is_hidden => problem.get_or_insert(AdminNotFound::OnLoopback),
                Err(error) => problem.get_or_insert(AdminNotFound::NoAnswer(error)),
            };
        }
        Err(problem.expect("the known host is always a candidate"))
    }
}

fn tls_advice(ports: &Ports) -> String {
    let step = match &ports.secure_client {
        Some(secure) => format!("name its port {} in --servers", secure.number),
        None => "use a client port with TLS (secureClientPort)".to_owned(),
    };
    format!("admin.forceHttps is set, so a login needs TLS; {step}, and pass --tls-dir or --cacert")
}

fn client_port_url(server: &Server, options: &Options) -> Result<Url, Error> {
    let scheme = if options.client_port_tls.is_some() { "https" } else { "http" };
    parse_url(&format!("{scheme}://{server}{CLIENT_PORT_PREFIX}"))
}

/// The URL of the routes on the client port, if that accepts the login.
async fn on_client_port(server: &Server, options: &Options) -> Result<Url, Failure> {
    let url = client_port_url(server, options)?;
    let client = options.open_with_tokens(vec![url.clone()]).await?;
    let Err(error) = client.servers(&url).await else { return Ok(url) };
    let message = match &error {
        Error::Refused { body, .. }
            if options.auth.is_none() && body["code"] == "not_administrator" =>
        {
            NEEDS_LOGIN.to_owned()
        }
        error => error.cause(),
    };
    Err(Failure { message, ..error.into() })
}

fn explain(problems: &[(&Server, NoRoutes)]) -> Failure {
    let text = said_once(problems.iter().map(|(server, problem)| {
        let NoRoutes { client_port, tls_advice, admin_port } = problem;
        let refusal = client_port.as_ref().map(|failure| &failure.message);
        let text = match refusal.or(tls_advice.as_ref()) {
            Some(cause) => format!("{cause}. The admin port cannot be used instead: {admin_port}"),
            None => admin_port.to_string(),
        };
        (server.to_string(), text.trim_end_matches('.').to_owned())
    }));
    match problems.iter().find_map(|(_, problem)| problem.client_port.clone()) {
        Some(refusal) => Failure { message: text, ..refusal },
        None if problems.iter().any(|(_, problem)| problem.tls_advice.is_some()) => {
            Failure::new(text).with_kind(FailureKind::Unreachable)
        }
        None if problems.iter().all(|(_, problem)| problem.is_down()) => Failure::new(format!(
            "{text}. Check --servers or OXKEEPER_SERVERS, and that a server runs"
        ))
        .with_kind(FailureKind::Unreachable),
        None => Failure::new(format!(
            "cannot find the admin port of {text}. Check --servers, or name that port with --admin"
        ))
        .with_kind(FailureKind::Unreachable),
    }
}
