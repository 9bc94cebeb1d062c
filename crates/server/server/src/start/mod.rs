//! Start-up and shutdown.

mod background;
mod error;
mod pipeline;
mod system;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use admin_types::token::Token;
use config::Config;
use mio::Poll;
use peer::auth::Rules;
use storage::DirsLock;
use storage::vfs::{OsVfs, Vfs};

pub use self::error::StartError;
use self::pipeline::{Pipeline, PipelineBuilder};
use self::system::{join, random_seed, spawn};
use crate::access::TokenFile;
use crate::clients::auth::sasl_config::ClientSasl;
use crate::clients::tls::config::ClientTls;
use crate::clients::{ClientPorts, Clients, IoMessage, IoThread};
use crate::clock::Clock;
use crate::control::{ServerHandle, ServerInfo, Version, prefer_leaders, sample_figures};
use crate::ensemble::Topology;
use crate::failure::{Failure, FailureSink, guarded};
use crate::four_letter::FourLetterThread;
use crate::observe::audit;
use crate::observe::event_file::EventFile;
use crate::pipeline::{CoreHandle, recovery};
use crate::settings;
use crate::shared::Shared;
use crate::status::State;
use crate::system::raise_descriptors_max;

/// The HTTP ports that run beside a server. The server drops them when it has stopped.
pub trait AdminPorts: Send + Sync {
    /// The address of the admin port, if it is open.
    fn address(&self) -> Option<SocketAddr>;

    /// The addresses of the Prometheus provider, the HTTP port first.
    fn metrics_addresses(&self) -> &[SocketAddr];
}

/// A running server. It runs until [`Server::stop`].
pub struct Server {
    shared: Arc<Shared>,
    clients: Arc<Clients>,
    address: Option<SocketAddr>,
    secure_address: Option<SocketAddr>,
    pipeline: Pipeline,
    io: Vec<JoinHandle<()>>,
    admin: Box<dyn AdminPorts>,
    handle: Arc<ServerHandle>,
    is_binding: Option<Arc<AtomicBool>>,
    event_file: Arc<EventFile>,
    /// It is removed before the lock is released, so never from under the next server.
    _token_file: TokenFile,
    _lock: DirsLock,
}

impl Server {
    /// Starts a server. On return, a standalone server is serving and an ensemble member is looking
    /// for a leader.
    ///
    /// `start_admin` is called before the data is loaded, so that probes are answered meanwhile.
    /// `on_failure` is called on one of the server's threads after a fatal error.
    ///
    /// # Errors
    /// [`StartError`]; the server is not running then.
    pub fn start<A: AdminPorts + 'static>(
        config: Config,
        version: Version,
        start_admin: impl FnOnce(&Arc<ServerHandle>) -> A,
        on_failure: impl Fn(Failure) + Send + Sync + 'static,
    ) -> Result<Self, StartError> {
        raise_descriptors_max();
        config.ip_preference.install();
        let rules = settings::rules(&config);
        check_schemes(&rules)?;
        let sasl = ClientSasl::new(&config, &rules)?;
        let topology = config.is_distributed().then(|| Topology::new(&config)).transpose()?;
        let is_binding = topology.as_ref().map(|topology| topology.is_binding.clone());
        let clock = Clock::start();
        let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
        let dirs = settings::data_dirs(&config);
        dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
        let lock = background::lock_and_make_room(&config, &dirs, &vfs)?;
        let tls = ClientTls::new(&config)?;
        let ports = ClientPorts::open(&config)?.ok_or(StartError::NoClientPort)?;
        let address = ports.plain();
        let secure_address = ports.secure();
        let seed = random_seed()?;
        let token =
            Token::generate().map_err(|source| StartError::System { what: "a token", source })?;
        let shared = Arc::new(Shared::new(config, clock, rules, token, seed));
        let server_id = topology.as_ref().map_or(0, |topology| topology.me.0);
        let event_file =
            Arc::new(EventFile::load(&dirs.snap_dir(), server_id, shared.events.clone()));
        let failures = failure_sink(event_file.clone(), on_failure);
        event_file.record_start(&version.full());
        let port =
            |address: Option<SocketAddr>| address.map_or(-1, |address| i32::from(address.port()));
        let polls = polls(&shared.config).map_err(poll_error)?;
        let clients = Clients::new(&shared, &polls, port(address), tls, sasl, seed);
        let clients = Arc::new(clients.map_err(poll_error)?);
        let core = CoreHandle::default();

        // From here on four-letter words are answered, and clients are told to retry.
        let snap_dir = dirs.snap_dir();
        let log_dir = dirs.log_dir();
        let info =
            ServerInfo { version, snap_dir, log_dir, secure_client_port: port(secure_address) };
        let handle =
            Arc::new(ServerHandle::new(shared.clone(), core.clone(), clients.clone(), info));
        let four_letter = FourLetterThread::new(handle.clone());
        spawn("words", move || four_letter.run())?;
        let admin = Box::new(start_admin(&handle));
        let token_file = shared.token.publish(handle.snap_dir());
        let io = spawn_io(&shared, &clients, &core, polls, ports, &failures)?;

        let dirs = dirs.deduplicated(&*vfs);
        let files = recovery::files(&shared.config, vfs, dirs, seed);
        let builder = PipelineBuilder {
            shared: shared.clone(),
            core: core.clone(),
            clients: clients.clone(),
            files: files.clone(),
            seed,
            failures: failures.clone(),
        };
        let pipeline = match builder.start(topology) {
            Ok(pipeline) => pipeline,
            Err(error) => {
                stop_io(&shared, &clients, io);
                return Err(error);
            }
        };
        // A start that has refused its data leaves the directory as it was.
        background::spawn_event_writer(event_file.clone())?;
        background::spawn_purge(&shared, &core, files)?;
        background::spawn_path_report(&shared, &clients)?;
        background::spawn_load_reports(&shared, &clients)?;
        background::spawn_password_checks(&shared, &clients)?;
        background::spawn_tls_reload(&shared, &clients)?;
        background::spawn_user_reload(&shared, &clients)?;
        background::spawn_watch_replay(&shared, &clients, &failures)?;
        let sampled = handle.clone();
        spawn("figures", move || sample_figures(&sampled))?;
        if shared.config.is_distributed() {
            let leader = handle.clone();
            spawn("preference", move || prefer_leaders(&leader))?;
        }
        audit::started(&shared.config);
        Ok(Server {
            shared,
            clients,
            address,
            secure_address,
            pipeline,
            io,
            admin,
            handle,
            is_binding,
            event_file,
            _token_file: token_file,
            _lock: lock,
        })
    }

    /// Loads the key stores and logins as a start would, without a port or the data directory.
    ///
    /// # Errors
    /// What would stop the start.
    pub fn check(config: &Config) -> Result<(), StartError> {
        let rules = settings::rules(config);
        check_schemes(&rules)?;
        ClientSasl::new(config, &rules)?;
        config.is_distributed().then(|| Topology::new(config)).transpose()?;
        Ok(ClientTls::new(config).map(drop)?)
    }

    /// Whether a member may still fail because it cannot bind its election port.
    pub fn is_binding(&self) -> bool {
        self.is_binding.as_ref().is_some_and(|is_binding| is_binding.load(Ordering::Relaxed))
    }

    /// The address of `clientPort`.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// The address of `secureClientPort`.
    pub fn secure_address(&self) -> Option<SocketAddr> {
        self.secure_address
    }

    /// The address of the admin server; `None` if it is disabled or its port was in use.
    pub fn admin_address(&self) -> Option<SocketAddr> {
        self.admin.address()
    }

    /// The addresses of the Prometheus provider, if configured; the HTTP port first.
    pub fn metrics_addresses(&self) -> &[SocketAddr] {
        self.admin.metrics_addresses()
    }

    pub fn handle(&self) -> Arc<ServerHandle> {
        self.handle.clone()
    }

    /// Fails the readiness probe, refuses new clients, and closes the others once their requests are
    /// answered. A leader then lets a follower take over. It takes up to seven seconds, and is to
    /// be followed by [`Server::stop`].
    pub fn prepare_stop(&self) {
        self.shared.status.set_state(State::Draining);
        self.clients.drain_all();
        self.handle.hand_over_before_stop();
    }

    /// Stops in order: clients, quorum connections (so that failover starts at once), the pipeline,
    /// and the log's last fsync.
    pub fn stop(self) {
        audit::stopping(&self.shared.config);
        stop_io(&self.shared, &self.clients, self.io);
        self.pipeline.stop();
        self.event_file.close(None);
    }
}

/// Saves the events before a fatal error is reported, because the process then exits.
fn failure_sink(
    event_file: Arc<EventFile>,
    on_failure: impl Fn(Failure) + Send + Sync + 'static,
) -> FailureSink {
    FailureSink::new(move |failure| {
        event_file.close(Some(&failure));
        on_failure(failure);
    })
}

/// Rejects a configuration under which no client could authenticate.
fn check_schemes(rules: &Rules) -> Result<(), StartError> {
    let is_supported =
        |scheme: &String| matches!(scheme.as_str(), "digest" | "ip" | "x509" | "sasl" | "ensemble");
    let enforced = &rules.enforced_schemes;
    if !enforced.is_empty() && !enforced.iter().any(is_supported) {
        return Err(StartError::EnforcedSchemes(enforced.join(", ")));
    }
    Ok(())
}

/// Creates an event queue for each I/O thread.
fn polls(config: &Config) -> std::io::Result<Vec<Poll>> {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    (0..settings::io_threads(config, processors)).map(|_| Poll::new()).collect()
}

fn poll_error(source: std::io::Error) -> StartError {
    StartError::System { what: "an event queue", source }
}

fn spawn_io(
    shared: &Arc<Shared>,
    clients: &Arc<Clients>,
    core: &CoreHandle,
    polls: Vec<Poll>,
    ports: ClientPorts,
    failures: &FailureSink,
) -> Result<Vec<JoinHandle<()>>, StartError> {
    // The first thread accepts for all.
    let mut listeners = ports.into_listeners();
    let spawn_one = |(number, poll)| {
        let shared = shared.clone();
        let clients = clients.clone();
        let core = core.clone();
        let listeners = std::mem::take(&mut listeners);
        let on_error = failures.clone();
        let body = move || {
            let thread = IoThread::new(number, &shared, &clients, &core, poll, listeners);
            if let Err(error) = thread.and_then(IoThread::run) {
                tracing::error!("I/O thread {number} failed: {error}");
                on_error.report(Failure::Thread("I/O"));
            }
        };
        spawn(&format!("io-{number}"), guarded("I/O", failures, body))
    };
    (0..).zip(polls).map(spawn_one).collect()
}

fn stop_io(shared: &Shared, clients: &Clients, threads: Vec<JoinHandle<()>>) {
    shared.status.set_state(State::Stopping);
    clients.broadcast(|| IoMessage::Stop);
    threads.into_iter().for_each(join);
}
