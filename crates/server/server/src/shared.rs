//! The state that I/O threads, the core and the admin server all use.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use admin_types::token::Token;
use config::Config;
use crossbeam_utils::sync::{ShardedLockReadGuard, ShardedLockWriteGuard};
use peer::auth::Rules;
use proto::clickhouse::Dialect;
use proto::jute::Limits;
use quorum_net::ElectionPort;
use tree::{DataTree, Watches};

use crate::access::{AccessLog, Browsers, OwnToken, PasswordChecks, PasswordThrottle, Policy};
use crate::clock::Clock;
use crate::live::{Live, Reloadable};
use crate::memory::MemoryUsage;
use crate::observe::disk::DiskStatus;
use crate::observe::events::Events;
use crate::observe::metrics::Metrics;
use crate::observe::slow_requests::SlowRequests;
use crate::observe::snapshot_status::SnapshotStatus;
use crate::observe::stats::ServerStats;
use crate::settings;
use crate::status::Status;
use crate::tree_lock::TreeLock;

/// What the threads of a server share. It is data only: the queues into threads belong to the
/// modules that run those threads.
///
/// `tree` is locked before `watches`. No thread locks `tree` twice, which deadlocks as soon as a
/// writer waits. `ARCHITECTURE.md` has the whole lock order.
pub(crate) struct Shared {
    /// As of the start. `live` has the values that a reload changes.
    pub(crate) config: Config,
    pub(crate) live: Live,
    pub(crate) clock: Clock,
    pub(crate) rules: Arc<Rules>,
    pub(crate) policy: Policy,
    pub(crate) token: OwnToken,
    pub(crate) browsers: Browsers,
    pub(crate) access_log: AccessLog,
    pub(crate) passwords: PasswordThrottle,
    pub(crate) password_checks: PasswordChecks,
    pub(crate) limits: Limits,
    pub(crate) dialect: Dialect,
    pub(crate) status: Arc<Status>,
    pub(crate) metrics: Metrics,
    pub(crate) events: Arc<Events>,
    pub(crate) slow_requests: SlowRequests,
    pub(crate) memory: MemoryUsage,
    pub(crate) disk: DiskStatus,
    pub(crate) stats: ServerStats,
    pub(crate) snapshots: SnapshotStatus,
    pub(crate) history: Arc<history::History>,
    /// The election port while it is open, through which other members are asked.
    pub(crate) election: Mutex<Weak<ElectionPort>>,
    tree: TreeLock<DataTree>,
    watches: Mutex<Watches>,
}

impl Shared {
    /// Starts with an empty tree; `seed` is for its hash tables.
    pub(crate) fn new(config: Config, clock: Clock, rules: Rules, token: Token, seed: u64) -> Self {
        let rules = Arc::new(rules);
        let disk = DiskStatus::default();
        let events = Arc::new(Events::new(clock));
        Shared {
            clock,
            live: Live::new(Reloadable::of(&config)),
            policy: Policy::new(&config, &rules),
            token: OwnToken::new(token),
            browsers: Browsers::default(),
            access_log: AccessLog::new(rules.clone(), events.clone(), config.audit.enabled),
            events,
            slow_requests: SlowRequests::new(config.limits.slow_request_threshold_ms),
            passwords: PasswordThrottle::default(),
            password_checks: PasswordChecks::default(),
            rules,
            limits: settings::limits(&config),
            dialect: settings::dialect(&config),
            status: Arc::new(Status::new(&config)),
            metrics: Metrics::new(config.metrics.provider),
            memory: MemoryUsage::new(settings::memory_limit(&config)),
            stats: ServerStats::new(),
            snapshots: SnapshotStatus::default(),
            history: Arc::new(settings::history(&config, Arc::new(disk.readers.clone()))),
            disk,
            election: Mutex::default(),
            tree: TreeLock::new(DataTree::new(settings::tree(&config, seed))),
            watches: Mutex::new(Watches::with_seed(seed)),
            config,
        }
    }

    /// Locks the tree for reading. The lock is poisoned if the core panicked during a change. The
    /// process then exits, and no thread may read the half-changed tree meanwhile.
    pub(crate) fn tree(&self) -> ShardedLockReadGuard<'_, DataTree> {
        self.tree.read().expect("the core applied whole transactions")
    }

    pub(crate) fn tree_mut(&self) -> ShardedLockWriteGuard<'_, DataTree> {
        self.tree.write().expect("the core applied whole transactions")
    }

    /// Installs a tree with its users and roles. The old one is freed outside the lock.
    pub(crate) fn swap_tree(&self, other: &mut DataTree) {
        let mut tree = self.tree_mut();
        std::mem::swap(&mut *tree, other);
        if let Err(why) = self.rules.access.load(&tree, crate::clock::wall_ms()) {
            tracing::error!("{why}");
        }
    }

    /// Sets the threshold of slow requests until the next reload or restart.
    pub(crate) fn set_slow_threshold(&self, threshold_ms: u32) {
        self.slow_requests.configure(Some(threshold_ms.into()));
        self.live.overrides().insert("request.warningthresholdms", threshold_ms.to_string());
    }

    pub(crate) fn watches(&self) -> MutexGuard<'_, Watches> {
        self.watches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsRef<MemoryUsage> for Shared {
    fn as_ref(&self) -> &MemoryUsage {
        &self.memory
    }
}
