//! The intended differences that the differential test does not meet, by who is affected.

/// A name, and what differs.
type Entry = (&'static str, &'static str);

/// The headings of the page, with their entries.
pub(super) const SECTIONS: &[(&str, &[Entry])] = &[
    ("Applications", APPLICATIONS),
    ("Operators of any server", SERVERS),
    ("Operators of an ensemble", ENSEMBLES),
    ("Users of the admin server", ADMIN_SERVER),
    ("Monitoring and logs", MONITORING),
    ("Users of TLS", TLS),
    ("Users of authentication", AUTHENTICATION),
    ("Users of the scripts and the shell", TOOLS),
];

const APPLICATIONS: &[Entry] = &[
    (
        "Clients stay connected through an election",
        "Java closes all client connections first. Oxkeeper \
         [pauses](ensembles.md#clients-during-a-failover) them; `oxkeeper.keepClients=false` \
         restores Java's behaviour.",
    ),
    (
        "Memory is limited",
        "Above `oxkeeper.memoryLimit`, writes that grow the tree and new watches fail with \
         `SystemError`. Java exits with an `OutOfMemoryError`. Connections that hold too many \
         watches or unread replies are closed. See [Memory limit](load.md#memory-limit).",
    ),
    (
        "A client that does not read its events is disconnected",
        "That happens when unread watch events hold [half of the free memory](limits.md#connections). \
         Java queues them until it runs out of memory.",
    ),
    (
        "Backpressure depends on the connection",
        "Above `globalOutstandingLimit`, only connections with 16 or more outstanding requests \
         are paused. Reads and small writes can overtake the large writes of other connections. \
         The order within a session is unchanged. See [Limits](limits.md#connections).",
    ),
    (
        "A version can be a guard",
        "A write also passes if its expected version is a [guard](subtrees.md#guards), a negative \
         checksum of the node's stat. Java answers BADVERSION.",
    ),
    (
        "A quorum confirms each sync",
        "A Java leader answers by itself, even if it has been deposed (ZOOKEEPER-1675). With an \
         Oxkeeper leader, a sync can take one more round trip.",
    ),
    (
        "A follower can be ahead of its leader",
        "With three voters it answers a write one round trip sooner than in Java, by \
         [early commit](ensembles.md#early-commit). Without `sync`, a client of the leader may not \
         see that write yet, as a client of another follower may not in Java. Like any server \
         that is behind, the leader can then turn away a client that moves to it, which tries again.",
    ),
    (
        "Read-only mode without local sessions",
        "A Java server without a leader creates no sessions unless `localSessionsEnabled` is \
         true, and rejects clients that return with a session that it knows. Oxkeeper serves \
         reads to every client that allows read-only mode. Apache's \
         `ReadOnlyModeTest.testGlobalSessionInRO` is excluded for this.",
    ),
    (
        "The zxid of a leader that has not written anything",
        "Java's leader reports the start of its epoch while its followers report the previous \
         transaction, so a client that moves from the leader to a follower is rejected. All \
         Oxkeeper servers report the last transaction.",
    ),
    (
        "Sequence numbers after 2147483647",
        "They wrap to -2147483648, as Apache's manual says. A Java server stays at 2147483647 and \
         reports a digest mismatch, also in a mixed ensemble.",
    ),
    (
        "A transaction that is too large for the log",
        "A write whose record no server could read back fails with MARSHALLINGERROR \
         (ZOOKEEPER-3496). The end of a session with too many ephemerals is logged without their \
         paths (ZOOKEEPER-4306).",
    ),
    (
        "A connection's identities are limited",
        "There may be 256 with a total of `jute.maxbuffer`, and then addauth fails, because a \
         follower forwards them with every request. Java has no limit.",
    ),
    (
        "The reply to a multi read is limited",
        "Above 256 times `jute.maxbuffer`, or 1 GiB, it is a marshalling error. Java 3.9 is limited \
         only by its heap. `multiRead.maxOps` and `multiRead.maxResponseBytes` act as in 3.10, but \
         only if they are set, and not on ClickHouse's dialect.",
    ),
    (
        "A setWatches request may exceed jute.maxbuffer",
        "Java closes the connection, so a client that sends all its watches in one request never \
         reconnects.",
    ),
    (
        "A handshake has a deadline",
        "`nio.sessionlessCnxnTimeout` counts from the accept. In Java every byte extends it.",
    ),
    (
        "Children can be read in pages",
        "Operation 71 is `getChildrenPaginated` of LinkedIn's fork. Apache's server answers it \
         with UNIMPLEMENTED and closes the connection.",
    ),
    (
        "Reserved paths",
        "`/zookeeper/load`, `/zookeeper/limits` and `/zookeeper/access` belong to [load reports, \
         tenant limits](load.md) and [users and roles](access.md). ACLs alone give no right to \
         change them. In Java they are ordinary paths.",
    ),
];

const SERVERS: &[Entry] = &[
    (
        "Java classes cannot be loaded",
        "A custom metrics provider, audit logger, TLS context supplier, `authProvider` or JAAS \
         module prevents startup. Apache's `ClientSSLTest.testSecureStandaloneServerAuthFail` \
         and the metrics provider tests of `QuorumPeerMainTest` are excluded for this.",
    ),
    (
        "JVM settings have no effect",
        "That includes `-Xmx` and the keys marked JVM in [Configuration](configuration.md). \
         SIGQUIT prints no thread dump.",
    ),
    (
        "Configuration files that Java rejects or misreads",
        "Oxkeeper accepts byte order marks, spaces around numbers, and UTF-8. Clean such files \
         before you go back to Java. For a non-ASCII data directory, the log gives the line to \
         write.",
    ),
    (
        "A full disk does not stop the server",
        "Java exits. Oxkeeper blocks writes until there is space, and then continues. In an \
         ensemble, after `syncLimit` ticks a follower or observer with a full disk is \
         disconnected, and a leader with a full disk steps down.",
    ),
    (
        "Snapshots are paced",
        "Java starts one whenever `snapCount` or `snapSizeLimitInKb` is reached and none is \
         running. In Oxkeeper a snapshot that took time t [delays the next](storage.md#snapshots) \
         by 9t, but by no more than ten times `snapCount` transactions. Under load there are \
         therefore fewer snapshots and longer logs. Apache's `LoadFromLogTest.testLoad` and \
         `testLoadFailure` are excluded for this.",
    ),
    (
        "Autopurge also runs when space is short",
        "Java waits for the interval. Oxkeeper [purges at once](storage.md#when-space-is-short), \
         and may take snapshots more often. The interval also accepts units, as in `30m`.",
    ),
    (
        "Recovery is stricter",
        "A standalone server refuses to start if the end of its log is lost, a log is missing, or \
         valid records follow a damaged one. Java can start with what is left. Copies such as \
         `log.1.bak`, which Java reads, are ignored. See \
         [Recovery](storage.md#recovery-at-startup).",
    ),
    (
        "The data directory is locked",
        "A second Oxkeeper server on it does not start. Java takes no lock, and ignores the \
         [additional files](storage.md#files) whose names begin with `oxkeeper.`.",
    ),
    (
        "The transaction log names the writer",
        "A transaction has its client's [address and user](../guide/incidents.md#who-changed-it) behind \
         the part that Java reads. `oxkeeper.recordWriters=false` leaves them out.",
    ),
    (
        "Digests do not depend on the locale",
        "Oxkeeper computes them from UTF-8, and Java before 18 from its locale's encoding. This \
         affects [paths outside ASCII](migrate.md#names-outside-ascii).",
    ),
];

const ENSEMBLES: &[Entry] = &[
    (
        "A silent Oxkeeper leader is replaced after 1.4 seconds",
        "A server that is [out of contact](ensembles.md#heartbeats) closes each client after a third of its \
         session timeout. Java waits for `syncLimit` in both cases. `oxkeeper.heartbeatTimeoutMs=0` restores that.",
    ),
    (
        "A sick server gives way",
        "A leader that [makes no progress](ensembles.md#sick-servers) is replaced within seconds. \
         Java judges only by `initLimit` and `syncLimit`, as \
         `oxkeeper.stallDetection=false` does.",
    ),
    (
        "A stopping server answers first",
        "It [answers the requests that it has taken](hosts.md#stop) before it closes a connection. \
         Java closes at once, and may still apply those writes.",
    ),
    (
        "A stopping leader hands over",
        "On SIGTERM it [transfers the leadership](../guide/ensembles.md#move-the-leader) if the other \
         servers support that. Java's exit causes an election.",
    ),
    (
        "A damaged member repairs itself",
        "Java refuses to start, or misses the damage and votes with what is left. An Oxkeeper \
         member starts, abstains and [takes the leader's \
         history](../guide/troubleshooting.md#damaged-data-in-an-ensemble). So does one whose digest a \
         quorum contradicts, where Java only reports the mismatch. Apache's \
         `ZkDatabaseCorruptionTest.testCorruption` is excluded for this.",
    ),
    (
        "An empty server does not vote for a lagging one",
        "Once it has met a server with data, it abstains unless all voters are present. \
         `oxkeeper.emptyServerVotes=true` restores Java's behaviour.",
    ),
    (
        "A follower can serve before its own snapshot is written",
        "After a start from logs alone with `snapshot.trust.empty=true`, it writes the missing \
         snapshot in the background. Java writes it before it serves. Apache's \
         `EmptiedSnapshotRecoveryTest.testRestoreWithTrustedEmptySnapFilesWhenFollowing` is \
         excluded for this.",
    ),
    (
        "A server stays out of another ensemble",
        "It [keeps its files](repair.md). Java replaces them, or lets them replace the others' data.",
    ),
    (
        "A server that reaches no quorum does not stand for election",
        "In a partial partition, Java can elect such a server repeatedly.",
    ),
    (
        "A new leader without followers gives up after two seconds",
        "Java waits for `initLimit`, and no client can write meanwhile. \
         `leader.maxTimeToWaitForEpoch=-1` restores that.",
    ),
    (
        "A follower retries a new leader's closed port",
        "It keeps trying for three seconds, because the leader's machine may be busy. Java gives \
         up after half a second, and the leader then waits for it until `initLimit`.",
    ),
    (
        "A slow follower is disconnected",
        "Besides `syncLimit`, a backlog of 256 MiB ends its connection to the leader. Java's \
         queue is limited only by the heap.",
    ),
    (
        "Two servers with the same myid",
        "The one that is connected and alive keeps its place at the leader. The other is rejected \
         and named in the log. With Java, an operator must intervene.",
    ),
    (
        "With an oracle, the other voter is consulted first",
        "A server leads alone only after it has [tried to reach the other \
         one](ensembles.md#two-servers-and-an-oracle). Java can lead at once, and lose that \
         server's newer writes.",
    ),
    (
        "A new client port that is in use",
        "If a reconfiguration moves the client port and the new one cannot be bound, Oxkeeper \
         keeps the old one. Java closes it anyway and becomes unreachable. Apache's \
         `ReconfigTest.testPortChangeToBlockedPortFollower` and \
         `testPortChangeToBlockedPortLeader` are excluded for this.",
    ),
    (
        "A reconfiguration of a TLS port needs a restart",
        "Opening, closing or moving it takes effect when that server restarts. ZooKeeper 3.9 has no \
         TLS address in a server line, and 3.10 applies the change at once.",
    ),
    (
        "A reconfiguration keeps the rest of zoo.cfg",
        "Other lines and comments stay. Java drops the comments when it rewrites the file.",
    ),
    (
        "Addresses of members",
        "A server waits until its own name resolves, and keeps a peer's last address while DNS \
         fails. A wildcard in a received server list never replaces a known host. Of several \
         addresses of a member, it connects to all and uses the first that answers, without \
         Java's reachability probe. See [Addresses](hosts.md#addresses).",
    ),
    (
        "Observers fall back to the leader",
        "They do so if no [observer master](ensembles.md#observers) is reachable. Java's keep \
         waiting for a follower.",
    ),
    (
        "Observers ignore syncEnabled=false",
        "They always log what they receive, and so have less to fetch after a restart.",
    ),
];

const ADMIN_SERVER: &[Entry] = &[
    (
        "The admin server listens on 127.0.0.1",
        "Java listens on all addresses, where anyone can read settings and paths. Probes from \
         other hosts need `admin.serverAddress=0.0.0.0`.",
    ),
    (
        "The ACL of / makes nobody an administrator",
        "Java accepts `snapshot` and `restore`, and in 3.10 `shed_connections`, from anyone with all \
         permissions on `/`, which by default is anyone who sends any credentials. Oxkeeper needs \
         an [administrator](security.md#administrators): the super user, a user with a role, or \
         whoever can read the server's token. `oxkeeper.admin.openRoot=true` lets the ACL of `/` \
         count again. A refusal has the additional field `hint`.",
    ),
    (
        "The admin port serves znodes",
        "The [console, its API](api.md) and the [change feed](history.md) need a login that the \
         server can verify, and then show what the caller's ACLs allow. Past values need an \
         administrator. `oxkeeper.console=off` and `oxkeeper.changeFeed=false` disable them.",
    ),
    (
        "Required authentication covers the admin port",
        "Probes, metrics and Java's read-only commands [stay \
         public](security.md#required-authentication). In Java these settings apply to the client \
         port only.",
    ),
    (
        "Callers are limited",
        "Connections, commands and memory are [shared by \
         address](limits.md#admin-port), and a request that does not fit gets \
         429. Changes that a page of another site requests through a [browser](admin-port.md#browsers) \
         are refused.",
    ),
    (
        "A busy admin or metrics port does not stop the server",
        "A standalone Java server exits with code 4 or 1. Oxkeeper logs the problem and serves \
         clients.",
    ),
    (
        "The admin server hides passwords",
        "Java shows those in the configuration and in `-D` properties. Oxkeeper hides them in \
         comments and inside other values too. Of the JVM's own properties, Oxkeeper lists only \
         those that apply to it.",
    ),
    (
        "An admin command with the wrong HTTP method",
        "Java answers 500 with a NullPointerException. Oxkeeper answers 405 and names the right \
         method.",
    ),
    (
        "The admin command restore is durable",
        "Java changes only the tree in memory, so a restart brings the old one back. Oxkeeper \
         writes the restored tree to disk first, gives it the next zxid, and disconnects clients \
         so that none relies on replaced data.",
    ),
    (
        "The admin command restore is refused in an ensemble",
        "Java replaces the tree of one member only. That member then diverges, and a new leader \
         spreads either tree.",
    ),
    (
        "initial_configuration in an ensemble",
        "Java answers null. Oxkeeper returns the file to an administrator.",
    ),
    (
        "Session ids also come in hex",
        "Beside each of Java's decimal fields is one whose name ends in `_hex`.",
    ),
];

const MONITORING: &[Entry] = &[
    (
        "There is no JMX",
        "Nor are there `jvm_*` metrics. Oxkeeper serves [the port of the JMX \
         exporter](metrics.md#dashboards-built-on-jmx) with ZooKeeper's beans. Apache's \
         `ReconfigTest.testJMXBeanAfterRemoveAddOne` and `testJMXBeanAfterRoleChange` are \
         excluded for this.",
    ),
    (
        "Log lines can be dropped",
        "Java waits for a blocked log output, and clients wait with it. Oxkeeper queues 8 MiB of \
         lines, and then [drops them and marks the gap](logs.md#blocked-output). For audit records, \
         writes wait. `kill -9` loses what is queued.",
    ),
    (
        "Log messages and their configuration",
        "Many messages are worded differently, so check alerts that match them. Of `logback.xml` \
         and `log4j.properties`, only [files, levels and rotation by size](logs.md) \
         apply.",
    ),
    (
        "Four-letter words",
        "The version has the suffix `-oxkeeper-` and the release. The `java.*` values of `envi` \
         are `<NA>`, and the trace mask of `stmk` has no effect.",
    ),
    (
        "Metrics without a counterpart",
        "All of Java's keys exist. Those for components that Oxkeeper lacks stay at zero: the \
         session queues and thread pool of the commit processor, the response and dead-watcher \
         caches, Netty's buffers and JVM pauses. The `om_*` timings of observer masters are not \
         measured either. \
         [Metrics](metrics.md) lists the additional metrics.",
    ),
    (
        "Timing metrics of batched stages",
        "Preparing, logging and applying are timed per batch, and each request is charged its \
         share. `startup_snap_load_time` and `startup_txns_load_time` both show the whole load. A \
         follower counts all commits in `server_write_committed_time_ms`, including those of its \
         own clients. A leader always reports `ack_latency` for each follower.",
    ),
    (
        "Reads per namespace",
        "A read that waits behind a write of its connection is counted in `read_per_namespace` \
         without its data size.",
    ),
    (
        "Ephemerals in an ensemble's audit log",
        "Their deletion is logged when it is on this server's disk; Java logs it when it is \
         applied.",
    ),
    (
        "Control characters in the audit log",
        "Java drops them. Oxkeeper writes them as escapes such as `\\t`, so that two different \
         names never look alike.",
    ),
];

const TLS: &[Entry] = &[
    (
        "No CBC cipher suites",
        "Oxkeeper offers those of the JDK's default suites that have ECDHE and AES-GCM or \
         ChaCha20, and those of TLS 1.3. It has none with CBC, DHE or RSA key exchange. A peer \
         that offers only those cannot connect.",
    ),
    ("Versions and key stores", "Only TLS 1.2 and 1.3 are supported. BCFKS key stores are not."),
    (
        "`ssl.protocol` limits the TLS version",
        "Java 3.9.6 ignores it on the client port and in its client. Oxkeeper honours it unless \
         `ssl.enabledProtocols` is set, as Java 3.9.5 does.",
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
        "HTTPS ports reload their stores",
        "The admin port and the metrics port use renewed files without a restart.",
    ),
    (
        "Host names of connecting servers",
        "In FIPS mode, the default, Java 3.9.6 accepts a quorum or election connection only if \
         the certificate names the caller's IP address, which rules out servers whose addresses \
         change. Oxkeeper also accepts the name of a host of the server list that resolves to \
         that address, unless `ssl.quorum.allowReverseDnsLookup=false` is set. With \
         `fips-mode=false` it resolves the certificate's names and needs no reverse DNS entry.",
    ),
    (
        "Mistyped security settings",
        "Java reads `yes` as false and ignores unknown keys. Where that would cost protection, \
         Oxkeeper [does not start](security.md#settings-that-prevent-startup).",
    ),
    (
        "A renewal that peers would refuse",
        "Java reloads any certificate. Oxkeeper [keeps the old one](tls.md#renew-a-certificate).",
    ),
    (
        "Mistyped hostname verification",
        "Java turns hostname verification off for any value but `true`, also for `yes`. Where it \
         is on by default, Oxkeeper turns it off only for `false`.",
    ),
    (
        "A client's certificate is compared with its own address",
        "With `ssl.clientHostnameVerification`, Java compares it with `localhost`, and in FIPS mode \
         refuses it.",
    ),
    ("No reverse DNS on the client port", "`ssl.allowReverseDnsLookup` has no effect."),
    (
        "Revocation lists come from the trust store",
        "With `ssl.crl=true`, Java downloads them from the addresses in the certificates. \
         Oxkeeper reads them from the PEM trust store, after the certificates, and does not start \
         if there are none. `ssl.ocsp=true` is refused.",
    ),
    (
        "Revocation lists that only Java accepts",
        "A list must be signed by a CA of the chain whose key usage, if it has one, allows that. \
         Delta, partial and indirect lists are refused. If a CA has several current lists, an \
         entry in any of them revokes; Java may read only one.",
    ),
    (
        "Name constraints of a trusted root",
        "Oxkeeper enforces them; Java ignores them. As in OpenSSL, a common name counts as a host \
         name there only if it has a dot.",
    ),
    (
        "Certificate chains that only Java accepts",
        "Oxkeeper refuses a malformed or repeated extension that restricts a certificate, which \
         Java skips unless it is critical; a certificate with neither a subject nor extensions; \
         and a self-issued intermediate of version 1. Name constraints also apply to a wildcard \
         in the common name and to a wildcard that covers an excluded host, and an excluded \
         network with bits outside its mask is still excluded. Distinguished names are compared \
         without Unicode normalization.",
    ),
    (
        "Certificate chains that only Oxkeeper accepts",
        "In these cases Oxkeeper follows RFC 5280, and Java's verdict depends on its version or \
         on the length of the chain: a DNS name constraint that is empty or begins with a dot, \
         which stands for all hosts or for all below the domain; an IPv4 address under IPv6 \
         constraints and the reverse; and a revocation list signed by an intermediate that has no \
         key usage extension.",
    ),
];

const AUTHENTICATION: &[Entry] = &[
    (
        "Wrong passwords are slowed",
        "Java answers every login at once. Oxkeeper [delays](security.md#wrong-passwords) those \
         of an address that has sent several wrong ones.",
    ),
    (
        "Unsupported security settings prevent startup",
        "Those that need a JVM, such as `-Djava.security.manager`, are [refused by \
         name](security.md#settings-that-prevent-startup).",
    ),
    (
        "JAAS users are reloaded",
        "Java reads the users of the `Server` section once. Oxkeeper follows the file.",
    ),
    (
        "DIGEST-MD5 in FIPS mode",
        "Java's clients and servers refuse it unless `zookeeper.fips-mode=false` is set. \
         Oxkeeper's refuse it only if that is set to true, and a server that offers it then does \
         not start. Apache's `SaslAuthFailFipsModeTest` is not run for this.",
    ),
    (
        "The SASL identity is the authenticated user",
        "For a name with a realm, such as `bob@EXAMPLE.COM`, Java may adopt the authorization id \
         that the client claims. Oxkeeper uses the name whose password was verified.",
    ),
    (
        "Kerberos",
        "The KDC must be listed in `krb5.conf`; there is no DNS lookup. DES and 3DES are \
         rejected. A server authenticates clients with its keytab alone, and has no tickets to \
         renew for that. See [Kerberos](security.md#kerberos).",
    ),
];

const TOOLS: &[Entry] = &[
    (
        "zkServer.sh verifies what it reports",
        "`start` waits until the server has loaded its data and bound its ports. `stop` signals \
         only this server's process, waits for it, and can print FAILED TO STOP with exit code 1. \
         Apache's script waits one second and trusts the pid file. `start` and `status` also \
         probe the other members' ports, unless `-Doxkeeper.diagnose=false` is set.",
    ),
    (
        "The shell",
        "Ctrl-C at the prompt discards the line and keeps the session with its ephemeral nodes; \
         Apache's shell exits. A script ends once it has had no connection for the session \
         timeout, and at least 20 s. [The shell's page](shell.md#differences-from-apaches-shell) \
         lists the differences in input and error handling.",
    ),
    (
        "The file tools",
        "They exit with 1 if output cannot be written, print one sentence instead of a stack \
         trace, and write dates in English. A `closeSession` with a damaged path list is shown \
         without the list.",
    ),
];
