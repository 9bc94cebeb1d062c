//! The intended differences from Java, each with its reason. Everything else is a bug.

use proto::OpCode;

use super::step::Step;

/// A difference that is meant.
#[derive(Debug)]
pub struct Explained {
    /// A short name for reports.
    pub name: &'static str,
    /// What differs and why, for the documentation.
    pub reason: &'static str,
    /// Whether a step whose outcomes differ is this case. What would change one tree and not the
    /// other is never sent by the generator; a script compares it instead.
    applies: fn(&Step) -> bool,
}

/// All of them.
pub const EXPLAINED: &[Explained] = &[
    Explained {
        name: "deleteContainer from a client",
        reason: "deleteContainer is made by the server's own sweeper. Java also accepts it from any \
                 client, without a look at session or ACL, and deletes any empty node that is not \
                 ephemeral. Oxkeeper answers like any unknown operation: UNIMPLEMENTED, and the \
                 connection is closed.",
        applies: |step| has_op(step, OpCode::DeleteContainer),
    },
    Explained {
        name: "createSession from a client",
        reason: "createSession is made by the server from a handshake. Java accepts the number from \
                 a connected client, tracks the session a second time and answers with a second \
                 handshake. Oxkeeper answers like any unknown operation.",
        applies: |step| has_op(step, OpCode::CreateSession),
    },
    Explained {
        name: "a handshake for a session with a wrong password",
        reason: "Java closes the session's connection before it looks at the password, so that \
                 whoever knows a session id can cut its connection. Oxkeeper looks at the password \
                 first. The answer to the handshake is the same.",
        // The differential test cuts the connection itself before such a handshake.
        applies: |_| false,
    },
    Explained {
        name: "a changed server list, told twice",
        reason: "Java writes a new server list into /zookeeper/config when it takes it over, and again \
                 when it applies the transaction. Who has a persistent watch there hears of both; \
                 Oxkeeper writes it once.",
        // The differential test leaves out the second event.
        applies: |_| false,
    },
];

/// Something that the generator leaves out, because the Java server does not answer it in one way.
#[derive(Debug)]
pub struct Avoided {
    /// A short name for reports.
    pub name: &'static str,
    /// Why it is left out, for the documentation.
    pub reason: &'static str,
}

/// All of them.
pub const AVOIDED: &[Avoided] = &[
    Avoided {
        name: "createTTL with the flags of a plain node and a negative TTL",
        reason: "Java accepts and logs the transaction, then cannot apply it: the server stops, and \
                 stops again at every start. With a TTL that is not negative both answer \
                 BADARGUMENTS.",
    },
    Avoided {
        name: "createContainer with the flags of an ephemeral node",
        reason: "Java makes a container, but until that is applied it takes the node for an \
                 ephemeral and refuses children. Oxkeeper takes it for a container at once.",
    },
    Avoided {
        name: "quota nodes whose data is not a quota",
        reason: "Java parses zookeeper_limits and zookeeper_stats while it applies a transaction \
                 below the quota; text that is no number stops the server.",
    },
    Avoided {
        name: "setACL among pipelined requests",
        reason: "Java tests the requests behind it against the new ACL or against the old one, \
                 depending on whether the setACL was applied already.",
    },
    Avoided {
        name: "hard quotas among pipelined requests",
        reason: "Java tests a hard quota against the tree as it is applied, without the requests \
                 still in its pipeline.",
    },
    Avoided {
        name: "auth and sasl among pipelined requests",
        reason: "Java answers them when they are read, before what is still in its pipeline.",
    },
    Avoided {
        name: "frames above jute.maxbuffer among pipelined requests",
        reason: "The connection is closed at once; how many answers to earlier requests still get \
                 through is a race.",
    },
    Avoided {
        name: "writes that cannot be read, in an ensemble",
        reason: "A Java leader gives them no place in the order, and nobody is answered. Oxkeeper \
                 answers MARSHALLINGERROR.",
    },
    Avoided { name: "xid -1", reason: "The reply cannot be told from a notification." },
];

/// What operators may notice. The differential test looks at clients only.
pub const FOR_OPERATORS: &[(&str, &str)] = &[
    (
        "the admin server listens on 127.0.0.1",
        "Java listens on every address, and whoever reaches it can read settings and paths. \
                 admin.serverAddress=0.0.0.0 does the same here; probes from other machines need it.",
    ),
    (
        "a taken admin or metrics port does not stop the server",
        "A standalone Java server ends with exit code 4 or 1. Here the log says so, and \
                 clients are served.",
    ),
    (
        "a server whose new client port is taken keeps the old one",
        "Where a reconfiguration moves the port for clients and the new one cannot be opened, a \
                 Java server closes the old one all the same and is out of reach.",
    ),
    (
        "the admin server hides passwords",
        "Java shows those in the configuration and in -D properties to everybody. Of the \
                 JVM's own properties only those that mean something here are listed.",
    ),
    (
        "an admin command with the wrong method",
        "Java answers with status 500 and the trace of a NullPointerException, Oxkeeper with \
                 405 and the method it wants.",
    ),
    (
        "the admin command restore is kept",
        "Java changes the tree in memory only: after a restart the old one is back. Here the \
                 restored tree is on the disk first and takes the next zxid, and clients are \
                 disconnected, so that nobody goes on with what is not there any more.",
    ),
    (
        "the admin command restore is refused in an ensemble",
        "Java replaces the tree of the one member that is asked. The next transactions then mean \
                 something else there than on the others, and a new leader spreads one of both trees.",
    ),
    (
        "initial_configuration in an ensemble",
        "Java answers null, Oxkeeper with the file as for a single server.",
    ),
    (
        "metrics without a counterpart",
        "All keys of Java are there. Those of parts that Oxkeeper does not have stay at \
                 zero: the queues of sessions and the pool of Java's commit stage, its caches of \
                 replies and of dead watchers, Netty's buffers, the pauses of a JVM, observer \
                 masters.",
    ),
    (
        "timing metrics of stages that work on batches",
        "Preparing, logging and applying are timed once for a batch, and each request counts \
         with its share. startup_snap_load_time and startup_txns_load_time both show the whole \
         load. A follower counts all commits in server_write_committed_time_ms, also those of its \
         own clients. A leader always reports ack_latency for each follower.",
    ),
    (
        "sequence numbers after 2147483647",
        "They go on from -2147483648, as Apache's manual says. A Java server stays at 2147483647 \
         and reports a digest mismatch, also as a member of a mixed ensemble.",
    ),
    (
        "configuration files that Java refuses or misreads",
        "Byte order marks, blanks around numbers and UTF-8 are accepted. Clean such files before \
         going back to Java; for a data directory outside ASCII the log gives the line to write.",
    ),
    (
        "the identities of a connection are limited",
        "Together they may take jute.maxbuffer, then addauth fails: a follower sends them to its \
                 leader with every request. Java has no limit.",
    ),
    (
        "the reply to a multi read is limited",
        "Above 256 times jute.maxbuffer, or 1 GiB, it is a marshalling error. Java's server builds it \
                 as long as its heap lasts.",
    ),
    (
        "zkServer.sh checks what it reports",
        "start waits until the server has loaded its data and bound its ports; stop signals only \
         this server's process, waits for it, and may print FAILED TO STOP with exit code 1. \
         Apache's script waits one second and trusts the pid file.",
    ),
    (
        "a full disk does not end the server",
        "It confirms no write until there is space and then goes on; Java's server ends. A \
                 follower leaves its leader meanwhile, a leader stays one as long as its followers \
                 have space.",
    ),
    (
        "a damaged member repairs itself",
        "Java refuses to start, or does not notice and votes with what is left. Here the member \
         abstains and takes the leader's history. A single server also refuses a log whose end is \
         gone, and ignores copies such as log.1.bak.",
    ),
    (
        "an empty server does not vote for one that lags behind",
        "Once it has met a server with data, it abstains unless all voters are present. \
         oxkeeper.emptyServerVotes=true lets it vote as in Java.",
    ),
    (
        "a silent Oxkeeper peer counts as failed after 1.4 seconds",
        "Java waits for syncLimit. oxkeeper.heartbeatTimeoutMs=0 does the same here.",
    ),
    (
        "a new leader whom nobody follows gives up after two seconds",
        "Java waits for initLimit, and nobody can write meanwhile. \
                 leader.maxTimeToWaitForEpoch=-1 does the same here.",
    ),
    (
        "a key store that cannot be used stops the start",
        "Java opens secureClientPort all the same and turns every client away.",
    ),
    (
        "revocation lists are in the trust store",
        "With ssl.crl=true Java fetches them from the addresses in the certificates. Oxkeeper asks \
                 nobody: the lists stand in the PEM file behind the authorities, and without any it \
                 does not start. ssl.ocsp=true is refused.",
    ),
    ("name constraints of a trusted root", "Oxkeeper enforces them; Java does not look at them."),
    (
        "DIGEST-MD5 in FIPS mode",
        "Java's clients, and its servers when they log in at each other, refuse it unless \
                 zookeeper.fips-mode=false is set. Ours refuse it where that is set to true, and a server \
                 at which clients or servers could log in with it does not start.",
    ),
    (
        "a SASL user is who logged in",
        "Java may take a name with a realm (bob@EXAMPLE.COM) as whom the client says it acts. Oxkeeper \
                 takes the name whose password was known.",
    ),
    (
        "read-only mode without local sessions",
        "A Java server without a leader gives nobody a session unless localSessionsEnabled is true, \
                 and sends away clients that come back with a session it knows. Here clients that \
                 allow it can read in any case.",
    ),
    (
        "the zxid of a leader that has written nothing yet",
        "Java's leader names the beginning of its epoch, and its followers the last transaction \
                 before: a client that goes from one to the other is turned away. Here all of them \
                 name the last transaction.",
    ),
    (
        "observers leave the disk alone with syncEnabled=false",
        "Not here: they keep what they are sent, and need less of it after a restart.",
    ),
    (
        "ephemerals in the audit log of an ensemble",
        "Their deletion is written down when it is on this server's disk, in Java when it is \
                 applied.",
    ),
];

/// All lists as the document `docs/differences.md`.
pub fn markdown() -> String {
    let mut out = String::from(
        "# Differences from the Java server that are meant\n\n\
         The differential test (`cargo xtask differential`) sends the same random requests to Apache ZooKeeper 3.9.5 \
         and to Oxkeeper and compares every answer. Any difference that is not in this list is a \
         bug. This file is generated by `cargo xtask docs`.\n\n## Explained\n",
    );
    for Explained { name, reason, .. } in EXPLAINED {
        out.push_str(&format!("\n**{name}.** {reason}\n"));
    }
    out.push_str(
        "\n## Left out\n\nThe generator does not send what the Java server answers by chance or \
         does not survive.\n",
    );
    for Avoided { name, reason } in AVOIDED {
        out.push_str(&format!("\n**{name}.** {reason}\n"));
    }
    out.push_str("\n## For operators\n\nThe differential test does not look at these.\n");
    for (name, reason) in FOR_OPERATORS {
        out.push_str(&format!("\n**{name}.** {reason}\n"));
    }
    out
}

/// The explanation of a step whose outcomes differ.
pub fn explain(step: &Step) -> Option<&'static Explained> {
    EXPLAINED.iter().find(|explained| (explained.applies)(step))
}

fn has_op(step: &Step, op: OpCode) -> bool {
    matches!(step, Step::Ask(_, request) if request.op == op.code())
}
