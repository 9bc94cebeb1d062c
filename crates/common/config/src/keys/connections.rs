//! Settings of client connections, limits, throttling, four-letter words and admin.

use super::Style::{
    Bool, BoolTrue, Class, Host, Int, List, Long, OneOf, Size, StrictDouble, StrictInt, Text, Word,
};
use super::{KeySpec, STANDALONE, Status, bare, prop};

pub(super) static KEYS: &[KeySpec] = &[
    bare(
        "jute.maxbuffer",
        ("1048575", "bytes"),
        Int,
        STANDALONE,
        "Largest request accepted; stored records may be larger",
    ),
    prop!(
        "jute.maxbuffer.extrasize",
        ("jute.maxbuffer", "bytes"),
        Int,
        STANDALONE,
        "Added to jute.maxbuffer for transactions and forwarded requests; at least 1024"
    ),
    prop!(
        "globalOutstandingLimit",
        ("1000", "requests"),
        Int,
        STANDALONE,
        "Outstanding requests at which the server stops reading from clients (backpressure)"
    ),
    prop!(
        "maxCnxns",
        ("0", "connections"),
        Int,
        STANDALONE,
        "Maximum number of client connections; 0 for no limit"
    ),
    prop!(
        "nio.sessionlessCnxnTimeout",
        ("10000", "ms"),
        Int,
        STANDALONE,
        "Timeout for a connection to establish a session"
    ),
    prop!(
        "nio.numSelectorThreads",
        ("by cores", "threads"),
        Int,
        STANDALONE,
        "Number of I/O threads, which serve clients and quorum connections"
    ),
    prop!(
        "nio.numWorkerThreads",
        ("2 x cores", "threads"),
        Int,
        Status::JvmOnly,
        "Worker threads of the NIO factory"
    ),
    prop!(
        "nio.directBufferBytes",
        ("65536", "bytes"),
        Int,
        Status::JvmOnly,
        "Direct buffer of each NIO thread"
    ),
    prop!(
        "nio.shutdownTimeout",
        ("5000", "ms"),
        Long,
        Status::JvmOnly,
        "Shutdown timeout of the NIO threads"
    ),
    prop!("clientTcpKeepAlive", ("false", "-"), Bool, STANDALONE, "SO_KEEPALIVE on client sockets"),
    prop!(
        "serverCnxnFactory",
        ("org.apache.zookeeper.server.NIOServerCnxnFactory", "class"),
        Class,
        STANDALONE,
        "Java transport of the client listeners; with a TLS port, Netty's is the default and is required"
    ),
    prop!(
        "netty.advancedFlowControl.enabled",
        ("false", "-"),
        Bool,
        Status::JvmOnly,
        "The Netty factory reads on demand"
    ),
    prop!(
        "netty.server.outstandingHandshake.limit",
        ("-1", "handshakes"),
        Int,
        STANDALONE,
        "Maximum number of TLS handshakes in progress"
    ),
    prop!(
        "netty.server.earlyDropSecureConnectionHandshakes",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Drop TLS connections before the handshake while the server is not serving"
    ),
    prop!(
        "commitProcessor.numWorkerThreads",
        ("cores", "threads"),
        Int,
        Status::JvmOnly,
        "Threads that answer reads"
    ),
    prop!(
        "commitProcessor.shutdownTimeout",
        ("5000", "ms"),
        Long,
        Status::JvmOnly,
        "Shutdown timeout of the commit processor's threads"
    ),
    prop!(
        "maxResponseCacheSize",
        ("400", "entries"),
        Int,
        Status::JvmOnly,
        "Size of the getData response cache"
    ),
    prop!(
        "maxGetChildrenResponseCacheSize",
        ("400", "entries"),
        Int,
        Status::JvmOnly,
        "Size of the getChildren2 response cache"
    ),
    prop!(
        "request_throttle_max_requests",
        ("0", "requests"),
        Int,
        STANDALONE,
        "Outstanding requests above which new ones are queued; 0 turns it off"
    ),
    prop!(
        "request_throttle_stall_time",
        ("100", "ms"),
        Int,
        STANDALONE,
        "Longest stall before the throttler checks the limit again"
    ),
    prop!(
        "request_throttle_drop_stale",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Drop stale requests from the throttler's queue"
    ),
    prop!(
        "request_stale_connection_check",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "A request is stale once its connection is gone"
    ),
    prop!(
        "request_stale_latency_check",
        ("false", "-"),
        Bool,
        STANDALONE,
        "A request is stale once it is older than its session timeout"
    ),
    prop!(
        "request_throttler.shutdownTimeout",
        ("10000", "ms"),
        Int,
        STANDALONE,
        "Shutdown timeout of the request throttler"
    ),
    prop!(
        "throttled_op_wait_time",
        ("0", "ms"),
        Int,
        STANDALONE,
        "Requests queued for longer fail with THROTTLEDOP (-127); 0 turns it off"
    ),
    prop!(
        "oxkeeper.memoryLimit",
        ("60%", "bytes"),
        Size,
        STANDALONE,
        "Above it, writes that grow the tree are refused; 0 turns it off. A percentage refers to the memory of the container or machine"
    )
    .older("oxkeeper.memoryLimit"),
    prop!(
        "multiRead.maxOps",
        ("0", "-"),
        Int,
        STANDALONE,
        "Most operations in a multiRead; 0 turns it off. ZooKeeper 3.10 has 1000 by default"
    ),
    prop!(
        "multiRead.maxResponseBytes",
        ("0", "bytes"),
        Long,
        STANDALONE,
        "Most data and child names in the reply to a multiRead; 0 turns it off. ZooKeeper 3.10 has 67108864 by default"
    ),
    prop!(
        "largeRequestMaxBytes",
        ("104857600", "bytes"),
        Int,
        STANDALONE,
        "Total size of all outstanding large requests"
    ),
    prop!(
        "largeRequestThreshold",
        ("-1", "bytes"),
        Int,
        STANDALONE,
        "Size from which a request is large; -1 turns it off"
    ),
    prop!(
        "connection_throttle_tokens",
        ("0", "tokens"),
        Int,
        STANDALONE,
        "Size of the token bucket for new sessions; 0 turns it off"
    ),
    prop!(
        "connection_throttle_fill_time",
        ("1", "ms"),
        Int,
        STANDALONE,
        "Time between refills of the bucket"
    ),
    prop!(
        "connection_throttle_fill_count",
        ("1", "tokens"),
        Int,
        STANDALONE,
        "Tokens one refill adds"
    ),
    prop!(
        "connection_throttle_freeze_time",
        ("-1", "ms"),
        Int,
        STANDALONE,
        "Time between changes of the drop probability; -1 turns dropping off"
    ),
    prop!(
        "connection_throttle_drop_increase",
        ("0.02", "probability"),
        StrictDouble,
        STANDALONE,
        "Step by which the drop probability rises"
    ),
    prop!(
        "connection_throttle_drop_decrease",
        ("0.002", "probability"),
        StrictDouble,
        STANDALONE,
        "Step by which the drop probability falls"
    ),
    prop!(
        "connection_throttle_decrease_ratio",
        ("0", "ratio"),
        StrictDouble,
        STANDALONE,
        "Fill level of the bucket above which the drop probability falls"
    ),
    prop!(
        "connection_throttle_weight_enabled",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Weight sessions by kind when taking tokens"
    ),
    prop!(
        "connection_throttle_global_session_weight",
        ("3", "tokens"),
        Int,
        STANDALONE,
        "Cost of a new global session"
    ),
    prop!(
        "connection_throttle_local_session_weight",
        ("1", "tokens"),
        Int,
        STANDALONE,
        "Cost of a new local session"
    ),
    prop!(
        "connection_throttle_renew_session_weight",
        ("2", "tokens"),
        Int,
        STANDALONE,
        "Cost of a resumed session"
    ),
    prop!(
        "oxkeeper.changeFeed",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "With false, the admin server refuses /changes"
    )
    .older("oxkeeper.changeFeed"),
    prop!(
        "oxkeeper.recordWriters",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "The log has the address and the user of each write that this server orders"
    )
    .older("oxkeeper.recordWriters"),
    prop!(
        "oxkeeper.console",
        ("read-only", "-"),
        OneOf(&["off", "read-only", "read-write"]),
        STANDALONE,
        "What the web console and its API may do; read-write without a configuration file"
    )
    .older("oxkeeper.console"),
    prop!(
        "oxkeeper.console.hosts",
        ("none", "names"),
        List,
        STANDALONE,
        "More host names under which browsers may open the console, such as *.example.com"
    )
    .older("oxkeeper.console.hosts"),
    prop!(
        "oxkeeper.admin.superUserOnly",
        ("false", "-"),
        OneOf(&["true", "false"]),
        STANDALONE,
        "With true, only the super user is an administrator. Any other value counts as true"
    )
    .older("oxkeeper.admin.superUserOnly"),
    prop!(
        "oxkeeper.admin.openRoot",
        ("false", "-"),
        Bool,
        STANDALONE,
        "With true, whoever has all permissions on / is an administrator, as in Java. While / is open to all, that is every caller"
    )
    .older("oxkeeper.admin.openRoot"),
    prop!(
        "oxkeeper.admin.openData",
        ("false", "-"),
        Bool,
        STANDALONE,
        "With true, the admin port serves nodes without a login, as their ACLs allow. Past values still need an administrator"
    )
    .older("oxkeeper.admin.openData"),
    prop!(
        "oxkeeper.watchReplay",
        ("false", "-"),
        Bool,
        STANDALONE,
        "With true, a client that restores persistent watches first gets the events that it missed"
    )
    .older("oxkeeper.watchReplay"),
    prop!(
        "oxkeeper.clickhouse",
        ("false", "-"),
        Bool,
        STANDALONE,
        "With true, the server offers the requests that ClickHouse Keeper adds to the protocol"
    )
    .older("oxkeeper.clickhouse"),
    prop!(
        "watchManagerName",
        ("org.apache.zookeeper.server.watch.WatchManager", "class"),
        Class,
        Status::JvmOnly,
        "Java class that holds the watches"
    ),
    prop!(
        "watcherCleanThreshold",
        ("1000", "watchers"),
        Int,
        Status::JvmOnly,
        "Dead watchers after which Java's optimized manager cleans up"
    ),
    prop!(
        "watcherCleanIntervalInSeconds",
        ("600", "s"),
        Int,
        Status::JvmOnly,
        "Longest time between such clean-ups"
    ),
    prop!(
        "watcherCleanThreadsNum",
        ("2", "threads"),
        Int,
        Status::JvmOnly,
        "Threads that clean up"
    ),
    prop!(
        "maxInProcessingDeadWatchers",
        ("-1", "watchers"),
        Int,
        Status::JvmOnly,
        "Dead watchers above which adding more blocks"
    ),
    prop!(
        "bitHashCacheSize",
        ("10", "entries"),
        Int,
        Status::JvmOnly,
        "Cache per path of the optimized manager"
    ),
    prop!(
        "pathStats.enabled",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Counts requests by path and logs the top ones"
    ),
    prop!("pathStats.slotCapacity", ("60", "slots"), Int, STANDALONE, "Time slots kept"),
    prop!("pathStats.slotDuration", ("15", "s"), Int, STANDALONE, "Length of a time slot"),
    prop!(
        "pathStats.maxDepth",
        ("6", "components"),
        Int,
        STANDALONE,
        "Path components that the statistics distinguish"
    ),
    prop!(
        "pathStats.sampleRate",
        ("0.1", "ratio"),
        StrictDouble,
        STANDALONE,
        "Share of requests that is counted"
    ),
    prop!("pathStats.initialDelay", ("5", "min"), Long, STANDALONE, "Time before the first report"),
    prop!("pathStats.delay", ("5", "min"), Long, STANDALONE, "Time between reports"),
    prop!("pathStats.topPathMax", ("20", "paths"), Int, STANDALONE, "Paths a report lists"),
    prop!(
        "4lw.commands.whitelist",
        ("srvr", "-"),
        List,
        STANDALONE,
        "Four-letter words that are enabled, * for all; srvr always is"
    ),
    prop!(
        "admin.enableServer",
        ("true", "-"),
        Word("false"),
        STANDALONE,
        "The HTTP admin server runs unless this is false"
    ),
    prop!(
        "admin.serverAddress",
        ("127.0.0.1", "host"),
        Host,
        STANDALONE,
        "Address of the admin server; Java's default is every address"
    ),
    prop!("admin.serverPort", ("8080", "port"), Int, STANDALONE, "Port of the admin server"),
    prop!(
        "admin.idleTimeout",
        ("30000", "ms"),
        Int,
        STANDALONE,
        "Idle timeout of admin server connections"
    ),
    prop!(
        "admin.commandURL",
        ("/commands", "-"),
        Text,
        STANDALONE,
        "URL prefix of the admin commands"
    ),
    prop!("admin.httpVersion", ("11", "-"), Int, Status::JvmOnly, "HTTP version: 9, 10, 11 or 20"),
    prop!(
        "admin.portUnification",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Accept HTTP and HTTPS on the admin port"
    ),
    prop!(
        "admin.forceHttps",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Accept only HTTPS on the admin port"
    ),
    prop!(
        "admin.needClientAuth",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Require a client certificate for HTTPS"
    ),
    prop!(
        "admin.rateLimiterIntervalInMS",
        ("300000", "ms"),
        StrictInt,
        STANDALONE,
        "Minimum interval between two snapshot or restore commands"
    ),
    prop!(
        "admin.snapshot.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Enable the snapshot admin command"
    ),
    prop!(
        "admin.restore.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Enable the restore admin command"
    ),
    prop!(
        "IPAuthenticationProvider.usexforwardedfor",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Take the address of HTTP clients from X-Forwarded-For"
    ),
    bare(
        "java.net.preferIPv4Stack",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Use only IPv4 for 0.0.0.0 and host names",
    ),
    bare(
        "java.net.preferIPv6Addresses",
        ("false", "-"),
        OneOf(&["true", "false", "system"]),
        STANDALONE,
        "Prefer the IPv6 address of a host name that has both",
    ),
    prop!(
        "audit.enable",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Enable the audit log of client writes"
    ),
    prop!(
        "audit.impl.class",
        ("org.apache.zookeeper.audit.Slf4jAuditLogger", "class"),
        Class,
        STANDALONE,
        "Java class that writes the audit log"
    ),
];
