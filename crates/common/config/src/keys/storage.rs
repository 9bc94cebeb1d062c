//! Settings of the transaction log, the snapshots and the tree.

use super::Style::{Bool, BoolTrue, DecimalOrDefault, ExactWord, Int, Long, OneOf, Size};
use super::{KeySpec, STANDALONE, Status, bare, prop};

pub(super) static KEYS: &[KeySpec] = &[
    prop!(
        "snapCount",
        ("100000", "txns"),
        Int,
        STANDALONE,
        "A snapshot is taken after a random number of transactions between half of this and this"
    ),
    prop!(
        "snapSizeLimitInKb",
        ("4194304", "KiB"),
        Long,
        STANDALONE,
        "Like snapCount, in logged bytes; 0 and below turn it off"
    ),
    prop!(
        "txnLogSizeLimitInKb",
        ("-1", "KiB"),
        Long,
        STANDALONE,
        "Size at which the transaction log is rolled; 0 and below turn it off"
    ),
    prop!(
        "oxkeeper.diskLimit",
        ("0", "bytes"),
        Size,
        STANDALONE,
        "Above it, the oldest snapshots and logs are purged, down to three snapshots; 0 turns it off. A percentage refers to the volume"
    )
    .older("oxkeeper.diskLimit"),
    prop!(
        "preAllocSize",
        ("65536", "KiB"),
        DecimalOrDefault,
        STANDALONE,
        "Preallocation step of a transaction log file"
    ),
    prop!(
        "fsync.warningthresholdms",
        ("1000", "ms"),
        Long,
        STANDALONE,
        "An fsync of the log that takes longer is logged and counted"
    )
    .older("fsync.warningthresholdms"),
    prop!(
        "request.warningthresholdms",
        ("1000", "ms"),
        Long,
        STANDALONE,
        "A request that takes longer is logged; -1 for never. If set, also the threshold of top --slow. Not a Java setting"
    ),
    prop!(
        "forceSync",
        ("yes", "-"),
        ExactWord("no"),
        STANDALONE,
        "With no, writes are acknowledged without fsync"
    ),
    prop!(
        "flushDelay",
        ("0", "ms"),
        Long,
        STANDALONE,
        "How long a transaction may wait for a group commit"
    ),
    prop!(
        "maxWriteQueuePollTime",
        ("flushDelay/3", "ms"),
        Long,
        STANDALONE,
        "How long the log waits for one more transaction while flushDelay is set"
    ),
    prop!(
        "maxBatchSize",
        ("1000", "txns"),
        Int,
        STANDALONE,
        "Maximum transactions in one group commit"
    ),
    prop!(
        "datadir.autocreate",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Missing data directories are created"
    ),
    prop!(
        "snapshot.trust.empty",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Logs without any snapshot are accepted, for data of 3.4"
    ),
    prop!(
        "snapshot.compression.method",
        ("", "-"),
        OneOf(&["gz", "snappy", ""]),
        STANDALONE,
        "How new snapshots are compressed"
    ),
    prop!(
        "serializeLastProcessedZxid.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Snapshots end with the last zxid they contain"
    ),
    prop!(
        "digest.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Record a digest of the tree in logs and snapshots"
    ),
    prop!(
        "closeSessionTxn.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "A closeSession transaction lists the ephemeral nodes that it deletes"
    ),
    prop!("skipACL", ("no", "-"), ExactWord("yes"), STANDALONE, "With yes, ACLs are not checked"),
    prop!("enforceQuota", ("false", "-"), Bool, STANDALONE, "Writes over a hard quota are refused"),
    prop!("extendedTypesEnabled", ("false", "-"), Bool, STANDALONE, "Enable TTL nodes"),
    prop!(
        "emulate353TTLNodes",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Read TTL nodes in the format of 3.5.3"
    ),
    bare(
        "znode.container.checkIntervalMs",
        ("60000", "ms"),
        Int,
        STANDALONE,
        "Interval between sweeps for empty containers and expired TTL nodes",
    ),
    bare(
        "znode.container.maxPerMinute",
        ("10000", "nodes/min"),
        Int,
        STANDALONE,
        "Nodes such sweeps may delete in a minute",
    ),
    bare(
        "znode.container.maxNeverUsedIntervalMs",
        ("0", "ms"),
        Long,
        STANDALONE,
        "Age from which a container that never had a child is deleted; 0 means never",
    ),
    prop!(
        "intBufferStartingSizeBytes",
        ("1024", "bytes"),
        Int,
        Status::JvmOnly,
        "Initial size of a serialization buffer"
    ),
];
