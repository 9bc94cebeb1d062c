//! Settings of ensemble members.

use super::Style::{
    Bool, BoolTrue, DecimalOrDefault, Double, Hex, Int, List, Long, Member, OneOf, Path,
    StrictBool, StrictInt, StrictLong, Text, Word,
};
use super::{JVM_ONLY, KeySpec, MEMBER, STANDALONE, bare, file, prop};

pub(super) static KEYS: &[KeySpec] = &[
    file(
        "observerMasterPort",
        ("0", "port"),
        StrictInt,
        MEMBER,
        "Port on which followers serve observers; 0 turns it off",
    ),
    file(
        "initLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "Timeout for connecting to and synchronizing with a leader; required in an ensemble",
    ),
    file(
        "syncLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "Timeout between a leader and a synchronized follower; required in an ensemble",
    ),
    file(
        "connectToLearnerMasterLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "Timeout for connecting to a leader; 0 means initLimit",
    ),
    file("electionAlg", ("3", "-"), StrictInt, MEMBER, "Election algorithm; 3 is the only one"),
    file(
        "quorumListenOnAllIPs",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Quorum and election ports bind every address",
    ),
    file(
        "peerType",
        ("participant", "-"),
        OneOf(&["participant", "observer"]),
        MEMBER,
        "Expected role; the server list decides and a difference is warned about",
    ),
    file(
        "syncEnabled",
        ("true", "-"),
        StrictBool,
        JVM_ONLY,
        "Observers keep transactions and snapshots on disk; Oxkeeper's always do",
    )
    .property("zookeeper.observer.syncEnabled"),
    file(
        "dynamicConfigFile",
        ("", "path"),
        Path,
        MEMBER,
        "File that holds the server list, its version in the suffix",
    ),
    file(
        "standaloneEnabled",
        ("true", "-"),
        StrictBool,
        MEMBER,
        "Run standalone if the list has one voter; false makes it an ensemble of one",
    ),
    file(
        "reconfigEnabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Allow dynamic reconfiguration of the membership",
    ),
    file(
        "localSessionsEnabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "New sessions are local to their server",
    ),
    file(
        "localSessionsUpgradingEnabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "A local session becomes global with its first ephemeral node",
    ),
    file("sslQuorum", ("false", "-"), StrictBool, MEMBER, "TLS between servers"),
    file(
        "portUnification",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Accept both TLS and plaintext on the quorum and election ports",
    ),
    file(
        "sslQuorumReloadCertFiles",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Reload the quorum key and trust stores when they change",
    ),
    file("quorum.auth.enableSasl", ("false", "-"), StrictBool, MEMBER, "SASL between servers"),
    file(
        "quorum.auth.learnerRequireSasl",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "This server authenticates when it connects to others",
    ),
    file(
        "quorum.auth.serverRequireSasl",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Servers that do not authenticate are refused",
    ),
    file(
        "quorum.auth.learner.saslLoginContext",
        ("QuorumLearner", "-"),
        Text,
        MEMBER,
        "JAAS section for connections this server opens",
    ),
    file(
        "quorum.auth.server.saslLoginContext",
        ("QuorumServer", "-"),
        Text,
        MEMBER,
        "JAAS section for connections this server accepts",
    ),
    file(
        "quorum.auth.kerberos.servicePrincipal",
        ("zkquorum/localhost", "-"),
        Text,
        MEMBER,
        "Principal of the other servers; _HOST stands for their host name",
    ),
    file(
        "quorum.cnxn.threads.size",
        ("20", "threads"),
        StrictInt,
        JVM_ONLY,
        "Threads for authenticated election connections",
    ),
    file(
        "multiAddress.enabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "A server may have several addresses",
    )
    .property("zookeeper.multiAddress.enabled"),
    file(
        "multiAddress.reachabilityCheckEnabled",
        ("true", "-"),
        StrictBool,
        JVM_ONLY,
        "Probe which of several addresses is reachable; Oxkeeper connects to all and uses the \
         first",
    )
    .property("zookeeper.multiAddress.reachabilityCheckEnabled"),
    file(
        "multiAddress.reachabilityCheckTimeoutMs",
        ("1000", "ms"),
        StrictInt,
        JVM_ONLY,
        "Timeout of the reachability probe",
    )
    .property("zookeeper.multiAddress.reachabilityCheckTimeoutMs"),
    file(
        "oraclePath",
        ("", "path"),
        Path,
        MEMBER,
        "With two voters: a file whose first character 1 gives this side the majority",
    ),
    file(
        "server.N",
        ("", "-"),
        Member,
        MEMBER,
        "Server N: host:quorumPort:electionPort[:role], more after |, client port after ;",
    ),
    file("group.N", ("", "-"), Text, MEMBER, "Servers of group N, separated by colons"),
    file("weight.N", ("1", "-"), StrictLong, MEMBER, "Voting weight of server N"),
    file("version", ("0", "-"), Hex, MEMBER, "Zxid of the change that made this server list"),
    prop!(
        "commitLogCount",
        ("500", "txns"),
        DecimalOrDefault,
        MEMBER,
        "Recent transactions that are always sent as a DIFF, regardless of the snapshot's size; \
         at least 500"
    ),
    prop!(
        "snapshotSizeFactor",
        ("0.33", "ratio"),
        Double,
        MEMBER,
        "Learners sync from the log on disk up to this share of a snapshot's size, and at least \
         4 MiB; negative disables it"
    ),
    prop!(
        "messageTracker.BufferSize",
        ("10", "messages"),
        Int,
        MEMBER,
        "Recent messages kept per learner, to log when it disconnects"
    ),
    prop!("messageTracker.Enabled", ("false", "-"), Bool, MEMBER, "Enable the message tracker"),
    prop!(
        "leaderServes",
        ("yes", "-"),
        Word("no"),
        MEMBER,
        "With no, a leader accepts no clients"
    ),
    bare(
        "leader.nodelay",
        ("true", "-"),
        Word("true"),
        JVM_ONLY,
        "TCP_NODELAY towards learners; any value but true turns it off",
    ),
    bare(
        "follower.nodelay",
        ("true", "-"),
        Word("true"),
        JVM_ONLY,
        "TCP_NODELAY towards the leader; any value but true turns it off",
    ),
    prop!(
        "cnxTimeout",
        ("5000", "ms"),
        StrictInt,
        MEMBER,
        "Timeout for opening an election connection"
    ),
    prop!(
        "quorumCnxnTimeoutMs",
        ("-1", "ms"),
        Int,
        MEMBER,
        "Read timeout of the election handshake; -1 means tickTime x syncLimit"
    ),
    prop!(
        "electionPortBindRetry",
        ("3", "attempts"),
        Int,
        MEMBER,
        "Attempts to bind the election port; 0 retries forever"
    ),
    prop!(
        "fastleader.minNotificationInterval",
        ("200", "ms"),
        Int,
        MEMBER,
        "Initial timeout for receiving votes in an election"
    ),
    prop!(
        "fastleader.maxNotificationInterval",
        ("60000", "ms"),
        Int,
        MEMBER,
        "Maximum timeout for receiving votes in an election"
    ),
    prop!(
        "leader.ackLoggingFrequency",
        ("1000", "acks"),
        Int,
        JVM_ONLY,
        "Measure a follower's latency at every Nth ACK; 0 turns it off"
    ),
    prop!(
        "leader.maxTimeToWaitForEpoch",
        ("2000", "ms"),
        Int,
        MEMBER,
        "How long a new leader waits for voters that have started another election; -1 for \
         initLimit, Java's default"
    ),
    prop!(
        "leader.maxConcurrentSnapSyncs",
        ("10", "syncs"),
        Int,
        MEMBER,
        "Learners that may receive a snapshot at once; observers wait"
    ),
    prop!(
        "leader.maxConcurrentDiffSyncs",
        ("100", "syncs"),
        Int,
        MEMBER,
        "Learners that may receive a diff at once; observers wait"
    ),
    prop!("forceSnapshotSync", ("false", "-"), Bool, MEMBER, "Learners receive a snapshot, unless the leader's tree is in dispute"),
    prop!(
        "leader.closeSocketAsync",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "A leader closes learner sockets in the background"
    )
    .older("leader.closeSocketAsync"),
    prop!(
        "learner.closeSocketAsync",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "A learner closes its socket in the background"
    )
    .older("learner.closeSocketAsync"),
    prop!(
        "learner.asyncSending",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "A learner sends to its leader in the background"
    )
    .older("learner.asyncSending"),
    prop!(
        "leaderConnectDelayDuringRetryMs",
        ("100", "ms"),
        Int,
        MEMBER,
        "Delay between attempts to connect to the leader"
    ),
    prop!(
        "follower.skipLearnerRequestToNextProcessor",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "Requests of a follower's observers bypass its own commit stage"
    ),
    prop!(
        "forward_learner_requests_to_commit_processor_disabled",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "A leader keeps learners' requests out of its own commit stage"
    ),
    prop!(
        "observer.reconnectDelayMs",
        ("0", "ms"),
        Long,
        MEMBER,
        "Maximum random delay before an observer reconnects"
    ),
    prop!(
        "observer.election.DelayMs",
        ("200", "ms"),
        Long,
        MEMBER,
        "Maximum random delay before an observer joins an election"
    ),
    prop!(
        "observerMaster.sizeLimit",
        ("33554432", "bytes"),
        Int,
        JVM_ONLY,
        "Committed packets a follower buffers for its observers; Oxkeeper reads them from its log"
    ),
    prop!("tcpKeepAlive", ("false", "-"), Bool, MEMBER, "SO_KEEPALIVE on election sockets"),
    prop!(
        "enableEagerACLCheck",
        ("false", "-"),
        Bool,
        MEMBER,
        "A member checks ACLs before it forwards or proposes a write"
    ),
    bare(
        "readonlymode.enabled",
        ("false", "-"),
        Bool,
        MEMBER,
        "A server without a quorum serves reads to clients that allow read-only mode",
    ),
    prop!(
        "kerberos.canonicalizeHostNames",
        ("false", "-"),
        Bool,
        MEMBER,
        "Resolves other servers' host names to their canonical form"
    ),
    prop!(
        "commitProcessor.maxReadBatchSize",
        ("-1", "reads"),
        Int,
        JVM_ONLY,
        "Reads processed before switching to commits"
    ),
    prop!(
        "commitProcessor.maxCommitBatchSize",
        ("1", "commits"),
        Int,
        JVM_ONLY,
        "Commits processed before switching to reads"
    ),
    prop!(
        "test.allowDiscontinuousProposals",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "For tests: allow gaps between committed proposals"
    ),
    prop!(
        "testingonly.initialZxid",
        ("", "zxid"),
        DecimalOrDefault,
        MEMBER,
        "For tests: the initial zxid counter of a leader"
    ),
    prop!(
        "oxkeeper.heartbeatTimeoutMs",
        ("1400", "ms"),
        DecimalOrDefault,
        MEMBER,
        "Heartbeat timeout between an Oxkeeper leader and follower; 0 leaves it to syncLimit"
    )
    .older("oxkeeper.heartbeatTimeoutMs"),
    prop!(
        "oxkeeper.stallDetection",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "A member that makes no progress or is starved gives way; with false only heartbeats, initLimit and syncLimit apply"
    ),
    prop!(
        "oxkeeper.preferredLeaders",
        ("", "ids"),
        List,
        MEMBER,
        "A leader that is not among these servers hands over to the first of them that has been \
         healthy for a minute, or for twice maxSessionTimeout. Not a Java setting"
    ),
    prop!(
        "oxkeeper.keepClients",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "Clients stay connected while a failed leader is replaced; with false they are disconnected, as in Java"
    )
    .older("oxkeeper.keepClients"),
    prop!(
        "oxkeeper.linearizableReads",
        ("false", "-"),
        List,
        MEMBER,
        "With true, or for a list of subtrees, a read sees every write that was acknowledged before it"
    )
    .older("oxkeeper.linearizableReads"),
    prop!(
        "oxkeeper.emptyServerVotes",
        ("false", "-"),
        Bool,
        MEMBER,
        "With true, an empty or restored server votes as in Java, also for a server that lags behind"
    )
    .older("oxkeeper.emptyServerVotes"),
    prop!(
        "oxkeeper.bootstrapNeedsAllVoters",
        ("false", "-"),
        Bool,
        MEMBER,
        "With true, empty servers begin an ensemble only when all of its voters are present, and not as a mere majority"
    )
    .older("oxkeeper.bootstrapNeedsAllVoters"),
    prop!(
        "db.autocreate",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "With false, an empty data directory is a valid database only with an initialize marker"
    ),
];
