//! Client histories of an ensemble, and their consistency check.
//!
//! Clients write, read, sync and watch a few nodes and record everything ([`Recorder`],
//! [`Watcher`]). The servers' logs show in which order the writes happened ([`Order`]). So the
//! order is not searched but read, and then checked against every answer: nothing that was
//! acknowledged may be missing, nothing may be there twice, every read must be what the tree held
//! at the zxid it names, and a client never sees an older state later ([`check`](check::check)).

pub mod check;
mod order;
mod recorder;
mod watcher;

use std::collections::BTreeMap;

use proto::{SessionId, Zxid};

pub use order::Order;
pub use recorder::{Recorder, RecorderOptions};
pub use watcher::{Seen, Watcher};

/// The node everything is below.
pub const ROOT: &str = "/history";

/// How many nodes clients share.
const NODES: usize = 6;

/// One of the nodes: a number, so that histories stay small.
pub type Node = usize;

fn path(node: Node) -> String {
    format!("{ROOT}/{node}")
}

fn node(path: &str) -> Option<Node> {
    path.strip_prefix(ROOT)?.strip_prefix('/')?.parse().ok()
}

/// What is asked of a node. Every value is written once only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are those of the requests")]
pub enum Call {
    Create(u64),
    Set(u64),
    Delete,
    Get,
    Sync,
}

impl Call {
    fn is_write(self) -> bool {
        matches!(self, Call::Create(_) | Call::Set(_) | Call::Delete)
    }
}

/// A request and what became of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    /// The session that sent it.
    pub session: SessionId,
    /// The session's number for it.
    pub cxid: i32,
    /// On which node.
    pub node: Node,
    /// What.
    pub call: Call,
    /// Before its bytes were sent, µs since the start of the history.
    pub invoked_us: u64,
    /// The answer; `None` when the connection broke before.
    pub answer: Option<Answer>,
}

/// An answer to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    /// After it was read.
    pub at_us: u64,
    /// The zxid in its header.
    pub zxid: Zxid,
    /// The error code, 0 for none.
    pub err: i32,
    /// What was read.
    pub value: Option<u64>,
}

/// What a node held, by the zxid that made it so; `None` when it was not there.
type Timeline = BTreeMap<Zxid, Option<u64>>;

fn value_at(timeline: &Timeline, zxid: Zxid) -> Option<u64> {
    timeline.range(..=zxid).next_back().and_then(|(_, value)| *value)
}

fn value_before(timeline: &Timeline, zxid: Zxid) -> Option<u64> {
    timeline.range(..zxid).next_back().and_then(|(_, value)| *value)
}

/// A value as decimal digits. Spaces make some larger than a packet, for links with a small MTU.
fn data(value: u64) -> String {
    let width = if value.is_multiple_of(32) { 4000 } else { 0 };
    format!("{value:<width$}")
}

/// The inverse of [`data`].
fn number(data: &[u8]) -> Option<u64> {
    std::str::from_utf8(data).ok()?.trim_end().parse().ok()
}
