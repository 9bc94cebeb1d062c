//! Settings of clients, of Java's logging file and of JMX, which users set beside the
//! server's.

use super::Style::{Bool, BoolTrue, Class, Int, OneOf, Path, StrictInt, StrictLong, Text};
use super::{KeySpec, STANDALONE, Status, bare, prop};

const CLIENT: Status = Status::ClientOnly;
const JVM: Status = Status::JvmOnly;

pub(super) static KEYS: &[KeySpec] = &[
    bare(
        "zookeeper.sasl.client",
        ("true", "-"),
        BoolTrue,
        CLIENT,
        "A client with a JAAS section tries SASL",
    ),
    bare("zookeeper.sasl.clientconfig", ("Client", "-"), Text, CLIENT, "JAAS section of a client"),
    bare(
        "zookeeper.sasl.client.username",
        ("zookeeper", "-"),
        Text,
        CLIENT,
        "Service name in the server principal that a client expects",
    ),
    bare(
        "zookeeper.sasl.client.canonicalize.hostname",
        ("true", "-"),
        BoolTrue,
        CLIENT,
        "A client canonicalizes the server's host name",
    ),
    bare(
        "zookeeper.sasl.client.allowReverseDnsLookup",
        ("false", "-"),
        Bool,
        CLIENT,
        "A client may use reverse DNS to canonicalize it (3.10)",
    ),
    bare(
        "zookeeper.server.principal",
        ("", "-"),
        Text,
        CLIENT,
        "Full server principal that a client expects",
    ),
    bare(
        "zookeeper.server.realm",
        ("the client's realm", "-"),
        Text,
        CLIENT,
        "Realm of the server principal",
    ),
    bare(
        "zookeeper.disableAutoWatchReset",
        ("false", "-"),
        Bool,
        CLIENT,
        "A client does not restore its watches after a reconnect",
    ),
    bare(
        "zookeeper.clientCnxnSocket",
        ("NIO", "class"),
        Class,
        CLIENT,
        "Java transport of a client",
    ),
    bare("zookeeper.client.secure", ("false", "-"), Bool, CLIENT, "A client connects with TLS"),
    bare(
        "zookeeper.request.timeout",
        ("0", "ms"),
        StrictLong,
        CLIENT,
        "Request timeout of a client; 0 for none",
    ),
    bare(
        "zookeeper.shuffleDnsResponse",
        ("false", "-"),
        Bool,
        CLIENT,
        "A client shuffles the addresses of a host name (3.10)",
    ),
    bare(
        "zookeeper.hostProvider.dnsSrvRefreshIntervalSeconds",
        ("60", "s"),
        Int,
        CLIENT,
        "Interval between SRV record lookups (3.10)",
    ),
    prop!(
        "console.threshold",
        ("INFO", "level"),
        OneOf(&["ALL", "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF"]),
        STANDALONE,
        "Minimum log level on the console"
    ),
    prop!("log.dir", (".", "path"), Path, Status::Standalone, "Directory of the log file"),
    prop!(
        "log.file",
        ("zookeeper.log", "file"),
        Path,
        Status::Standalone,
        "Name of the log file; without it the log goes to the console only"
    ),
    prop!(
        "log.threshold",
        ("INFO", "level"),
        Text,
        STANDALONE,
        "Minimum log level in the log file"
    ),
    prop!(
        "log.maxfilesize",
        ("256MB", "-"),
        Text,
        STANDALONE,
        "Size at which the log file is rotated"
    ),
    prop!(
        "log.maxbackupindex",
        ("20", "files"),
        Int,
        STANDALONE,
        "Number of rotated log files to keep"
    ),
    prop!(
        "log.format",
        ("text", "-"),
        OneOf(&["text", "json"]),
        STANDALONE,
        "Log format; json writes one object per line. Not a Java setting"
    ),
    bare(
        "logback.configurationFile",
        ("logback.xml beside zoo.cfg", "path"),
        Path,
        STANDALONE,
        "Supplies the log file, levels and rotation where the settings above are not set",
    ),
    bare(
        "log4j.configuration",
        ("log4j.properties beside zoo.cfg", "path"),
        Path,
        STANDALONE,
        "The same for log4j 1, if there is no logback.xml",
    ),
    prop!(
        "root.logger",
        ("ZOO_LOG4J_PROP", "-"),
        Text,
        STANDALONE,
        "Level and appenders for a log4j.properties that refers to it"
    ),
    prop!("tracelog.dir", ("log.dir", "path"), Path, JVM, "Directory of Java's trace file"),
    prop!("tracelog.file", ("zookeeper_trace.log", "file"), Path, JVM, "Name of Java's trace file"),
    prop!(
        "auditlog.file",
        ("", "file"),
        Path,
        STANDALONE,
        "Name of the audit file; without it audit lines go to the main log"
    ),
    prop!(
        "auditlog.threshold",
        ("INFO", "level"),
        Text,
        STANDALONE,
        "Minimum level in the audit file; ERROR logs only failures"
    ),
    bare("audit.logger", ("INFO, RFAAUDIT", "-"), Text, JVM, "Java's audit appender"),
    prop!("jmx.log4j.disable", ("false", "-"), Bool, JVM, "Do not register log4j with JMX"),
    prop!("jmx.log4j.mbean", ("log4j:hierarchy=default", "-"), Text, JVM, "Name of log4j in JMX"),
    prop!(
        "controllerPort",
        ("", "port"),
        StrictInt,
        JVM,
        "Command port of the fault-injection controller; other servers ignore it"
    ),
    bare(
        "zookeeper.clientPortAddress",
        ("", "port"),
        Text,
        JVM,
        "Client address for Java's test controller",
    ),
    prop!("configuration", ("", "path"), Path, JVM, "Configuration file of Java's embedded server"),
    bare(
        "zookeeper.version",
        ("", "-"),
        Text,
        CLIENT,
        "ZooKeeper version, as shown in the environment listing",
    ),
];
