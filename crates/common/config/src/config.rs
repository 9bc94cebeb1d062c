//! The checked configuration of one server.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use membership::ListenAddress;
use net::IpPreference;
use proto::{DigestAlgorithm, ServerId};

use crate::ensemble::Ensemble;
use crate::{
    Console, Extensions, JmxAttributes, Note, Prometheus, Property, SaslSettings, SystemProperties,
};

/// Everything a server needs to start. Values are validated, and field names carry their units.
#[derive(Debug, Clone)]
pub struct Config {
    /// What the configuration was made from.
    pub source: Source,
    /// The text of the file as read, empty without one.
    pub file_text: String,
    /// The entries of the file, by key.
    pub(crate) file_entries: BTreeMap<String, Property>,
    /// The `-D` options alone, with which the file is read again.
    pub(crate) process_properties: SystemProperties,
    /// Holds `myid`, the script's pid file and `version-2` with the snapshots.
    pub data_dir: PathBuf,
    /// Holds `version-2` with the transaction logs; often the same directory.
    pub data_log_dir: PathBuf,
    /// Unit of time: sessions expire on multiples of it. At least 1.
    pub tick_time_ms: i32,
    /// Shortest session timeout granted.
    pub min_session_timeout_ms: i32,
    /// Longest session timeout granted; not below the shortest.
    pub max_session_timeout_ms: i32,
    /// Client listeners and connection limits.
    pub listeners: Listeners,
    /// The transaction log and the snapshots.
    pub storage: Storage,
    /// Deleting old snapshots and logs.
    pub purge: Purge,
    /// Settings of the data tree.
    pub tree: Tree,
    /// Limits on request sizes and outstanding requests.
    pub limits: Limits,
    /// Request throttling.
    pub request_throttle: RequestThrottle,
    /// Throttling of new sessions.
    pub connection_throttle: ConnectionThrottle,
    /// Authentication and super users.
    pub auth: Auth,
    /// The four-letter word whitelist.
    pub four_letter_words: FourLetterWords,
    /// The HTTP admin server.
    pub admin: Admin,
    /// The audit log.
    pub audit: Audit,
    /// The metrics back-end.
    pub metrics: Metrics,
    /// The ports and the page for Prometheus.
    pub prometheus: Prometheus,
    /// The settings that the page of the JMX exporter repeats.
    pub jmx: JmxAttributes,
    /// The features that Java does not have.
    pub extensions: Extensions,
    /// Which address family is used when a name has both.
    pub ip_preference: IpPreference,
    /// Counting requests by path; `None` for off.
    pub path_stats: Option<PathStats>,
    /// The subtrees whose reads are linearizable.
    pub linearizable_reads: Vec<String>,
    /// `oxkeeper.preferredLeaders`, the most preferred first.
    pub preferred_leaders: Vec<ServerId>,
    /// The server list and the settings between servers.
    pub ensemble: Ensemble,
    /// All effective properties: `-D` options, overridden by the file.
    pub properties: SystemProperties,
    /// Messages for the operator; see [`Config::warnings`] and [`Config::infos`].
    pub notes: Vec<Note>,
}

impl Config {
    /// Whether Java would start an ensemble member: more than one voter, or
    /// `standaloneEnabled=false`.
    pub fn is_distributed(&self) -> bool {
        self.ensemble.is_distributed()
    }

    /// Whether Java would serve clients with Netty.
    pub fn has_netty(&self) -> bool {
        let factory = self.properties.value("zookeeper.serverCnxnFactory");
        factory.is_some_and(|factory| factory.ends_with("NettyServerCnxnFactory"))
    }

    /// Whether `clientPort` accepts TLS too. In Java, that requires the Netty factory.
    pub fn has_unified_client_port(&self) -> bool {
        self.properties.is_true("zookeeper.client.portUnification") && self.has_netty()
    }

    /// Whether any client port accepts TLS.
    pub fn has_client_tls(&self) -> bool {
        self.listeners.secure.is_some() || self.has_unified_client_port()
    }

    /// A property, or a `metricsProvider.*` setting by its full name.
    pub fn tls_setting(&self, name: &str) -> Option<&str> {
        match name.strip_prefix("metricsProvider.") {
            Some(name) => self.metrics.settings.get(name).map(String::as_str),
            None => self.properties.value(name),
        }
    }

    /// The warnings to log at startup.
    pub fn warnings(&self) -> Vec<String> {
        self.notes.iter().filter(|note| !note.is_info()).map(Note::to_string).collect()
    }

    /// The informational lines to log at startup: ignored JVM flags.
    pub fn infos(&self) -> Vec<String> {
        self.notes.iter().filter(|note| note.is_info()).map(Note::to_string).collect()
    }
}

/// What a configuration was made from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A `zoo.cfg`, by the path it was asked for.
    File(PathBuf),
    /// Port and directory on the command line.
    Arguments,
    /// Nothing: the defaults of a first run.
    Embedded,
}

/// Client listeners and connection limits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listeners {
    /// The plain-text listener, if there is one.
    pub plain: Option<ListenAddress>,
    /// The TLS listener, if there is one.
    pub secure: Option<ListenAddress>,
    /// Whether `secure` is `clientPort`, which `oxkeeper.tls.dir` has restricted to TLS.
    pub is_client_port_secure: bool,
    /// Connections the system queues before accept; `None` for its default.
    pub backlog: Option<u32>,
    /// Connections one source address may hold on a listener; `None` for no cap.
    pub max_client_cnxns: Option<u32>,
    /// Connections of all listeners together; `None` for no cap.
    pub max_cnxns: Option<u32>,
    /// How long a connection may stay without a session. At least 1.
    pub sessionless_timeout_ms: u32,
    /// SO_KEEPALIVE on client sockets.
    pub tcp_keep_alive: bool,
    /// Whether `oxkeeper.tls.dir` is set and `clientPort` is asked to accept TLS too.
    pub is_unified_with_tls_dir: bool,
    /// The number of I/O threads; `None` to follow the number of processors.
    pub io_threads: Option<usize>,
    /// TLS handshakes that may be in progress at once; `None` for no cap.
    pub tls_handshakes_max: Option<i64>,
    /// Whether TLS handshakes are refused while the server is not serving.
    pub drop_tls_handshakes_early: bool,
    /// Whether changed key stores and trust stores are reloaded.
    pub reload_cert_files: bool,
}

/// The transaction log and the snapshots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Storage {
    /// A snapshot is taken after a random number of transactions between half of this and this. At
    /// least 2.
    pub snap_count: u32,
    /// The same in logged bytes; `None` for off.
    pub snap_size_limit_bytes: Option<u64>,
    /// The size at which the log is rolled; `None` for off.
    pub txn_log_size_limit_bytes: Option<u64>,
    /// Step by which a log file grows; 0 for no preallocation.
    pub preallocate_bytes: u64,
    /// A sync that takes longer is logged and counted.
    pub fsync_warning_threshold_ms: u64,
    /// Whether the log is synced before a write is acknowledged.
    pub force_sync: bool,
    /// How long a transaction may wait for a group commit; 0 for not at all.
    pub flush_delay_ms: u64,
    /// How long the log waits for one more transaction while `flush_delay_ms` is set.
    pub max_write_queue_poll_time_ms: u64,
    /// Transactions after which a sync is due; `None` for no such limit.
    pub max_batch_size: Option<u32>,
    /// Whether missing data directories are created.
    pub autocreate_directories: bool,
    /// Whether an empty disk counts as data without an `initialize` marker.
    pub autocreate_database: bool,
    /// Whether logs without any snapshot are accepted.
    pub trust_empty_snapshot: bool,
    /// How new snapshots are compressed.
    pub compression: Compression,
    /// Whether snapshots end with the last zxid they contain.
    pub serialize_last_processed_zxid: bool,
}

/// How new snapshots are compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Compression {
    /// Not at all.
    None,
    /// gzip, suffix `.gz`.
    Gzip,
    /// snappy, suffix `.snappy`.
    Snappy,
}

/// Deleting old snapshots and logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Purge {
    /// Snapshots to keep. At least 3.
    pub snap_retain_count: u32,
    /// Time between purges; `None` for no purge.
    pub interval: Option<Duration>,
    /// `oxkeeper.diskLimit`; `None` for off.
    pub disk_limit: Option<Size>,
}

/// Settings of the data tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tree {
    /// Whether ACL checks are skipped.
    pub skip_acl: bool,
    /// Whether hard quotas refuse writes.
    pub enforce_quota: bool,
    /// Whether nodes may have a time to live.
    pub extended_types: bool,
    /// Whether times to live are read as 3.5.3 wrote them.
    pub emulate_353_ttl: bool,
    /// Whether logs and snapshots carry a digest of the tree.
    pub digest: bool,
    /// Whether a closeSession transaction lists the session's ephemeral nodes.
    pub close_session_txn: bool,
    /// Whether learners refuse writes without permission before forwarding.
    pub eager_acl_check: bool,
    /// The interval between sweeps for empty containers and expired TTL nodes. At least 1.
    pub container_check_interval_ms: u32,
    /// Nodes such sweeps may delete in a minute. At least 1.
    pub container_max_per_minute: u32,
    /// The age at which a container that never had a child is deleted; `None` for never.
    pub container_max_never_used_ms: Option<u64>,
}

/// Limits on request sizes and outstanding requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Largest packet accepted (`jute.maxbuffer`).
    pub jute_max_buffer_bytes: u32,
    /// Added when records are read back from disk or peers. At least 1024.
    pub jute_extra_bytes: u32,
    /// The number of outstanding requests at which backpressure stops reading from clients.
    pub global_outstanding: u32,
    /// The total size of all outstanding large requests. At least 1.
    pub large_request_max_bytes: u32,
    /// Size from which a request is large; `None` for off.
    pub large_request_threshold_bytes: Option<u32>,
    /// The most parts of a multiRead; `None` for any number.
    pub multi_read_max_ops: Option<u32>,
    /// The most data and child names in the reply to a multiRead; `None` for off.
    pub multi_read_max_bytes: Option<u64>,
    /// `oxkeeper.memoryLimit`; `None` for off.
    pub memory: Option<Size>,
    /// A request that takes longer counts as slow; `None` if it is not set.
    pub slow_request_threshold_ms: Option<i64>,
}

/// An amount of memory or disk space.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// An absolute amount.
    Bytes(u64),
    /// A share of what the process may use or of a volume, 1 to 100.
    Percent(u8),
}

impl Limits {
    /// Largest record read back from disk or from another server.
    pub fn jute_max_record_bytes(&self) -> u32 {
        self.jute_max_buffer_bytes.saturating_add(self.jute_extra_bytes).min(i32::MAX as u32)
    }
}

/// Request throttling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestThrottle {
    /// The number of outstanding requests above which new ones are queued; `None` for off.
    pub max_requests: Option<u32>,
    /// The longest stall before the limit is checked again.
    pub stall_time_ms: u32,
    /// Whether stale requests are dropped while they wait.
    pub drop_stale: bool,
    /// Whether a request is stale once its connection is gone.
    pub stale_connection_check: bool,
    /// Whether a request is stale once it is older than its session timeout.
    pub stale_latency_check: bool,
    /// How long a shutdown waits for queued requests.
    pub shutdown_timeout_ms: u32,
    /// Requests that waited longer get THROTTLEDOP; `None` for off.
    pub throttled_op_wait_time_ms: Option<u32>,
}

/// Counting requests by path.
#[derive(Debug, Clone, PartialEq)]
pub struct PathStats {
    /// Length of a time slot. At least 1.
    pub slot_s: u32,
    /// How many slots count. At least 1.
    pub slots: u32,
    /// Components of a path that count.
    pub depth_max: u32,
    /// Share of the requests that is counted.
    pub sample_rate: f64,
    /// Time before the first report in the log.
    pub first_report_min: u64,
    /// Time between reports. At least 1.
    pub report_min: u64,
    /// Paths that are listed.
    pub top_max: u32,
}

/// Throttling of new sessions: a token bucket and the BLUE algorithm.
#[derive(Debug, Clone, PartialEq)]
pub struct ConnectionThrottle {
    /// Size of the bucket, weights applied; 0 or less for off.
    pub tokens: i32,
    /// Time between refills.
    pub fill_time_ms: i32,
    /// Tokens one refill adds, weights applied.
    pub fill_count: i32,
    /// Time between changes of the drop probability; -1 for off.
    pub freeze_time_ms: i32,
    /// Step by which the drop probability rises.
    pub drop_increase: f64,
    /// Step by which it falls.
    pub drop_decrease: f64,
    /// Fill of the bucket above which it falls.
    pub decrease_ratio: f64,
    /// Whether kinds of session cost different numbers of tokens; otherwise 1 each.
    pub weights_enabled: bool,
    /// Cost of a new global session.
    pub global_session_weight: i32,
    /// Cost of a new local session.
    pub local_session_weight: i32,
    /// Cost of a resumed session.
    pub renew_session_weight: i32,
}

/// Authentication and super users.
#[derive(Clone, PartialEq, Eq)]
pub struct Auth {
    /// Whether the digest scheme is offered.
    pub digest_enabled: bool,
    /// Hash of `user:password` in digest ids.
    pub digest_algorithm: DigestAlgorithm,
    /// The encoding in which Java before 18 would decode a digest login.
    pub java_encoding: String,
    /// Digest id, `super:base64`, that passes every check.
    pub super_digest: Option<String>,
    /// SASL ids that pass every check.
    pub sasl_super_users: Vec<String>,
    /// Certificate subject that passes every check.
    pub x509_super_user: Option<String>,
    /// The ACL id that matches every SASL user.
    pub any_sasl_user_id: Option<String>,
    /// Names the ensemble scheme accepts; `None` for every name.
    pub ensemble_names: Option<Vec<String>>,
    /// Schemes of `authProvider.*`, beyond ip and digest.
    pub extra_providers: Vec<AuthProvider>,
    /// Schemes of which every connection needs one; `None` for no such rule. Never
    /// empty, and each scheme is offered.
    pub enforced_schemes: Option<Vec<String>>,
    /// Whether the connection stays open after SASL authentication fails.
    pub allow_sasl_failed_clients: bool,
    /// How SASL logins are checked and named.
    pub sasl: SaslSettings,
}

impl fmt::Debug for Auth {
    /// Omits the super user's digest, because debug output ends up in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Auth")
            .field("digest_enabled", &self.digest_enabled)
            .field("digest_algorithm", &self.digest_algorithm)
            .field("super_digest", &self.super_digest.as_ref().map(|_| "(set)"))
            .field("extra_providers", &self.extra_providers)
            .field("enforced_schemes", &self.enforced_schemes)
            .finish_non_exhaustive()
    }
}

/// A Java authentication provider that has a counterpart here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AuthProvider {
    /// `ip`, always offered.
    Ip,
    /// `digest`.
    Digest,
    /// `sasl`.
    Sasl,
    /// `x509`.
    X509,
    /// `ensemble`.
    Ensemble,
    /// `key`, the sample provider.
    Key,
}

impl AuthProvider {
    /// The scheme's name in ACLs and auth packets.
    pub fn scheme(self) -> &'static str {
        match self {
            Self::Ip => "ip",
            Self::Digest => "digest",
            Self::Sasl => "sasl",
            Self::X509 => "x509",
            Self::Ensemble => "ensemble",
            Self::Key => "key",
        }
    }
}

/// The four-letter word whitelist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FourLetterWords {
    /// Whether all words are allowed.
    pub all: bool,
    /// The words by name, `srvr` always among them.
    pub words: Vec<String>,
}

impl FourLetterWords {
    /// Whether a known word may be answered.
    pub fn allows(&self, word: &str) -> bool {
        self.all || self.words.iter().any(|allowed| allowed == word)
    }
}

/// The HTTP admin server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Admin {
    /// Whether it runs.
    pub enabled: bool,
    /// Host name or address it binds.
    pub address: String,
    /// Its port, as written; checked when it is bound.
    pub port: i32,
    /// How long its connections may stay idle.
    pub idle_timeout_ms: i32,
    /// Path its commands are under.
    pub command_url: String,
    /// HTTP and HTTPS on one port.
    pub port_unification: bool,
    /// Only HTTPS; wins over unification.
    pub force_https: bool,
    /// Whether HTTPS clients must present a certificate.
    pub need_client_auth: bool,
    /// Time between two snapshot or restore commands.
    pub rate_limiter_interval_ms: i32,
    /// Whether the snapshot command works.
    pub snapshot_enabled: bool,
    /// Whether the restore command works.
    pub restore_enabled: bool,
    /// Whether the client address is taken from X-Forwarded-For.
    pub use_x_forwarded_for: bool,
    /// Whether only the super user is an administrator, on the client port too.
    pub super_user_only: bool,
    /// Whether `super_user_only` is on because its value is neither true nor false.
    pub is_super_user_only_mistyped: bool,
    /// Whether everybody with all permissions on `/` is an administrator.
    pub open_root: bool,
    /// Whether the admin port serves nodes without a verified login.
    pub open_data: bool,
    /// The web console.
    pub console: Console,
}

impl Admin {
    /// Whether its port accepts HTTPS.
    pub fn has_https(&self) -> bool {
        self.force_https || self.port_unification
    }
}

/// The audit log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Audit {
    /// Whether writes of clients are logged.
    pub enabled: bool,
}

/// The metrics back-end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Metrics {
    /// Which of Java's back-ends is asked for.
    pub provider: MetricsProvider,
    /// What is handed to it: `metricsProvider.X` under the name `X`.
    pub settings: BTreeMap<String, String>,
}

impl Metrics {
    /// `httpPort` or `httpsPort` as written, if the back-end has that port.
    pub fn port(&self, name: &str) -> Option<&str> {
        let port = self.settings.get(name)?.trim();
        (self.provider == MetricsProvider::Prometheus && port != "-1").then_some(port)
    }
}

/// Java's metrics back-ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetricsProvider {
    /// Kept in memory, for `mntr` and the admin server.
    Default,
    /// Dropped.
    Null,
    /// Also scraped over HTTP.
    Prometheus,
}
