//! Settings of a server that is one of several.

use super::Style::{
    Bool, BoolTrue, DecimalOrDefault, Double, ExactWord, Hex, Int, Long, Member, OneOf, Path,
    StrictBool, StrictInt, StrictLong, Text,
};
use super::{JVM_INSIDE, KeySpec, MEMBER, STANDALONE, bare, file, prop};

pub(super) static KEYS: &[KeySpec] = &[
    file(
        "observerMasterPort",
        ("0", "port"),
        StrictInt,
        MEMBER,
        "Followers let observers connect here, and observers do; 0 turns it off",
    ),
    file(
        "initLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "How long joining and catching up with a leader may take; an ensemble needs it",
    ),
    file(
        "syncLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "How far a server may lag behind its leader; an ensemble needs it",
    ),
    file(
        "connectToLearnerMasterLimit",
        ("0", "ticks"),
        StrictInt,
        MEMBER,
        "How long opening the connection to a leader may take; 0 means initLimit",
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
        JVM_INSIDE,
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
        "A list with one voter runs without election; false makes it an ensemble of one",
    ),
    file(
        "reconfigEnabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Clients may change the server list",
    ),
    file(
        "localSessionsEnabled",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "New sessions stay on the server they began on",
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
        "Ports between servers take TLS and plain text",
    ),
    file(
        "sslQuorumReloadCertFiles",
        ("false", "-"),
        StrictBool,
        MEMBER,
        "Changed stores for TLS between servers are read again",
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
        JVM_INSIDE,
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
        JVM_INSIDE,
        "Tries which of several addresses answers; Oxkeeper connects to all and takes the first",
    )
    .property("zookeeper.multiAddress.reachabilityCheckEnabled"),
    file(
        "multiAddress.reachabilityCheckTimeoutMs",
        ("1000", "ms"),
        StrictInt,
        JVM_INSIDE,
        "How long such a try may take",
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
    file("group.N", ("", "-"), Text, MEMBER, "Servers of group N, colons between them"),
    file("weight.N", ("1", "-"), StrictLong, MEMBER, "Votes of server N"),
    file("version", ("0", "-"), Hex, MEMBER, "Zxid of the change that made this server list"),
    prop!(
        "commitLogCount",
        ("500", "txns"),
        DecimalOrDefault,
        MEMBER,
        "Transactions that learners get from the log whatever a snapshot takes; at least 500"
    ),
    prop!(
        "snapshotSizeFactor",
        ("0.33", "ratio"),
        Double,
        MEMBER,
        "Learners sync from the log on disk up to this share of a snapshot's size"
    ),
    prop!(
        "messageTracker.BufferSize",
        ("10", "messages"),
        Int,
        MEMBER,
        "Messages with a learner kept for its disconnect"
    ),
    prop!("messageTracker.Enabled", ("false", "-"), Bool, MEMBER, "Keeps those messages"),
    prop!(
        "leaderServes",
        ("yes", "-"),
        ExactWord("no"),
        MEMBER,
        "With no, a leader accepts no clients"
    ),
    bare(
        "leader.nodelay",
        ("true", "-"),
        ExactWord("true"),
        JVM_INSIDE,
        "TCP_NODELAY towards learners; any text but true turns it off",
    ),
    bare(
        "follower.nodelay",
        ("true", "-"),
        ExactWord("true"),
        JVM_INSIDE,
        "TCP_NODELAY towards the leader; any text but true turns it off",
    ),
    prop!(
        "cnxTimeout",
        ("5000", "ms"),
        StrictInt,
        MEMBER,
        "How long opening an election connection may take"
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
        "Attempts to bind the election port; 0 never gives up"
    ),
    prop!(
        "fastleader.minNotificationInterval",
        ("200", "ms"),
        Int,
        MEMBER,
        "First wait for votes in an election"
    ),
    prop!(
        "fastleader.maxNotificationInterval",
        ("60000", "ms"),
        Int,
        MEMBER,
        "Longest wait for votes in an election"
    ),
    prop!(
        "leader.ackLoggingFrequency",
        ("1000", "acks"),
        Int,
        JVM_INSIDE,
        "Every how many acks a follower's delay is measured; 0 turns it off"
    ),
    prop!(
        "leader.maxTimeToWaitForEpoch",
        ("2000", "ms"),
        Int,
        MEMBER,
        "How long a new leader waits for voters that look for another one; -1 for initLimit, Java's default"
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
    prop!("forceSnapshotSync", ("false", "-"), Bool, MEMBER, "Learners always receive a snapshot"),
    prop!(
        "leader.closeSocketAsync",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "A leader closes learner sockets in the background"
    )
    .older("leader.closeSocketAsync"),
    prop!(
        "learner.closeSocketAsync",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "A learner closes its socket in the background"
    )
    .older("learner.closeSocketAsync"),
    prop!(
        "learner.asyncSending",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "A learner sends to its leader in the background"
    )
    .older("learner.asyncSending"),
    prop!(
        "leaderConnectDelayDuringRetryMs",
        ("100", "ms"),
        Int,
        MEMBER,
        "Pause between attempts to reach the leader"
    ),
    prop!(
        "follower.skipLearnerRequestToNextProcessor",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "Requests of a follower's observers bypass its own commit stage"
    ),
    prop!(
        "forward_learner_requests_to_commit_processor_disabled",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "A leader keeps learners' requests out of its own commit stage"
    ),
    prop!(
        "observer.reconnectDelayMs",
        ("0", "ms"),
        Long,
        MEMBER,
        "Longest pause before an observer looks for a leader again; a random part of it is taken"
    ),
    prop!(
        "observer.election.DelayMs",
        ("200", "ms"),
        Long,
        MEMBER,
        "The same, before it joins an election"
    ),
    prop!(
        "observerMaster.sizeLimit",
        ("33554432", "bytes"),
        Int,
        JVM_INSIDE,
        "Committed packets a follower keeps for its observers; here they get them from its log"
    ),
    prop!("tcpKeepAlive", ("false", "-"), Bool, MEMBER, "SO_KEEPALIVE on election sockets"),
    prop!(
        "enableEagerACLCheck",
        ("false", "-"),
        Bool,
        MEMBER,
        "A learner refuses writes that its own tree forbids before it forwards them"
    ),
    bare(
        "readonlymode.enabled",
        ("false", "-"),
        Bool,
        MEMBER,
        "A server cut off from its quorum answers reads of clients that allow it",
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
        JVM_INSIDE,
        "Reads taken before commits get their turn"
    ),
    prop!(
        "commitProcessor.maxCommitBatchSize",
        ("1", "commits"),
        Int,
        JVM_INSIDE,
        "Commits taken before reads get their turn"
    ),
    prop!(
        "test.allowDiscontinuousProposals",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "For tests: gaps between committed proposals are let through"
    ),
    prop!(
        "testingonly.initialZxid",
        ("", "zxid"),
        DecimalOrDefault,
        MEMBER,
        "For tests: a leader starts its counter behind this number"
    ),
    prop!(
        "oxkeeper.heartbeatTimeoutMs",
        ("1400", "ms"),
        DecimalOrDefault,
        MEMBER,
        "Silence after which an Oxkeeper leader or follower counts as failed; 0 leaves it to syncLimit"
    )
    .older("oxkeeper.heartbeatTimeoutMs"),
    prop!(
        "oxkeeper.emptyServerVotes",
        ("false", "-"),
        Bool,
        MEMBER,
        "With true, an empty or restored server votes as in Java, also for a server that lags behind"
    )
    .older("oxkeeper.emptyServerVotes"),
    prop!(
        "db.autocreate",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "With false, an empty disk counts as data only with an initialize marker"
    ),
];
