use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use config::{Config, ExitCode};
use mio::{Poll, Waker};
use net::{IpPreference, ListenError, Mailbox};
use peer::auth::Rules;
use peer::{Input, Peer, Restored};
use persistence::{Disk, Files, OpenError, Opened};
use proto::{ServerId, SessionId};
use storage::vfs::{OsVfs, Vfs};
use storage::{DataDirs, DirsError, DirsLock, RecoveryError};
use thiserror::Error;
use tracing::{info, warn};
use tree::DataTree;

use crate::admin::AdminServer;
use crate::client_ports::ClientPorts;
use crate::client_tls::{ClientTls, Door};
use crate::clock::{Clock, wall_ms};
use crate::core_gate::Core;
use crate::ensemble::{Durable, EnsembleError, History, Links, Place};
use crate::failure::{Failure, FailureSink, guarded};
use crate::io::{IoMessage, IoPost, IoThread, wake_token};
use crate::log_thread::{LogMessage, LogThread};
use crate::path_stats::PathStats;
use crate::purge::PurgeThread;
use crate::sasl_login::{SaslError, SaslLogin};
use crate::shared::{CoreMessage, Parts, Shared, State};
use crate::snapshot_thread::SnapshotThread;
use crate::system::raise_descriptors_max;
use crate::words::WordThread;
use crate::{Version, audit, client_tls, recovery, settings};

/// More I/O threads than this do not pay: the core is the limit then.
const IO_THREADS_MAX: usize = 4;
/// However many are asked for.
const IO_THREADS_LIMIT: usize = 64;
/// What a thread of ours needs at most; only what is touched costs memory.
const STACK_BYTES: usize = 1 << 20;

/// Why a server does not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The configuration names no port for clients.
    #[error("clients have no port: set clientPort or secureClientPort in the configuration")]
    NoClientPort,
    /// The port for TLS has no usable keys.
    #[error("no TLS for clients: {0}")]
    Tls(#[from] tls::Error),
    /// Every client would be refused.
    #[error(
        "clients must authenticate with one of [{0}] (enforce.auth.schemes or \
         sessionRequireClientSASLAuth), and none of these is there yet: digest, ip, x509, sasl and \
         ensemble are"
    )]
    EnforcedSchemes(String),
    /// Clients cannot log in as they are to.
    #[error("no SASL for clients: {0}")]
    Sasl(#[from] SaslError),
    /// A data directory cannot be used, or another server has it.
    #[error("{0}")]
    Datadir(#[from] DirsError),
    /// The client port cannot be listened on.
    #[error("{0}")]
    Listen(#[from] ListenError),
    /// The files on disk are not a state to start from.
    #[error("{0}")]
    Recovery(#[from] RecoveryError),
    /// A file cannot be written.
    #[error("{0}")]
    Storage(#[from] storage::Error),
    /// The files on disk are damaged, and no other server can repair them.
    #[error("{0}")]
    Open(#[from] OpenError),
    /// This server has no place in its ensemble.
    #[error("{0}")]
    Ensemble(#[from] EnsembleError),
    /// The system refused a thread, a descriptor or random numbers.
    #[error("the system refused {what}: {source}")]
    System {
        /// What was asked for.
        what: &'static str,
        /// What it said.
        source: io::Error,
    },
}

impl StartError {
    /// The code the process should end with.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            StartError::Ensemble(EnsembleError::Sasl(_)) => ExitCode::Unexpected,
            StartError::NoClientPort
            | StartError::Tls(_)
            | StartError::EnforcedSchemes(_)
            | StartError::Ensemble(_) => ExitCode::InvalidInvocation,
            StartError::Datadir(_) => ExitCode::DatadirNotAccessible,
            _ => ExitCode::Unexpected,
        }
    }
}

/// A running server. It runs until [`Server::stop`].
pub struct Server {
    shared: Arc<Shared>,
    address: Option<SocketAddr>,
    secure_address: Option<SocketAddr>,
    pipeline: Pipeline,
    io: Vec<JoinHandle<()>>,
    admin: AdminServer,
    is_binding: Option<Arc<AtomicBool>>,
    _lock: DirsLock,
}

/// What stands between the clients and the disk.
struct Pipeline {
    core: JoinHandle<()>,
    log: JoinHandle<()>,
    /// The other servers of an ensemble.
    links: Option<(Arc<Links>, JoinHandle<()>)>,
}

impl Server {
    /// Starts a server. A standalone one serves when this returns, a member of an ensemble looks
    /// for a leader.
    ///
    /// `on_failure` is called, from one of the server's threads, when it cannot go on.
    ///
    /// # Errors
    /// [`StartError`]; nothing runs then.
    pub fn start(
        config: Config,
        version: Version,
        on_failure: impl Fn(Failure) + Send + Sync + 'static,
    ) -> Result<Self, StartError> {
        raise_descriptors_max();
        IpPreference::from_properties(|name| config.properties.value(name)).install();
        let rules = settings::rules(&config);
        check_schemes(&rules)?;
        let sasl_login = SaslLogin::new(&config, &rules)?;
        let place = config.is_distributed().then(|| Place::new(&config)).transpose()?;
        let is_binding = place.as_ref().map(|place| place.is_binding.clone());
        let failures = FailureSink::new(on_failure);
        let clock = Clock::start();
        let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
        let dirs = data_dirs(&config);
        dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
        let lock = dirs.lock(&vfs)?;
        let client_tls = ClientTls::new(&config)?;
        let ports = ClientPorts::open(&config)?.ok_or(StartError::NoClientPort)?;
        let (address, secure_address) = (ports.plain(), ports.secure());
        let seed = random_seed()?;
        let (polls, posts) = io_posts(io_threads(&config))?;
        let shared = Arc::new(Shared::new(Parts {
            version,
            clock,
            rules,
            tree: DataTree::new(settings::tree(&config, seed)),
            io: posts,
            client_port: address.map_or(-1, |address| i32::from(address.port())),
            secure_client_port: secure_address.map_or(-1, |address| i32::from(address.port())),
            client_tls,
            sasl_login,
            snap_dir: dirs.snap_dir(),
            log_dir: dirs.log_dir(),
            seed,
            config,
        }));
        // From here on four-letter words are answered, and clients told to come back.
        spawn_words(&shared)?;
        let admin = AdminServer::start(&shared);
        let io = spawn_io(&shared, polls, ports.into_doors(), &failures)?;
        let dirs = dirs.deduplicated(&*vfs);
        let files = settings::files(&shared.config, shared.limits, vfs, dirs, seed);
        let starting = Starting { shared: &shared, files: files.clone(), seed, failures };
        let pipeline = match starting.run(place) {
            Ok(pipeline) => pipeline,
            Err(error) => {
                stop_io(&shared, io);
                return Err(error);
            }
        };
        shared.core.push(CoreMessage::Input(Input::SnapshotWanted));
        spawn_purge(&shared, files)?;
        spawn_path_report(&shared)?;
        spawn_key_watch(&shared)?;
        audit::started(&shared);
        Ok(Server { shared, address, secure_address, pipeline, io, admin, is_binding, _lock: lock })
    }

    /// Whether a member may still fail because it cannot bind its election port.
    pub fn is_binding(&self) -> bool {
        self.is_binding.as_ref().is_some_and(|is_binding| is_binding.load(Ordering::Relaxed))
    }

    /// Where clients connect with plain text.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Where clients connect with TLS.
    pub fn secure_address(&self) -> Option<SocketAddr> {
        self.secure_address
    }

    /// Where the admin server answers; `None` when it is off or its port was taken.
    pub fn admin_address(&self) -> Option<SocketAddr> {
        self.admin.address
    }

    /// Where the Prometheus provider answers, if it was asked for; the plain port first.
    pub fn metrics_addresses(&self) -> &[SocketAddr] {
        &self.admin.metrics_addresses
    }

    /// Stops in order: no more clients, then the other servers, who can elect somebody else at
    /// once, then the pipeline, then the log's last sync.
    pub fn stop(self) {
        audit::stopping(&self.shared);
        self.shared.set_state(State::Stopping);
        stop_io(&self.shared, self.io);
        let Pipeline { core, log, links } = self.pipeline;
        if let Some((links, thread)) = links {
            links.stop();
            join(thread);
        }
        self.shared.core.push(CoreMessage::Stop);
        join(core);
        join(log);
    }
}

pub(crate) fn data_dirs(config: &Config) -> DataDirs {
    DataDirs { data_dir: absolute(&config.data_dir), data_log_dir: absolute(&config.data_log_dir) }
}

/// Refuses a configuration under which nobody could send a request.
fn check_schemes(rules: &Rules) -> Result<(), StartError> {
    let is_there =
        |scheme: &String| matches!(scheme.as_str(), "digest" | "ip" | "x509" | "sasl" | "ensemble");
    let enforced = &rules.enforced_schemes;
    if !enforced.is_empty() && !enforced.iter().any(is_there) {
        return Err(StartError::EnforcedSchemes(enforced.join(", ")));
    }
    Ok(())
}

/// `nio.numSelectorThreads` if it is set, as in Java the number of threads that wait for sockets.
/// Else `min(cores, 4)`, but one where the core and the log thread need the other processors.
fn io_threads(config: &Config) -> usize {
    let asked = config.properties.value("zookeeper.nio.numSelectorThreads");
    if let Some(count) = asked.and_then(|count| count.trim().parse::<usize>().ok()) {
        return count.clamp(1, IO_THREADS_LIMIT);
    }
    match thread::available_parallelism().map_or(1, usize::from) {
        0..=2 => 1,
        cores => cores.min(IO_THREADS_MAX),
    }
}

fn io_posts(count: usize) -> Result<(Vec<Poll>, Vec<IoPost>), StartError> {
    let refused = |source| StartError::System { what: "a readiness queue", source };
    let mut polls = Vec::with_capacity(count);
    let mut posts = Vec::with_capacity(count);
    for _ in 0..count {
        let poll = Poll::new().map_err(refused)?;
        posts.push(IoPost::new(Waker::new(poll.registry(), wake_token()).map_err(refused)?));
        polls.push(poll);
    }
    Ok((polls, posts))
}

fn spawn_io(
    shared: &Arc<Shared>,
    polls: Vec<Poll>,
    doors: Vec<(TcpListener, Door)>,
    failures: &FailureSink,
) -> Result<Vec<JoinHandle<()>>, StartError> {
    // The first thread accepts for all.
    let mut doors = Some(doors);
    let mut threads = Vec::with_capacity(polls.len());
    for (number, poll) in polls.into_iter().enumerate() {
        let (shared, failures) = (shared.clone(), failures.clone());
        let doors = doors.take().unwrap_or_default();
        let on_error = failures.clone();
        let body = move || {
            let _closer = shared.io[number].closer();
            let thread = IoThread::new(number as u16, &shared, poll, doors);
            if let Err(error) = thread.and_then(IoThread::run) {
                tracing::error!("an I/O thread cannot go on: {error}");
                on_error.report(Failure::Thread("I/O"));
            }
        };
        threads.push(spawn(&format!("io-{number}"), guarded("I/O", &failures, body))?);
    }
    Ok(threads)
}

fn stop_io(shared: &Shared, threads: Vec<JoinHandle<()>>) {
    shared.io.iter().for_each(|io| io.send(IoMessage::Stop));
    threads.into_iter().for_each(join);
}

fn join(thread: JoinHandle<()>) {
    if thread.join().is_err() {
        warn!("a thread had panicked");
    }
}

fn spawn_words(shared: &Arc<Shared>) -> Result<(), StartError> {
    let words = WordThread::new(shared.clone());
    // It ends with the process.
    spawn("words", move || words.run()).map(drop)
}

/// What the threads of the pipeline are made from.
struct Starting<'a> {
    shared: &'a Arc<Shared>,
    files: Files,
    seed: u64,
    failures: FailureSink,
}

impl Starting<'_> {
    /// Reads what is on the disk and goes on from there.
    fn run(self, place: Option<Place>) -> Result<Pipeline, StartError> {
        let started = Instant::now();
        let config = &self.shared.config;
        let Opened { loaded, disk, recovered } = match place {
            None => self.files.open_standalone()?,
            Some(_) => self.files.open_member(recovery::member_options(config))?,
        };
        let restored = recovery::share(self.shared, loaded, started.elapsed());
        match place {
            None => self.alone(restored, disk),
            Some(place) => {
                let ensemble = place.peer(config, recovered, random_seed()?.max(1));
                self.member(restored, disk, ensemble, place)
            }
        }
    }

    /// A standalone server.
    fn alone(self, restored: Restored, disk: Disk) -> Result<Pipeline, StartError> {
        let shared = self.shared;
        let peer = lone_peer(shared, restored, self.seed);
        let pipeline = self.spawn(peer, Arc::new(Mailbox::new()), disk, None, None)?;
        shared.set_state(State::Serving);
        Ok(pipeline)
    }

    /// A member of an ensemble; it looks for a leader.
    fn member(
        self,
        restored: Restored,
        disk: Disk,
        ensemble: peer::EnsembleSettings,
        place: Place,
    ) -> Result<Pipeline, StartError> {
        let shared = self.shared;
        let settings = peer::Settings { server: place.me, ..self.peer_settings() };
        let (rules, now) = (shared.rules.clone(), shared.clock.now());
        let (session, last_zxid) = (first_session(place.me), restored.last_zxid);
        let peer = Peer::in_ensemble(settings, ensemble, rules, restored, session, now);
        let log_thread = Arc::new(Mailbox::new());
        let durable = Arc::new(Durable::default());
        durable.set(last_zxid);
        let history = Arc::new(History {
            shared: shared.clone(),
            files: self.files.clone(),
            log_thread: log_thread.clone(),
            durable: durable.clone(),
        });
        info!("LOOKING for a leader");
        shared.set_state(State::Electing);
        shared.metrics.looking(&shared.clock);
        let links = Links::start(shared.clone(), place, history, self.failures.clone());
        let refused = |source| StartError::System { what: "the election port", source };
        let links = Arc::new(links.map_err(refused)?);
        let pipeline = self.spawn(peer, log_thread, disk, Some(durable), Some(links))?;
        shared.core.push(CoreMessage::Input(Input::Drained));
        Ok(pipeline)
    }

    fn peer_settings(&self) -> peer::Settings {
        peer_settings(self.shared, self.seed)
    }

    /// Starts the threads.
    fn spawn(
        self,
        peer: Peer,
        inbox: Arc<Mailbox<LogMessage>>,
        disk: Disk,
        durable: Option<Arc<Durable>>,
        links: Option<Arc<Links>>,
    ) -> Result<Pipeline, StartError> {
        let Starting { shared, files, failures, .. } = self;
        let snapshots = SnapshotThread::new(shared.clone(), files);
        let log = LogThread::new(shared.clone(), inbox.clone(), disk, durable, failures.clone());
        shared.core.open(Core::new(peer, inbox, snapshots, links.clone()));
        let log = spawn("log", guarded("log", &failures, move || log.run()))?;
        let owner = shared.clone();
        let core = spawn("core", guarded("core", &failures, move || owner.core.run(&owner)))?;
        let links = match links {
            None => None,
            Some(links) => {
                let runs = links.clone();
                let thread = spawn("links", guarded("links", &failures, move || runs.run()))?;
                Some((links, thread))
            }
        };
        Ok(Pipeline { core, log, links })
    }
}

/// The wall clock: it goes on after a restart of the machine, so no id comes twice.
fn first_session(server: ServerId) -> SessionId {
    proto::session::first_id(server, wall_ms())
}

/// A standalone server's peer over a restored tree.
pub(crate) fn lone_peer(shared: &Shared, restored: Restored, seed: u64) -> Peer {
    let (rules, now) = (shared.rules.clone(), shared.clock.now());
    Peer::new(peer_settings(shared, seed), rules, restored, first_session(ServerId(1)), now)
}

fn peer_settings(shared: &Shared, seed: u64) -> peer::Settings {
    settings::peer(&shared.config, shared.io.len() as u16, shared.limits, seed)
}

fn spawn_path_report(shared: &Arc<Shared>) -> Result<(), StartError> {
    let Some(settings) = &shared.config.path_stats else { return Ok(()) };
    let minutes = |count: u64| Duration::from_secs(count.saturating_mul(60));
    let (first, pause) = (minutes(settings.first_report_min), minutes(settings.report_min));
    let shared = Arc::downgrade(shared);
    spawn("PathStats", move || PathStats::report(&shared, first, pause)).map(drop)
}

fn spawn_key_watch(shared: &Arc<Shared>) -> Result<(), StartError> {
    let Some(tls) = shared.client_tls.as_ref().filter(|_| client_tls::is_watched(&shared.config))
    else {
        return Ok(());
    };
    let (settings, shared) = (tls.settings.clone(), Arc::downgrade(shared));
    // It ends with the server.
    spawn("key watch", move || ClientTls::watch(&shared, &settings)).map(drop)
}

fn spawn_purge(shared: &Arc<Shared>, files: Files) -> Result<(), StartError> {
    let purge = &shared.config.purge;
    let Some(interval) = purge.interval else { return Ok(()) };
    let thread = PurgeThread {
        shared: shared.clone(),
        files,
        retain: purge.snap_retain_count as usize,
        interval,
    };
    // It ends with the process.
    spawn("PurgeTask", move || thread.run()).map(drop)
}

fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, StartError> {
    thread::Builder::new()
        .name(name.to_owned())
        .stack_size(STACK_BYTES)
        .spawn(body)
        .map_err(|source| StartError::System { what: "a thread", source })
}

fn random_seed() -> Result<u64, StartError> {
    getrandom::u64().map_err(|error| StartError::System {
        what: "random numbers",
        source: io::Error::other(error.to_string()),
    })
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}
