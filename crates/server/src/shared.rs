use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicI64, AtomicU8, Ordering};
use std::sync::{
    Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, Weak,
};
use std::thread;
use std::time::Duration;

use config::{Config, Membership};
use jute::Limits;
use net::Mailbox;
use peer::auth::Rules;
use peer::{Input, Peer};
use proto::ServerId;
use tree::{DataTree, Watches};
use zab::ServerState;

use crate::admission::Admission;
use crate::client_tls::ClientTls;
use crate::clock::Clock;
use crate::core_gate::CoreGate;
use crate::io::IoPost;
use crate::metrics::Metrics;
use crate::operator::Operator;
use crate::path_stats::PathStats;
use crate::sasl_login::SaslLogin;
use crate::settings;
use crate::stats::ServerStats;
use crate::system::descriptors_max;
use crate::throttle::HandshakeThrottle;
use crate::version::Version;
use crate::words::WordRequest;

/// What all threads of a server share.
///
/// Order of locks: the core, then `tree`, then `watches`; nothing else is taken while one of them
/// is held, but for the mailboxes. Nobody takes `tree` twice: with a writer waiting, that would be
/// for ever.
pub(crate) struct Shared {
    pub(crate) config: Config,
    pub(crate) version: Version,
    pub(crate) clock: Clock,
    pub(crate) rules: Arc<Rules>,
    pub(crate) limits: Limits,
    tree: RwLock<DataTree>,
    watches: Mutex<Watches>,
    pub(crate) core: CoreGate,
    pub(crate) io: Vec<IoPost>,
    pub(crate) words: Mailbox<WordRequest>,
    pub(crate) admission: Admission,
    pub(crate) throttle: HandshakeThrottle,
    pub(crate) stats: ServerStats,
    pub(crate) metrics: Metrics,
    pub(crate) path_stats: Option<PathStats>,
    pub(crate) operator: Operator,
    /// The server list in force.
    members: RwLock<Arc<Membership>>,
    /// -1 for none, as Java shows it.
    pub(crate) client_port: AtomicI32,
    pub(crate) secure_client_port: i32,
    pub(crate) client_tls: Option<ClientTls>,
    /// `None` when clients cannot log in with SASL.
    pub(crate) sasl_login: Option<SaslLogin>,
    /// `version-2` below dataDir, absolute.
    pub(crate) snap_dir: PathBuf,
    /// `version-2` below dataLogDir, absolute.
    pub(crate) log_dir: PathBuf,
    is_cramped: bool,
    state: AtomicU8,
    /// See [`Shared::mode`].
    role: AtomicU8,
    /// Whom a learner is connected to: its leader, or a follower that feeds observers.
    learns_from: AtomicI64,
    pub(crate) log_is_failing: AtomicBool,
}

/// What is sent to the core thread.
pub(crate) enum CoreMessage {
    /// Something for the peer.
    Input(Input),
    /// Things for the peer that arrived together.
    Inputs(Vec<Input>),
    /// A question about the peer.
    Inspect(Box<dyn FnOnce(&Peer) + Send>),
    /// Finish what is there and end.
    Stop,
}

impl CoreMessage {
    /// What it has for the peer.
    pub(crate) fn inputs(&self) -> &[Input] {
        match self {
            CoreMessage::Input(input) => std::slice::from_ref(input),
            CoreMessage::Inputs(inputs) => inputs,
            CoreMessage::Inspect(_) | CoreMessage::Stop => &[],
        }
    }
}

/// What [`Shared`] is made from, besides what starts empty.
pub(crate) struct Parts {
    pub(crate) config: Config,
    pub(crate) version: Version,
    pub(crate) clock: Clock,
    pub(crate) rules: Rules,
    pub(crate) tree: DataTree,
    pub(crate) io: Vec<IoPost>,
    pub(crate) client_port: i32,
    pub(crate) secure_client_port: i32,
    pub(crate) client_tls: Option<ClientTls>,
    pub(crate) sasl_login: Option<SaslLogin>,
    pub(crate) snap_dir: PathBuf,
    pub(crate) log_dir: PathBuf,
    pub(crate) seed: u64,
}

/// Whether clients are served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum State {
    /// Data is being loaded.
    Starting,
    /// Yes.
    Serving,
    /// There is no leader.
    Electing,
    /// No more.
    Stopping,
}

impl Shared {
    pub(crate) fn new(parts: Parts) -> Self {
        let config = &parts.config;
        let limits = settings::limits(config);
        let listeners = &config.listeners;
        let throttle = HandshakeThrottle::new(
            config.connection_throttle.clone(),
            parts.clock.monotonic_ms(),
            parts.seed,
        );
        Shared {
            admission: Admission::new(
                listeners.max_client_cnxns,
                listeners.max_cnxns,
                descriptors_max(),
            ),
            throttle,
            limits,
            version: parts.version,
            clock: parts.clock,
            rules: Arc::new(parts.rules),
            tree: RwLock::new(parts.tree),
            watches: Mutex::new(Watches::with_seed(parts.seed)),
            core: CoreGate::new(),
            is_cramped: config.is_distributed() && parts.io.len() == 1,
            io: parts.io,
            words: Mailbox::new(),
            stats: ServerStats::new(),
            metrics: Metrics::new(config.metrics.provider),
            path_stats: config.path_stats.clone().map(PathStats::new),
            operator: Operator::new(),
            members: RwLock::new(Arc::new(config.ensemble.membership.clone())),
            client_port: AtomicI32::new(parts.client_port),
            secure_client_port: parts.secure_client_port,
            client_tls: parts.client_tls,
            sasl_login: parts.sasl_login,
            snap_dir: parts.snap_dir,
            log_dir: parts.log_dir,
            state: AtomicU8::new(State::Starting as u8),
            role: AtomicU8::new(0),
            learns_from: AtomicI64::new(-1),
            log_is_failing: AtomicBool::new(false),
            config: parts.config,
        }
    }

    /// The server list in force.
    pub(crate) fn members(&self) -> Arc<Membership> {
        self.members.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Puts another server list in force. What it does not say of this server's clients stands in the
    /// main file.
    pub(crate) fn take_members(&self, list: &Membership) {
        let mut list = list.clone();
        let mut members = self.members.write().unwrap_or_else(PoisonError::into_inner);
        for member in list.members.values_mut().filter(|member| member.client.is_none()) {
            let before = members.members.get(&member.id);
            if let Some(before) = before.filter(|before| before.client_from_static_file) {
                member.client.clone_from(&before.client);
                member.client_from_static_file = true;
            }
        }
        *members = Arc::new(list);
    }

    /// Whether this is a member of an ensemble with one I/O thread, as on one or two processors. Its
    /// threads would only take turns, so they wake each other as little as they can: the I/O thread
    /// reads what leader and learners say, and whoever has something for the core runs it.
    pub(crate) fn is_cramped(&self) -> bool {
        self.is_cramped
    }

    /// The tree, to read.
    ///
    /// A lock is poisoned when the core panicked in the middle of a change. The process ends
    /// then; nobody is to read a tree that is half changed.
    pub(crate) fn tree(&self) -> RwLockReadGuard<'_, DataTree> {
        self.tree.read().expect("the core applied whole transactions")
    }

    /// The tree, to change.
    pub(crate) fn tree_mut(&self) -> RwLockWriteGuard<'_, DataTree> {
        self.tree.write().expect("the core applied whole transactions")
    }

    pub(crate) fn watches(&self) -> MutexGuard<'_, Watches> {
        self.watches.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn state(&self) -> State {
        match self.state.load(Ordering::Acquire) {
            0 => State::Starting,
            1 => State::Serving,
            2 => State::Electing,
            _ => State::Stopping,
        }
    }

    /// A server that is being stopped stays so.
    pub(crate) fn set_state(&self, state: State) {
        let stopping = State::Stopping as u8;
        let change = |now| (now != stopping).then_some(state as u8);
        // Refused only when it is stopping already.
        let _ = self.state.fetch_update(Ordering::AcqRel, Ordering::Acquire, change);
    }

    /// What the server does among others, as Java calls it.
    pub(crate) fn mode(&self) -> &'static str {
        match self.role.load(Ordering::Relaxed) {
            0 => "standalone",
            1 => "leader",
            2 => "follower",
            3 => "observer",
            _ => "read-only",
        }
    }

    /// Whether only reads are answered, for want of a leader.
    pub(crate) fn is_read_only(&self) -> bool {
        self.mode() == "read-only"
    }

    /// This learner is connected to `server`.
    pub(crate) fn learns_from(&self, server: ServerId) {
        self.learns_from.store(server.0, Ordering::Relaxed);
    }

    /// Whom this observer is connected to, -1 if it never was (`observer_master_id`).
    pub(crate) fn observer_master(&self) -> i64 {
        self.learns_from.load(Ordering::Relaxed)
    }

    /// Lets clients in, in this role; looking for a leader means reads only.
    pub(crate) fn serve(&self, role: ServerState) {
        let number = match role {
            ServerState::Leading => 1,
            ServerState::Following => 2,
            ServerState::Observing => 3,
            ServerState::Looking => 4,
        };
        self.role.store(number, Ordering::Relaxed);
        let serves = self.config.properties.value("zookeeper.leaderServes") != Some("no");
        if serves || role != ServerState::Leading {
            self.set_state(State::Serving);
        }
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.state() == State::Serving
    }

    /// Does something now and after each pause, until the server stops.
    pub(crate) fn keep_doing(shared: &Weak<Self>, pause: Duration, mut work: impl FnMut(&Self)) {
        while let Some(shared) = shared.upgrade().filter(|shared| !shared.is_stopping()) {
            work(&shared);
            drop(shared);
            thread::sleep(pause);
        }
    }

    /// Whether the server was told to end. One that looks for a leader was not.
    pub(crate) fn is_stopping(&self) -> bool {
        self.state() == State::Stopping
    }
}
