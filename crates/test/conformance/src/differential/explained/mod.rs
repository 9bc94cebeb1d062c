//! The intended differences from Java, each with its reason. Everything else is a bug.

mod audiences;

use proto::OpCode;

use super::render::CLOSED;
use super::step::{SessionChoice, Step};

/// What Java and the other server answered.
type Lines = [Vec<String>; 2];

/// A difference that is meant.
#[derive(Debug)]
pub struct Explained {
    /// A short name for reports.
    pub name: &'static str,
    /// What differs and why, for the documentation.
    pub reason: &'static str,
    /// Whether a step whose outcomes differ is this case. What would change one tree and not the
    /// other is never sent by the generator; a script compares it instead.
    applies: fn(&Step, &Lines) -> bool,
}

/// All of them.
pub const EXPLAINED: &[Explained] = &[
    Explained {
        name: "createSession from a client",
        reason: "Only the server should issue it, during a handshake. Java accepts the \
                 opcode from a connected client, tracks the session twice and sends a \
                 second handshake. Oxkeeper treats it as an unknown operation.",
        applies: |step, _| has_op(step, OpCode::CreateSession),
    },
    Explained {
        name: "A handshake with a wrong session password",
        reason: "Java closes the session's connection before it checks the password, so \
                 anyone who knows a session id can disconnect it. Oxkeeper checks the \
                 password first. The reply is the same.",
        // The differential test cuts the connection itself before such a handshake.
        applies: |_, _| false,
    },
    Explained {
        name: "A watch on a null path",
        reason: "Client libraries refuse such a path. Oxkeeper keeps the watch under the name \
                 `null`, so `checkWatches` and `removeWatches` find it by that name, too. It \
                 refuses a null path in `setWatches2`, which Java accepts.",
        // The differential test sends neither.
        applies: |_, _| false,
    },
    Explained {
        name: "A reconnect takes a zxid",
        reason: "The leader of an ensemble logs that a session has reconnected, as a failed \
                 request that changes nothing. Servers need that to \
                 [keep their clients](ensembles.md#clients-during-a-failover) safely; \
                 `oxkeeper.keepClients=false` turns it off.",
        // The differential test skips that zxid.
        applies: |_, _| false,
    },
    Explained {
        name: "Reads on a connection that its session has left",
        reason: "After a session has reconnected to another server, a Java follower or observer \
                 answers reads on the old connection, and closes it at the first write. Oxkeeper \
                 closes it at any request, as a Java leader does.",
        applies: |step, lines| {
            matches!(step, Step::Connect(_, it) if it.who == SessionChoice::Own)
                && lacks_only_last_reply(lines)
        },
    },
    Explained {
        name: "Events for a changed server list",
        reason: "Java writes a new list to `/zookeeper/config` when it adopts it and \
                 again when it applies the transaction, so a persistent watch fires \
                 twice. Oxkeeper writes it once.",
        // The differential test leaves out the second event.
        applies: |_, _| false,
    },
    Explained {
        name: "Order of children and identities",
        reason: "Children, the paths from getEphemerals, the identities in whoAmI and \
                 in an expanded `auth` ACL, and the events for a closed session's \
                 ephemerals come in another order than Java's. Java's order is that of a \
                 hash set and is not specified. Sort them if the order matters; the \
                 differential test does.",
        // The comparison sorts these lists.
        applies: |_, _| false,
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
        name: "A reconnect before the server has closed the dropped connection",
        reason: "Java may then forget which connection the session has, and leave that one \
                 open at the next reconnect. Oxkeeper always closes it.",
    },
    Avoided {
        name: "Malformed writes in an ensemble",
        reason: "A Java leader does not order them, and the client gets no reply. \
                 Oxkeeper answers MARSHALLINGERROR.",
    },
    Avoided { name: "xid -1", reason: "The reply cannot be distinguished from a watch event." },
];

const INTRODUCTION: &str = "\
# Differences from Java

<!-- Made by `cargo xtask docs` from crates/test/conformance/src/differential/explained; edit there. -->

This page lists every intended difference from Apache ZooKeeper 3.9.6, by who is affected. Any other
difference is a bug. Optional features are described on their own pages, and Apache's defects that
Oxkeeper does not have under [regression tests](../development/regressions.md).

## All clients

The [differential test](../development/testing.md#differential-test) allows these differences in the protocol.
";

const AVOIDED_INTRODUCTION: &str = "
## Authors of client libraries

The differential test does not send these requests, because Java's reply is nondeterministic or Java
does not survive them.
";

/// All lists as the document `docs/reference/differences.md`.
pub fn markdown() -> String {
    let entry = |name: &str, reason: &str| format!("\n**{name}.** {reason}\n");
    let mut out = INTRODUCTION.to_owned();
    out.extend(EXPLAINED.iter().map(|one| entry(one.name, one.reason)));
    for &(heading, entries) in audiences::SECTIONS {
        out.extend(["\n## ", heading, "\n"]);
        out.extend(entries.iter().map(|(name, reason)| entry(name, reason)));
    }
    out.push_str(AVOIDED_INTRODUCTION);
    out.extend(AVOIDED.iter().map(|one| entry(one.name, one.reason)));
    out
}

/// The explanation of a step whose outcomes differ.
pub fn explain(step: &Step, lines: &Lines) -> Option<&'static Explained> {
    EXPLAINED.iter().find(|explained| (explained.applies)(step, lines))
}

/// Whether both closed a connection, and Java's reply before that is the only difference.
fn lacks_only_last_reply([java, other]: &Lines) -> bool {
    let reply = java.windows(2).position(|pair| pair[0].starts_with("reply") && pair[1] == CLOSED);
    reply.is_some_and(|at| java[..at].iter().chain(&java[at + 1..]).eq(other))
}

fn has_op(step: &Step, op: OpCode) -> bool {
    matches!(step, Step::Ask(_, request) if request.op == op.code())
}
