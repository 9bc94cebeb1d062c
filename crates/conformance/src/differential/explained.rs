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
        name: "createSession from a client",
        reason: "Only the server should issue it, during a handshake. Java accepts the \
                 opcode from a connected client, tracks the session twice and sends a \
                 second handshake. Oxkeeper treats it as an unknown operation.",
        applies: |step| has_op(step, OpCode::CreateSession),
    },
    Explained {
        name: "A handshake with a wrong session password",
        reason: "Java closes the session's connection before it checks the password, so \
                 anyone who knows a session id can disconnect it. Oxkeeper checks the \
                 password first. The reply is the same.",
        // The differential test cuts the connection itself before such a handshake.
        applies: |_| false,
    },
    Explained {
        name: "A reconnect takes a zxid",
        reason: "The leader of an ensemble logs that a session has reconnected, as a failed \
                 request that changes nothing. Servers need that to \
                 [keep their clients](ensembles.md#clients-during-a-failover) safely; \
                 `oxkeeper.keepClients=false` turns it off.",
        // The differential test skips that zxid.
        applies: |_| false,
    },
    Explained {
        name: "Events for a changed server list",
        reason: "Java writes a new list to `/zookeeper/config` when it adopts it and \
                 again when it applies the transaction, so a persistent watch fires \
                 twice. Oxkeeper writes it once.",
        // The differential test leaves out the second event.
        applies: |_| false,
    },
    Explained {
        name: "Order of children and identities",
        reason: "Children, the paths from getEphemerals, the identities in whoAmI and \
                 in an expanded `auth` ACL, and the events for a closed session's \
                 ephemerals come in another order than Java's. Java's order is that of a \
                 hash set and is not specified. Sort them if the order matters; the \
                 differential test does.",
        // The comparison sorts these lists.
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
        name: "createTTL with the flags of a plain znode and a negative TTL",
        reason: "Java logs the transaction and then cannot apply it, so it stops, and \
                 stops again at every start. With a TTL that is not negative, both \
                 answer BADARGUMENTS.",
    },
    Avoided {
        name: "createContainer with the flags of an ephemeral znode",
        reason: "Java creates a container, but treats it as ephemeral and refuses \
                 children until the transaction is applied. Oxkeeper treats it as a \
                 container immediately.",
    },
    Avoided {
        name: "Quota znodes with invalid data",
        reason: "Java parses `zookeeper_limits` and `zookeeper_stats` while it applies \
                 a transaction under the quota, and stops if they are not numeric.",
    },
    Avoided {
        name: "setACL among pipelined requests",
        reason: "Java checks the following requests against the old or the new ACL, \
                 depending on whether the setACL has been applied.",
    },
    Avoided {
        name: "Hard quotas among pipelined requests",
        reason: "Java checks a hard quota against the applied tree, and ignores the \
                 requests in its pipeline.",
    },
    Avoided {
        name: "auth and sasl among pipelined requests",
        reason: "Java answers them as soon as it reads them, ahead of the requests in \
                 its pipeline.",
    },
    Avoided {
        name: "Frames above jute.maxbuffer among pipelined requests",
        reason: "The connection is closed immediately, and it is a race how many \
                 earlier replies still arrive.",
    },
    Avoided {
        name: "Malformed writes in an ensemble",
        reason: "A Java leader does not order them, and the client gets no reply. \
                 Oxkeeper answers MARSHALLINGERROR.",
    },
    Avoided { name: "xid -1", reason: "The reply cannot be distinguished from a watch event." },
];

/// What operators may notice. The differential test looks at clients only.
pub const FOR_OPERATORS: &[(&str, &str)] = &[
    (
        "The admin server listens on 127.0.0.1",
        "Java listens on all addresses, where anyone can read settings and paths. \
         Probes from other hosts need `admin.serverAddress=0.0.0.0`.",
    ),
    (
        "An open root makes no stranger an administrator",
        "Java accepts `snapshot` and `restore` from anyone who sends any credentials while `/` is \
         open, also where clients must authenticate. Oxkeeper needs an \
         [administrator](security.md#administrators), which on the server's own machine takes no \
         credentials. A refusal has the additional field `hint`.",
    ),
    (
        "Wrong passwords are slowed",
        "Java answers every login at once. Oxkeeper [delays](security.md#wrong-passwords) those of \
         an address that has sent several wrong ones.",
    ),
    (
        "A busy admin or metrics port does not stop the server",
        "A standalone Java server exits with code 4 or 1. Oxkeeper logs the problem and \
         serves clients.",
    ),
    (
        "The admin server hides passwords",
        "Java shows those in the configuration and in `-D` properties. Oxkeeper hides them \
         in comments and inside other values too. Of the JVM's own \
         properties, Oxkeeper lists only those that apply to it.",
    ),
    (
        "An admin command with the wrong HTTP method",
        "Java answers 500 with a NullPointerException. Oxkeeper answers 405 and names \
         the right method.",
    ),
    (
        "The admin command restore is durable",
        "Java changes only the tree in memory, so a restart brings the old one back. \
         Oxkeeper writes the restored tree to disk first, gives it the next zxid, and \
         disconnects clients so that none relies on replaced data.",
    ),
    (
        "The admin command restore is refused in an ensemble",
        "Java replaces the tree of one member only. That member then diverges, and a \
         new leader spreads either tree.",
    ),
    (
        "initial_configuration in an ensemble",
        "Java answers null. Oxkeeper returns the file, as for a standalone server.",
    ),
    (
        "Metrics without a counterpart",
        "All of Java's keys exist. Those for components that Oxkeeper lacks stay at \
         zero: the session queues and thread pool of the commit processor, the response \
         and dead-watcher caches, Netty's buffers, JVM pauses and observer masters.",
    ),
    (
        "Timing metrics of batched stages",
        "Preparing, logging and applying are timed per batch, and each request is \
         charged its share. `startup_snap_load_time` and `startup_txns_load_time` both \
         show the whole load. A follower counts all commits in \
         `server_write_committed_time_ms`, including those of its own clients. A leader \
         always reports `ack_latency` for each follower.",
    ),
    (
        "Ephemerals in an ensemble's audit log",
        "Their deletion is logged when it is on this server's disk; Java logs it when \
         it is applied.",
    ),
    (
        "Control characters in the audit log",
        "Java drops them. Oxkeeper writes them as escapes such as `\\t`, so that two \
         different names never look alike.",
    ),
    (
        "Ctrl-C at the shell's prompt",
        "Apache's shell exits. Oxkeeper's discards the line and keeps the session with its \
         ephemeral nodes; Ctrl-D exits both.",
    ),
    (
        "Sequence numbers after 2147483647",
        "They wrap to -2147483648, as Apache's manual says. A Java server stays at \
         2147483647 and reports a digest mismatch, also in a mixed ensemble.",
    ),
    (
        "Children can be read in pages",
        "Operation 71 is `getChildrenPaginated` of LinkedIn's fork. Apache's server answers it with \
         UNIMPLEMENTED and closes the connection.",
    ),
    (
        "A connection's identities are limited",
        "There may be 256 with a total of `jute.maxbuffer`, and then addauth fails, because a \
         follower forwards them with every request. Java has no limit.",
    ),
    (
        "The reply to a multi read is limited",
        "Above 256 times `jute.maxbuffer`, or 1 GiB, it is a marshalling error. Java is \
         limited only by its heap.",
    ),
    (
        "Configuration files that Java rejects or misreads",
        "Oxkeeper accepts byte order marks, spaces around numbers, and UTF-8. Clean \
         such files before you go back to Java. For a non-ASCII data directory, the log \
         gives the line to write.",
    ),
    (
        "zkServer.sh verifies what it reports",
        "`start` waits until the server has loaded its data and bound its ports. `stop` \
         signals only this server's process, waits for it, and can print FAILED TO STOP \
         with exit code 1. Apache's script waits one second and trusts the pid file.",
    ),
    (
        "A full disk does not stop the server",
        "Java exits. Oxkeeper blocks writes until there is space, and then continues. \
         In an ensemble, after `syncLimit` ticks a follower or observer with a full disk \
         is disconnected, and a leader with a full disk steps down.",
    ),
    (
        "A server does not run out of memory",
        "Above `oxkeeper.memoryLimit`, writes that grow the tree and new watches fail with \
         `SystemError`. Java exits with an `OutOfMemoryError`.",
    ),
    (
        "A setWatches request may exceed jute.maxbuffer",
        "Java closes the connection, so a client that sends all its watches in one request \
         never reconnects.",
    ),
    (
        "A handshake has a deadline",
        "`nio.sessionlessCnxnTimeout` counts from the accept. In Java every byte extends it.",
    ),
    (
        "A damaged member repairs itself",
        "Java refuses to start, or misses the damage and votes with what is left. An \
         Oxkeeper member abstains and takes the leader's history. A standalone server \
         also refuses a log whose end is lost, and ignores copies such as `log.1.bak`.",
    ),
    (
        "An empty server does not vote for a lagging one",
        "Once it has met a server with data, it abstains unless all voters are present. \
         `oxkeeper.emptyServerVotes=true` restores Java's behaviour.",
    ),
    (
        "A silent Oxkeeper peer counts as failed after 1.4 seconds",
        "Java waits for `syncLimit`. `oxkeeper.heartbeatTimeoutMs=0` restores that.",
    ),
    (
        "Clients stay connected through an election",
        "Java closes all client connections first. Oxkeeper \
         [pauses](ensembles.md#clients-during-a-failover) them; `oxkeeper.keepClients=false` \
         restores Java's behaviour.",
    ),
    (
        "A new leader without followers gives up after two seconds",
        "Java waits for `initLimit`, and no client can write meanwhile. \
         `leader.maxTimeToWaitForEpoch=-1` restores that.",
    ),
    (
        "A follower retries a new leader's closed port",
        "It keeps trying for three seconds, because the leader's machine may be busy. \
         Java gives up after half a second, and the leader then waits for it until \
         `initLimit`.",
    ),
    (
        "Two servers with the same myid",
        "The one that is connected and alive keeps its place at the leader. The other \
         is rejected and named in the log. With Java, an operator must intervene.",
    ),
    (
        "A new client port that is in use",
        "If a reconfiguration moves the client port and the new one cannot be bound, \
         Oxkeeper keeps the old one. Java closes it anyway and becomes unreachable.",
    ),
    (
        "Read-only mode without local sessions",
        "A Java server without a leader creates no sessions unless \
         `localSessionsEnabled` is true, and rejects clients that return with a session \
         that it knows. Oxkeeper serves reads to every client that allows read-only \
         mode.",
    ),
    (
        "The zxid of a leader that has not written anything",
        "Java's leader reports the start of its epoch while its followers report the \
         previous transaction, so a client that moves from the leader to a follower is \
         rejected. All Oxkeeper servers report the last transaction.",
    ),
    (
        "Observers ignore syncEnabled=false",
        "They always log what they receive, and so have less to fetch after a restart.",
    ),
    (
        "An unusable key store prevents startup",
        "Java opens `secureClientPort` anyway and rejects every client.",
    ),
    (
        "TLS needs fewer settings",
        "Java does not start with `secureClientPort` unless `serverCnxnFactory` names Netty's \
         class, and reads PEM only by file extension or type. Oxkeeper implies the class, and \
         recognizes PEM by its content.",
    ),
    (
        "The log names the writer",
        "A transaction has its client's [address and user](incidents.md#who-changed-it) behind the \
         part that Java reads. `oxkeeper.recordWriters=false` leaves them out.",
    ),
    (
        "JAAS users are reloaded",
        "Java reads the users of the `Server` section once. Oxkeeper follows the file.",
    ),
    (
        "Revocation lists come from the trust store",
        "With `ssl.crl=true`, Java downloads them from the addresses in the \
         certificates. Oxkeeper reads them from the PEM trust store, after the \
         certificates, and does not start if there are none. `ssl.ocsp=true` is \
         refused.",
    ),
    (
        "Name constraints of a trusted root",
        "Oxkeeper enforces them; Java ignores them. As in OpenSSL, a common name counts as \
         a host name there only if it has a dot.",
    ),
    (
        "Certificate chains that only Java accepts",
        "Oxkeeper refuses a malformed or repeated extension that restricts a certificate, \
         which Java skips unless it is critical; a certificate with neither a subject nor \
         extensions; and a self-issued intermediate of version 1. Name constraints also \
         apply to a wildcard in the common name and to a wildcard that covers an excluded \
         host, and an excluded network with bits outside its mask is still excluded. \
         Distinguished names are compared without Unicode normalization.",
    ),
    (
        "Revocation lists that only Java accepts",
        "A list must be signed by a CA of the chain whose key usage, if it has one, allows \
         that. Delta, partial and indirect lists are refused. If a CA has several current \
         lists, an entry in any of them revokes; Java may read only one.",
    ),
    (
        "Certificate chains that only Oxkeeper accepts",
        "In these cases Oxkeeper follows RFC 5280, and Java's verdict depends on its \
         version or on the length of the chain: a DNS name constraint that is empty or \
         begins with a dot, which stands for all hosts or for all below the domain; an IPv4 \
         address under IPv6 constraints and the reverse; and a revocation list signed by an \
         intermediate that has no key usage extension.",
    ),
    (
        "Host names of connecting servers",
        "In FIPS mode, the default, Java 3.9.6 accepts a quorum or election connection only \
         if the certificate names the caller's IP address, which rules out servers whose \
         addresses change. Oxkeeper also accepts the name of a host of the server list that \
         resolves to that address, unless `ssl.quorum.allowReverseDnsLookup=false` is set. With \
         `fips-mode=false` it resolves the certificate's names and needs no reverse DNS entry.",
    ),
    (
        "Mistyped hostname verification",
        "Java turns hostname verification off for any value but `true`, also for `yes`. \
         Where it is on by default, Oxkeeper turns it off only for `false`.",
    ),
    (
        "Cipher suites",
        "Oxkeeper offers those of the JDK's default suites that have ECDHE and AES-GCM or \
         ChaCha20, and those of TLS 1.3. It has none with CBC, DHE or RSA key exchange.",
    ),
    (
        "`ssl.protocol` limits the TLS version",
        "Java 3.9.6 ignores it on the client port and in its client. Oxkeeper honours it \
         unless `ssl.enabledProtocols` is set, as Java 3.9.5 does.",
    ),
    (
        "HTTPS ports reload their stores",
        "The admin port and the metrics port use renewed files without a restart.",
    ),
    (
        "DIGEST-MD5 in FIPS mode",
        "Java's clients and servers refuse it unless `zookeeper.fips-mode=false` is set. \
         Oxkeeper's refuse it only if that is set to true, and a server that offers it \
         then does not start.",
    ),
    (
        "The SASL identity is the authenticated user",
        "For a name with a realm, such as `bob@EXAMPLE.COM`, Java may adopt the \
         authorization id that the client claims. Oxkeeper uses the name whose password \
         was verified.",
    ),
];

/// All lists as the document `docs/differences.md`.
pub fn markdown() -> String {
    let entry = |name: &str, reason: &str| format!("\n**{name}.** {reason}\n");
    let mut out = String::from(
        "# Differences from Java\n\nThis page lists every intended difference from \
         Apache ZooKeeper 3.9.6. Any other difference is a bug. `cargo xtask docs` \
         generates the page.\n\n## Client protocol\n\nThe [differential \
         test](testing.md#differential-test) allows these.\n",
    );
    out.extend(EXPLAINED.iter().map(|one| entry(one.name, one.reason)));
    out.push_str(
        "\n## Not compared\n\nThe differential test does not send these requests, \
         because Java's reply is nondeterministic or Java does not survive them.\n",
    );
    out.extend(AVOIDED.iter().map(|one| entry(one.name, one.reason)));
    out.push_str("\n## For operators\n\nThese are outside the scope of the differential test.\n");
    out.extend(FOR_OPERATORS.iter().map(|(name, reason)| entry(name, reason)));
    out
}

/// The explanation of a step whose outcomes differ.
pub fn explain(step: &Step) -> Option<&'static Explained> {
    EXPLAINED.iter().find(|explained| (explained.applies)(step))
}

fn has_op(step: &Step, op: OpCode) -> bool {
    matches!(step, Step::Ask(_, request) if request.op == op.code())
}
