//! `ControllerService`: a server with fault injection, for testing clients.
//!
//! The server is an ordinary one on an ephemeral port. Clients connect through a [`Proxy`], which
//! injects the faults, so the server itself contains no fault injection code.

mod command;
mod faults;
mod http;
mod proxy;

use std::error::Error;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::process::ExitCode;
use std::{io, thread};

use command::Command;
use config::{Config, ListenAddress, SystemProperties, preflight};
use proxy::Proxy;
use server::{Server, Version};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tracing::{error, info};

use crate::shutdown::{Outcome, Signals};

const USAGE: &str = "Usage: TestControllerMain controller-port configfile";
const CONTROLLER_PORT: &str = "zookeeper.controllerPort";
const CLIENT_PORT: &str = "zookeeper.clientPortAddress";

/// Runs the service until `SHUTDOWN` or a signal.
pub fn run(flags: &[String], args: &[String], version: Version) -> ExitCode {
    let code = match serve(flags, args, version) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            logging::print_error(&format!("{error}\n{USAGE}"));
            ExitCode::FAILURE
        }
    };
    logging::flush();
    code
}

fn serve(flags: &[String], args: &[String], version: Version) -> Result<(), Box<dyn Error>> {
    let [file] = args else { return Err("Require config file as cmd line argument".into()) };
    let properties = SystemProperties::from_process(flags.iter().map(String::as_str));
    let mut config = Config::from_file(file, &properties)?;
    let port = |name: &str| properties.value(name).map(str::parse::<u16>).transpose();
    let missing = |name: &str| format!("Missing required parameter {name}");
    let commands = port(CONTROLLER_PORT)?.ok_or_else(|| missing(CONTROLLER_PORT))?;
    let configured = config.listeners.plain.as_ref().map(|address| address.port);
    let clients = port(CLIENT_PORT)?.or(configured).ok_or_else(|| missing(CLIENT_PORT))?;
    let commands = listen(commands)?;
    let clients = listen(clients)?;
    let log = logging::init()?;
    log.configure(&config);
    preflight::check(&config)?;

    let localhost = Ipv4Addr::LOCALHOST.to_string();
    config.listeners.plain = Some(ListenAddress { host: Some(localhost), port: 0 });
    let mut signals = Signals::register()?;
    let (report, mut ended) = unbounded_channel();
    let mut backend = Backend::start(config, version, report.clone())?;
    let proxy = Proxy::open(clients.0, backend.address()?)?;
    info!("serving clients on {}, commands on {}", clients.1, commands.1);
    thread::Builder::new().name("commands".to_owned()).spawn(move || {
        http::serve(&commands.0, |command| backend.execute(command, &proxy));
        backend.stop();
        // The receiver is gone after a signal.
        let _ = report.send(None);
    })?;
    match signals.wait_for(ended.recv()) {
        Outcome::Event(Some(Some(failure))) => Err(failure.into()),
        Outcome::Event(_) => Ok(()),
        Outcome::Signal(name) => {
            info!("{name} received");
            Ok(())
        }
    }
}

fn listen(port: u16) -> io::Result<(TcpListener, SocketAddr)> {
    let named = |error| io::Error::other(format!("port {port} cannot be used: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(named)?;
    let address = listener.local_addr()?;
    Ok((listener, address))
}

/// The server behind the proxy.
struct Backend {
    config: Config,
    version: Version,
    /// Receives the reason when the server fails.
    report: UnboundedSender<Option<String>>,
    server: Option<Server>,
}

impl Backend {
    fn start(
        config: Config,
        version: Version,
        report: UnboundedSender<Option<String>>,
    ) -> io::Result<Self> {
        let mut backend = Backend { config, version, report, server: None };
        backend.restart()?;
        Ok(backend)
    }

    fn restart(&mut self) -> io::Result<()> {
        self.stop();
        let report = self.report.clone();
        let on_failure = move |failure: server::Failure| {
            error!("{failure}");
            // The receiver is gone during shutdown.
            let _ = report.send(Some(failure.to_string()));
        };
        let server = Server::start(
            self.config.clone(),
            self.version.clone(),
            admin::AdminServer::start_without_client_routes,
            on_failure,
        );
        self.server = Some(server.map_err(io::Error::other)?);
        Ok(())
    }

    fn stop(&mut self) {
        if let Some(server) = self.server.take() {
            server.stop();
        }
    }

    fn address(&self) -> io::Result<SocketAddr> {
        let address = self.server.as_ref().and_then(Server::address);
        address.ok_or_else(|| io::Error::other("the server has no port"))
    }

    /// Executes a command; false after `SHUTDOWN`.
    fn execute(&mut self, command: Command, proxy: &Proxy) -> io::Result<bool> {
        match command {
            Command::Ping => {}
            Command::Shutdown => return Ok(false),
            Command::CloseConnection(session) => proxy.close(session),
            Command::ExpireSession(session) => proxy.expire(session)?,
            Command::RejectConnections => proxy.faults.plan().rejects_connections = true,
            Command::AddDelay(delay) => proxy.faults.plan().delay = delay,
            Command::FailRequests(count) => proxy.faults.plan().to_fail = count,
            Command::NoResponse(count) => proxy.faults.plan().to_drop = count,
            Command::Reset => *proxy.faults.plan() = faults::Plan::default(),
            Command::ElectNewLeader => {
                // If this server was the leader, the others elect a new one.
                self.restart()?;
                proxy.set_upstream(self.address()?);
            }
        }
        Ok(true)
    }
}
