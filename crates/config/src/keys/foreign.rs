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
    bare("zookeeper.sasl.clientconfig", ("Client", "-"), Text, CLIENT, "Its JAAS section"),
    bare(
        "zookeeper.sasl.client.username",
        ("zookeeper", "-"),
        Text,
        CLIENT,
        "First part of the server principal it expects",
    ),
    bare(
        "zookeeper.sasl.client.canonicalize.hostname",
        ("true", "-"),
        BoolTrue,
        CLIENT,
        "It makes the server's host name canonical",
    ),
    bare(
        "zookeeper.sasl.client.allowReverseDnsLookup",
        ("false", "-"),
        Bool,
        CLIENT,
        "It may look the name up in reverse for that (3.10)",
    ),
    bare("zookeeper.server.principal", ("", "-"), Text, CLIENT, "The whole server principal"),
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
        "It does not set its watches again after a reconnect",
    ),
    bare("zookeeper.clientCnxnSocket", ("NIO", "class"), Class, CLIENT, "Its Java transport"),
    bare("zookeeper.client.secure", ("false", "-"), Bool, CLIENT, "It connects with TLS"),
    bare(
        "zookeeper.request.timeout",
        ("0", "ms"),
        StrictLong,
        CLIENT,
        "How long a call may wait; 0 for no end",
    ),
    bare(
        "zookeeper.shuffleDnsResponse",
        ("false", "-"),
        Bool,
        CLIENT,
        "It shuffles the addresses of one name (3.10)",
    ),
    bare(
        "zookeeper.hostProvider.dnsSrvRefreshIntervalSeconds",
        ("60", "s"),
        Int,
        CLIENT,
        "Time between look-ups of SRV records (3.10)",
    ),
    prop!(
        "console.threshold",
        ("INFO", "level"),
        OneOf(&["ALL", "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF"]),
        STANDALONE,
        "Least level of the lines on the console"
    ),
    prop!("log.dir", (".", "path"), Path, Status::Standalone, "Folder of the log file"),
    prop!(
        "log.file",
        ("zookeeper.log", "file"),
        Path,
        Status::Standalone,
        "Name of the log file; without it the log goes to the console only"
    ),
    prop!("log.threshold", ("INFO", "level"), Text, STANDALONE, "Least level in the log file"),
    prop!(
        "log.maxfilesize",
        ("256MB", "-"),
        Text,
        STANDALONE,
        "Size at which the log file is put aside and a new one begun"
    ),
    prop!("log.maxbackupindex", ("20", "files"), Int, STANDALONE, "Full log files that are kept"),
    prop!(
        "log.format",
        ("text", "-"),
        OneOf(&["text", "json"]),
        STANDALONE,
        "How log lines look; json is an object a line. Not a setting of Java's"
    ),
    bare(
        "logback.configurationFile",
        ("logback.xml beside zoo.cfg", "path"),
        Path,
        STANDALONE,
        "Gives log file, levels and rotation where the settings above are not set",
    ),
    bare(
        "log4j.configuration",
        ("log4j.properties beside zoo.cfg", "path"),
        Path,
        STANDALONE,
        "The same for log4j 1, without a logback.xml",
    ),
    prop!(
        "root.logger",
        ("ZOO_LOG4J_PROP", "-"),
        Text,
        STANDALONE,
        "Level and appenders for a log4j.properties that refers to it"
    ),
    prop!("tracelog.dir", ("log.dir", "path"), Path, JVM, "Folder of Java's trace file"),
    prop!("tracelog.file", ("zookeeper_trace.log", "file"), Path, JVM, "Name of Java's trace file"),
    prop!(
        "auditlog.file",
        ("", "file"),
        Path,
        STANDALONE,
        "Name of the audit file; without it audit lines are in the log"
    ),
    prop!(
        "auditlog.threshold",
        ("INFO", "level"),
        Text,
        STANDALONE,
        "Least level in the audit file; ERROR leaves failures only"
    ),
    bare("audit.logger", ("INFO, RFAAUDIT", "-"), Text, JVM, "Java's audit appender"),
    prop!("jmx.log4j.disable", ("false", "-"), Bool, JVM, "JMX leaves log4j out"),
    prop!("jmx.log4j.mbean", ("log4j:hierarchy=default", "-"), Text, JVM, "Name of log4j in JMX"),
    prop!(
        "controllerPort",
        ("", "port"),
        StrictInt,
        JVM,
        "Port for commands to the server that fails on command; no other one reads it"
    ),
    bare(
        "zookeeper.clientPortAddress",
        ("", "port"),
        Text,
        JVM,
        "Client address for Java's test controller",
    ),
    prop!("configuration", ("", "path"), Path, JVM, "Name Java's embedded builder uses"),
    bare("zookeeper.version", ("", "-"), Text, CLIENT, "Name of the version in a listing"),
];
