//! Translates the configuration into the settings of each component.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::{AuthProvider, Compression, Config, JaasUsersError, Size};
use history::{History, LogFiles};
use membership::ChangeRules;
use peer::auth::{AccessControl, Digest, Ensemble, Rules, Sasl, X509};
use peer::{LinearizableReads, LocalSessions, Settings};
use persistence::{Feed, Files};
use proto::clickhouse::Dialect;
use proto::jute::Limits;
use proto::{EphemeralRules, ServerId};
use storage::log::LogOptions;
use storage::snapshot::SnapshotOptions;
use storage::vfs::Vfs;
use storage::{DataDirs, RecoveryOptions};
use tree::Options;
use zab::ReplayLimits;

use crate::system::{memory_max_bytes, volume};

/// The upper limit of `nio.numSelectorThreads` and of its default.
const IO_THREADS_MAX: usize = 64;
/// Smaller data and child lists are copied into a reply, which is faster than sharing them.
pub(crate) const SHARED_MIN_BYTES: usize = 32 << 10;
/// A standalone server's session ids contain server id 1, although it reports 0.
const STANDALONE: ServerId = ServerId(1);

pub(crate) fn peer(config: &Config, io_threads: u16, limits: Limits, seed: u64) -> Settings {
    let tree = &config.tree;
    let ensemble = &config.ensemble;
    Settings {
        server: STANDALONE,
        io_threads,
        tick_ms: i64::from(config.tick_time_ms),
        session_timeout_min_ms: config.min_session_timeout_ms,
        session_timeout_max_ms: config.max_session_timeout_ms,
        snap_count: u64::from(config.storage.snap_count),
        snap_size_bytes: config.storage.snap_size_limit_bytes,
        digest: tree.digest,
        records_writers: config.extensions.record_writers,
        close_session_txn: tree.close_session_txn,
        enforce_quota: tree.enforce_quota,
        local_sessions: match (ensemble.local_sessions, ensemble.local_sessions_upgrading) {
            (false, _) => LocalSessions::Off,
            (true, false) => LocalSessions::Local,
            (true, true) => LocalSessions::Upgrading,
        },
        eager_acl_check: tree.eager_acl_check,
        dialect: dialect(config),
        reconfig: ensemble.reconfig_enabled.then_some(ChangeRules {
            several_addresses: ensemble.multi_address.enabled,
            standalone_enabled: ensemble.standalone_enabled,
        }),
        ephemeral: ephemeral(config),
        limits,
        container_check_ms: i64::from(tree.container_check_interval_ms),
        container_max_per_minute: i64::from(tree.container_max_per_minute),
        container_never_used_ms: tree
            .container_max_never_used_ms
            .map_or(0, |age_ms| i64::try_from(age_ms).unwrap_or(i64::MAX)),
        memory_limit_bytes: memory_limit(config),
        memory_reserved_bytes: reserved_memory_bytes(memory_limit(config)),
        shared_min_bytes: SHARED_MIN_BYTES,
        seed,
        linearizable_reads: linearizable_reads(config),
    }
}

/// Which reads wait for a read barrier. A standalone server needs none.
pub(crate) fn linearizable_reads(config: &Config) -> LinearizableReads {
    match &config.linearizable_reads[..] {
        roots if roots.is_empty() || !config.is_distributed() => LinearizableReads::Off,
        roots if roots.iter().any(|root| root == "/") => LinearizableReads::All,
        roots => LinearizableReads::Subtrees(roots.to_vec()),
    }
}

/// The part of the memory limit that the program, its threads and the requests in flight count as.
pub(crate) fn reserved_memory_bytes(limit: Option<usize>) -> usize {
    const MAX_BYTES: usize = 64 << 20;
    limit.map_or(0, |limit| (limit / 8).min(MAX_BYTES))
}

/// `oxkeeper.memoryLimit` in bytes.
pub fn memory_limit(config: &Config) -> Option<usize> {
    let bytes = match config.limits.memory? {
        Size::Bytes(bytes) => bytes,
        Size::Percent(percent) => memory_max_bytes()? / 100 * u64::from(percent),
    };
    usize::try_from(bytes).ok()
}

/// `nio.numSelectorThreads`; by default the number of CPUs minus one for the log thread.
pub(crate) fn io_threads(config: &Config, processors: usize) -> usize {
    io_thread_count(config.listeners.io_threads, processors)
}

fn io_thread_count(configured: Option<usize>, processors: usize) -> usize {
    configured.unwrap_or(processors.saturating_sub(1)).clamp(1, IO_THREADS_MAX)
}

pub(crate) fn data_dirs(config: &Config) -> DataDirs {
    let absolute =
        |path: &Path| -> PathBuf { std::path::absolute(path).unwrap_or_else(|_| path.to_owned()) };
    DataDirs { data_dir: absolute(&config.data_dir), data_log_dir: absolute(&config.data_log_dir) }
}

pub(crate) fn rules(config: &Config) -> Rules {
    let auth = &config.auth;
    let digest = Digest {
        algorithm: auth.digest_algorithm,
        super_digest: auth.super_digest.clone(),
        locale: tree::Charset::named(&auth.java_encoding),
    };
    let has_ensemble = auth.extra_providers.contains(&AuthProvider::Ensemble);
    let has_sasl = auth.extra_providers.contains(&AuthProvider::Sasl);
    let has_x509 = auth.extra_providers.contains(&AuthProvider::X509);
    Rules {
        skip_acl: config.tree.skip_acl,
        digest: auth.digest_enabled.then_some(digest),
        ensemble: has_ensemble.then(|| Ensemble { names: auth.ensemble_names.clone() }),
        x509: has_x509.then(|| X509 { super_user: auth.x509_super_user.clone() }),
        sasl: has_sasl.then(|| Sasl { anybody: auth.any_sasl_user_id.clone() }),
        enforced_schemes: auth.enforced_schemes.clone().unwrap_or_default(),
        has_super_user: has_super_user(config),
        multi_read_max_ops: config.limits.multi_read_max_ops,
        multi_read_max_bytes: config.limits.multi_read_max_bytes,
        access: AccessControl::default(),
    }
}

pub(crate) fn has_super_user(config: &Config) -> bool {
    let auth = &config.auth;
    let has = |provider| auth.extra_providers.contains(&provider);
    // No login matches a password that was put in the place of its digest.
    let hash_len = peer::auth::digest_id(auth.digest_algorithm, ":").len() - 1;
    let is_digest =
        |text: &str| text.split_once(':').is_some_and(|(_, hash)| hash.len() == hash_len);
    (auth.digest_enabled && auth.super_digest.as_deref().is_some_and(is_digest))
        || (has(AuthProvider::X509)
            && auth.x509_super_user.as_ref().is_some_and(|subject| !subject.is_empty()))
        || auth.sasl_super_users.iter().any(|name| !name.is_empty() && may_use_sasl(config, name))
}

/// False if the JAAS file shows that nobody can log in under this name.
fn may_use_sasl(config: &Config, name: &str) -> bool {
    if config::is_jaas_pipe(&config.properties) {
        return true;
    }
    match config::jaas_users(&config.properties, config.auth.sasl.section()) {
        Ok(users) => users.password(name).is_some(),
        Err(JaasUsersError::Kerberos { .. }) => true,
        Err(_) => false,
    }
}

pub(crate) fn tree(config: &Config, hash_seed: u64) -> Options {
    Options { hash_seed, digest: config.tree.digest, ephemeral: ephemeral(config) }
}

/// The files of a server in `dirs`.
pub(crate) fn files(
    config: &Config,
    vfs: Arc<dyn Vfs>,
    dirs: DataDirs,
    seed: u64,
    feed: Feed,
) -> Files {
    Files {
        vfs,
        dirs,
        recovery: recovery(config),
        log: log(config),
        tree: tree(config, seed),
        replay_limits: replays(config),
        feed,
    }
}

pub(crate) fn history(config: &Config, vfs: Arc<dyn Vfs>) -> History {
    let files = LogFiles::new(vfs, data_dirs(config), config.ensemble.tuning.initial_zxid_counter);
    History::new(files, recent_history_bytes(memory_limit(config)), config.extensions.watch_replay)
}

/// The memory for recent transactions. The budget does not count them, so they must fit into the
/// margin above the limit.
pub(crate) fn recent_history_bytes(memory_limit: Option<usize>) -> usize {
    const MAX_BYTES: usize = 64 << 20;
    memory_limit.map_or(MAX_BYTES, |limit| (limit / 8).min(MAX_BYTES))
}

pub(crate) fn dialect(config: &Config) -> Dialect {
    if config.extensions.clickhouse { Dialect::ClickHouse } else { Dialect::ZooKeeper }
}

fn log(config: &Config) -> LogOptions {
    LogOptions {
        prealloc_bytes: config.storage.preallocate_bytes.min(padding_max_bytes(config)),
        size_limit_bytes: config.storage.txn_log_size_limit_bytes,
        force_sync: config.storage.force_sync,
    }
}

/// The most padding of a log. Padding takes real space, which `oxkeeper.diskLimit` does not count.
fn padding_max_bytes(config: &Config) -> u64 {
    const LIMIT_DIVISOR: u64 = 16;
    let limit = config.purge.disk_limit.and_then(|limit| match limit {
        Size::Bytes(bytes) => Some(bytes),
        Size::Percent(percent) => volume(&data_dirs(config).log_dir())
            .map(|volume| volume.total_bytes / 100 * u64::from(percent)),
    });
    limit.map_or(u64::MAX, |bytes| (bytes / LIMIT_DIVISOR).next_multiple_of(64 << 10))
}

pub(crate) fn snapshot(config: &Config) -> SnapshotOptions {
    let compression = match config.storage.compression {
        Compression::None => storage::snapshot::Compression::None,
        Compression::Gzip => storage::snapshot::Compression::Gzip,
        Compression::Snappy => storage::snapshot::Compression::Snappy,
    };
    SnapshotOptions { compression, ..SnapshotOptions::default() }
}

pub(crate) fn limits(config: &Config) -> Limits {
    Limits {
        max_buffer_bytes: config.limits.jute_max_buffer_bytes as usize,
        extra_bytes: config.limits.jute_extra_bytes as usize,
    }
}

fn recovery(config: &Config) -> RecoveryOptions {
    RecoveryOptions {
        may_end_early: false,
        trust_empty: config.storage.trust_empty_snapshot,
        db_autocreate: config.storage.autocreate_database,
        snapshot: snapshot(config),
        digest_enabled: config.tree.digest,
        last_zxid_enabled: config.storage.serialize_last_processed_zxid,
        initial_counter: config.ensemble.tuning.initial_zxid_counter,
    }
}

fn replays(config: &Config) -> ReplayLimits {
    let tuning = &config.ensemble.tuning;
    ReplayLimits {
        always: tuning.commit_log_count.max(ReplayLimits::default().always),
        permille: tuning.snapshot_size_permille,
        ..ReplayLimits::default()
    }
}

fn ephemeral(config: &Config) -> EphemeralRules {
    EphemeralRules {
        extended_types: config.tree.extended_types,
        emulate_353: config.tree.emulate_353_ttl,
    }
}

/// The id of `user:password` in digest ACLs and in `superDigest`.
pub fn digest_id(config: &Config, user_and_password: &str) -> String {
    peer::auth::digest_id(config.auth.digest_algorithm, user_and_password)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_history_shrinks_with_a_small_memory_limit() {
        let sizes = [Some(200 << 20), Some(1 << 30), None].map(recent_history_bytes);
        assert_eq!(sizes, [25 << 20, 64 << 20, 64 << 20]);
    }

    #[test]
    fn the_default_number_of_io_threads_follows_the_processors() {
        let counts = [1, 2, 3, 8, 32, 256].map(|processors| io_thread_count(None, processors));
        assert_eq!(counts, [1, 1, 2, 7, 31, 64]);
        assert_eq!(io_thread_count(Some(4), 2), 4);
        assert_eq!(io_thread_count(Some(0), 8), 1);
    }
}
