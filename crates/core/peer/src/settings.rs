//! The part of a server's configuration that the core needs.

use membership::ChangeRules;
use proto::clickhouse::Dialect;
use proto::jute::Limits;
use proto::{EphemeralRules, ServerId};

use crate::LinearizableReads;

/// Whether new sessions of an ensemble are local to their server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LocalSessions {
    /// All sessions are global.
    #[default]
    Off,
    /// Sessions are local and cannot have ephemeral nodes.
    Local,
    /// Sessions are local until they create an ephemeral node.
    Upgrading,
}

/// What a peer must know of the configuration. Units are in the names.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The id in session ids; a standalone server uses 1 although it reports 0.
    pub server: ServerId,
    /// How many I/O threads the driver has.
    pub io_threads: u16,
    /// `tickTime`: sessions expire on multiples of it.
    pub tick_ms: i64,
    /// Lower bound of negotiated session timeouts.
    pub session_timeout_min_ms: i32,
    /// Upper bound of negotiated session timeouts.
    pub session_timeout_max_ms: i32,
    /// `snapCount`: transactions between snapshots (half of it plus a random half).
    pub snap_count: u64,
    /// `snapSizeLimitInKb` in bytes, `None` when off.
    pub snap_size_bytes: Option<u64>,
    /// `zookeeper.digest.enabled`.
    pub digest: bool,
    /// `oxkeeper.recordWriters`.
    pub records_writers: bool,
    /// `zookeeper.closeSessionTxn.enabled`.
    pub close_session_txn: bool,
    /// `zookeeper.enforceQuota`.
    pub enforce_quota: bool,
    /// `localSessionsEnabled` and `localSessionsUpgradingEnabled`.
    pub local_sessions: LocalSessions,
    /// `zookeeper.enableEagerACLCheck`: a member refuses what its own tree forbids.
    pub eager_acl_check: bool,
    /// `oxkeeper.clickhouse`.
    pub dialect: Dialect,
    /// The rules for reconfiguration; `None` if it is disabled (`reconfigEnabled`).
    pub reconfig: Option<ChangeRules>,
    /// Which owners mean TTL nodes.
    pub ephemeral: EphemeralRules,
    /// `jute.maxbuffer` and its slack.
    pub limits: Limits,
    /// `znode.container.checkIntervalMs`.
    pub container_check_ms: i64,
    /// `znode.container.maxPerMinute`.
    pub container_max_per_minute: i64,
    /// `znode.container.maxNeverUsedIntervalMs`, 0 for never.
    pub container_never_used_ms: i64,
    /// `oxkeeper.memoryLimit`; `None` for no limit.
    pub memory_limit_bytes: Option<usize>,
    /// The part of the limit that the driver always holds.
    pub memory_reserved_bytes: usize,
    /// Data and child lists of this size are shared with a reply instead of being copied.
    pub shared_min_bytes: usize,
    /// Seeds every draw the peer makes.
    pub seed: u64,
    /// `oxkeeper.linearizableReads`.
    pub linearizable_reads: LinearizableReads,
}

impl Settings {
    /// The session timeout that a client gets when it asks for `wanted_ms`.
    pub(crate) fn negotiate_timeout(&self, wanted_ms: i32) -> i32 {
        wanted_ms.max(self.session_timeout_min_ms).min(self.session_timeout_max_ms)
    }
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            server: ServerId(1),
            io_threads: 1,
            tick_ms: 2000,
            session_timeout_min_ms: 4000,
            session_timeout_max_ms: 40_000,
            snap_count: 100_000,
            snap_size_bytes: Some(4_294_967_296),
            digest: true,
            records_writers: true,
            close_session_txn: true,
            enforce_quota: false,
            local_sessions: LocalSessions::Off,
            eager_acl_check: false,
            dialect: Dialect::ZooKeeper,
            reconfig: None,
            ephemeral: EphemeralRules::default(),
            limits: Limits::default(),
            container_check_ms: 60_000,
            container_max_per_minute: 10_000,
            container_never_used_ms: 0,
            memory_limit_bytes: None,
            memory_reserved_bytes: 0,
            shared_min_bytes: usize::MAX,
            seed: 0,
            linearizable_reads: LinearizableReads::Off,
        }
    }
}
