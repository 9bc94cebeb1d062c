use peer::LinearizableReads;

use crate::rng::Rng;

/// The parameters of a run. Drawn from the seed, so that runs differ in kind and not only in
/// detail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Knobs {
    /// Servers that vote.
    pub voters: i64,
    /// Servers that observe.
    pub observers: i64,
    /// Whether the voters are in groups with weights.
    pub hierarchical: bool,
    /// Whether clients change the server list.
    pub reconfig: bool,
    /// Whether all servers may lose power during a reconfiguration, and its new voters are empty.
    pub joiners: bool,
    /// Whether server 1 uses one ACK and COMMIT for each transaction, as Java's do.
    pub java_like: bool,
    /// Whether observers learn from followers.
    pub observer_masters: bool,
    /// Whether sessions are known to one server only until they have an ephemeral node.
    pub local_sessions: bool,
    /// Whether clients authenticate, set ACLs and use every request.
    pub acls: bool,
    /// Whether clients also send the writes of ClickHouse's dialect.
    pub clickhouse: bool,
    /// Whether there are two voters, and an oracle that may let one of them decide alone.
    pub oracle: bool,
    /// Whether replies and events are shared, and sent in slices with other work in between.
    pub sliced_output: bool,
    /// Whether operators ask for leader transfers.
    pub transfers: bool,
    /// `oxkeeper.keepClients`.
    pub keep_clients: bool,
    /// Whether clients count their xids from 1 on each connection, as kazoo does.
    pub reuses_xids: bool,
    /// `oxkeeper.bootstrapNeedsAllVoters`.
    pub needs_all_voters: bool,
    /// `oxkeeper.linearizableReads`.
    pub linearizable_reads: LinearizableReads,
    /// The reads that must see every acknowledged write; the same, except to show the check fail.
    pub strict_reads: LinearizableReads,
    /// Whether some ACKs are as late as a disk write, and clients read right after an answered write.
    pub races_early_commit: bool,
    /// Learners get the tree from memory as soon as it is half as large as the log.
    pub prefers_tree: bool,
    /// How much of the applied log stays in memory. With the server's default, few runs would read a log.
    pub kept_bytes: u64,
    /// Clients.
    pub clients: usize,
    /// The session timeout that all clients ask for, ms; `None` draws one for each.
    pub session_timeout_ms: Option<i32>,
    /// `tickTime`, ms.
    pub tick_ms: i64,
    /// How long faults go on, ms.
    pub faults_ms: i64,
    /// The longest network delay, ms.
    pub delay_max_ms: i64,
    /// The longest write to a disk, ms.
    pub disk_max_ms: i64,
    /// The mean pause between two faults, ms.
    pub fault_every_ms: i64,
    /// The mean pause between two things that a client does, ms.
    pub request_every_ms: i64,
    /// How many requests a client sends at once.
    pub pipelined_max: i64,
    /// Which faults there are.
    pub crashes: bool,
    /// See [`Knobs::crashes`].
    pub power_losses: bool,
    /// See [`Knobs::crashes`].
    pub partitions: bool,
    /// See [`Knobs::crashes`].
    pub one_way: bool,
    /// See [`Knobs::crashes`].
    pub pauses: bool,
    /// See [`Knobs::crashes`].
    pub resets: bool,
    /// See [`Knobs::crashes`].
    pub wipes: bool,
    /// Whether servers get slow or hung disks, starved processes and bad links.
    pub gray: bool,
    /// `oxkeeper.stallDetection`.
    pub stall_detection: bool,
    /// Whether files are damaged, and disks rolled back or swapped.
    pub damage: bool,
    /// Whether a tree changes without a transaction.
    pub divergence: bool,
    /// `db.autocreate`: an empty server cannot know whether it is new.
    pub autocreate: bool,
    /// `oxkeeper.heartbeatTimeoutMs`; 0 for no heartbeats.
    pub heartbeat_timeout_ms: i64,
    /// See [`Knobs::crashes`].
    pub full_disks: bool,
    /// See [`Knobs::crashes`].
    pub client_faults: bool,
    /// Whether wall clocks jump.
    pub clock_jumps: bool,
    /// Whether one voter can reach only one other after the faults.
    pub partial_links: bool,
    /// The last counter of an epoch; small ones force elections.
    pub counter_max: u32,
    /// `snapCount`.
    pub snap_count: u64,
    /// How many snapshots a purge leaves; 0 for no purges.
    pub snapshots_kept: usize,
    /// Whether logs have a directory of their own.
    pub log_dir: bool,
    /// `preAllocSize`, bytes.
    pub log_step_bytes: u64,
    /// `txnLogSizeLimitInKb`, in bytes.
    pub log_bytes_max: Option<u64>,
    /// `zookeeper.forceSnapshotSync`.
    pub force_snapshot: bool,
    /// How much may wait in memory for a learner that joins, bytes.
    pub backlog_max_bytes: usize,
    /// `zookeeper.closeSessionTxn.enabled`.
    pub close_session_txn: bool,
    /// `zookeeper.leader.maxTimeToWaitForEpoch`, ms.
    pub epoch_wait_max_ms: Option<i64>,
    /// How long a server without a leader waits until it answers reads, ms.
    pub read_only_after_ms: Option<i64>,
    /// Whether clients accept such a server.
    pub read_only_clients: bool,
    /// `oxkeeper.memoryLimit`.
    pub memory_limit_bytes: Option<usize>,
    /// Whether clients write more than the limit allows; the same, except to show the check fail.
    pub fills_memory: bool,
}

impl Knobs {
    pub(crate) fn draw(rng: &mut Rng) -> Self {
        Knobs {
            voters: rng.one_of(&[3, 3, 3, 5, 5]),
            observers: rng.one_of(&[0, 0, 1, 2]),
            hierarchical: rng.chance(100),
            reconfig: false,
            joiners: false,
            java_like: false,
            observer_masters: false,
            local_sessions: false,
            acls: false,
            clickhouse: false,
            oracle: false,
            sliced_output: false,
            transfers: false,
            keep_clients: true,
            reuses_xids: false,
            session_timeout_ms: None,
            needs_all_voters: false,
            linearizable_reads: LinearizableReads::Off,
            strict_reads: LinearizableReads::Off,
            races_early_commit: false,
            prefers_tree: false,
            kept_bytes: 0,
            clients: rng.one_of(&[1, 2, 4]),
            tick_ms: rng.one_of(&[100, 200, 400]),
            faults_ms: rng.between(4_000, 16_000),
            delay_max_ms: rng.one_of(&[2, 5, 20, 60]),
            disk_max_ms: rng.one_of(&[1, 5, 20, 100]),
            fault_every_ms: rng.one_of(&[100, 300, 700, 1500]),
            request_every_ms: rng.one_of(&[40, 80, 120]),
            pipelined_max: rng.one_of(&[1, 2, 4]),
            crashes: rng.chance(800),
            power_losses: rng.chance(700),
            partitions: rng.chance(600),
            one_way: rng.chance(400),
            pauses: rng.chance(400),
            resets: rng.chance(600),
            wipes: rng.chance(80),
            gray: false,
            stall_detection: true,
            damage: false,
            divergence: false,
            autocreate: false,
            heartbeat_timeout_ms: 0,
            full_disks: rng.chance(250),
            client_faults: rng.chance(600),
            clock_jumps: rng.chance(300),
            partial_links: rng.chance(150),
            counter_max: rng.one_of(&[u32::MAX - 1, u32::MAX - 1, u32::MAX - 1, 9, 40]),
            snap_count: rng.one_of(&[4, 15, 60, 100_000]),
            snapshots_kept: rng.one_of(&[0, 3, 3, 5]),
            log_dir: rng.chance(300),
            log_step_bytes: rng.one_of(&[0, 4096, 16384]),
            log_bytes_max: rng.one_of(&[None, None, Some(2000)]),
            force_snapshot: rng.chance(60),
            backlog_max_bytes: usize::MAX,
            close_session_txn: rng.chance(900),
            epoch_wait_max_ms: rng.one_of(&[None, Some(500)]),
            read_only_after_ms: None,
            read_only_clients: false,
            memory_limit_bytes: None,
            fills_memory: false,
        }
    }

    /// The defaults of a schedule: no fault happens unless it is scripted.
    pub(crate) fn faultless() -> Self {
        Knobs {
            voters: 3,
            observers: 0,
            hierarchical: false,
            reconfig: false,
            joiners: false,
            java_like: false,
            observer_masters: false,
            local_sessions: false,
            acls: false,
            clickhouse: false,
            oracle: false,
            sliced_output: false,
            transfers: false,
            keep_clients: true,
            reuses_xids: false,
            session_timeout_ms: None,
            needs_all_voters: false,
            linearizable_reads: LinearizableReads::Off,
            strict_reads: LinearizableReads::Off,
            races_early_commit: false,
            prefers_tree: false,
            kept_bytes: 0,
            clients: 1,
            tick_ms: 200,
            faults_ms: 0,
            delay_max_ms: 2,
            disk_max_ms: 2,
            fault_every_ms: 0,
            request_every_ms: 80,
            pipelined_max: 2,
            crashes: false,
            power_losses: false,
            partitions: false,
            one_way: false,
            pauses: false,
            resets: false,
            wipes: false,
            gray: false,
            stall_detection: true,
            damage: false,
            divergence: false,
            autocreate: false,
            heartbeat_timeout_ms: 0,
            full_disks: false,
            client_faults: false,
            clock_jumps: false,
            partial_links: false,
            counter_max: u32::MAX - 1,
            snap_count: 100_000,
            snapshots_kept: 0,
            log_dir: false,
            log_step_bytes: 4096,
            log_bytes_max: None,
            force_snapshot: false,
            backlog_max_bytes: usize::MAX,
            close_session_txn: true,
            epoch_wait_max_ms: None,
            read_only_after_ms: None,
            read_only_clients: false,
            memory_limit_bytes: None,
            fills_memory: false,
        }
    }
}
