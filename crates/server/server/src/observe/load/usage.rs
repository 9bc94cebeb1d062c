//! The unit of load: reads, writes and bytes.

use std::ops::AddAssign;

use admin_types::report::Figures;
use proto::{OpClass, OpCode};

use super::parts::for_each_part;

/// So many bytes cost a server about as much as one small request.
const BYTES_PER_REQUEST: u64 = 1024;

/// The requests and bytes of a client or a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Usage {
    pub(crate) reads: u64,
    pub(crate) writes: u64,
    pub(crate) bytes_in: u64,
    pub(crate) bytes_out: u64,
    /// Requests that a limit has delayed.
    pub(crate) delayed: u64,
    /// Requests that a limit has refused.
    pub(crate) refused: u64,
}

impl Usage {
    /// The reads or writes in a request. Each part of a multi is one; pings and the upkeep of the
    /// session are neither.
    #[inline]
    pub(crate) fn of_request(op: OpCode, body: &[u8]) -> Self {
        let mut count = 1;
        if matches!(op, OpCode::Multi | OpCode::MultiRead) {
            count = 0;
            for_each_part(op, body, |_| count += 1);
        }
        Usage::of_operations(op, count.max(1))
    }

    /// `count` parts of a request with this opcode.
    #[inline]
    pub(crate) fn of_operations(op: OpCode, count: u64) -> Self {
        let is_read = (op.is_read() && op != OpCode::Ping) || op.class() == OpClass::Sync;
        Usage {
            reads: if is_read { count } else { 0 },
            writes: if op.is_tree_write() { count } else { 0 },
            ..Usage::default()
        }
    }

    /// Decides which rows a full table keeps.
    pub(super) fn cost(&self) -> u64 {
        (self.reads + self.writes) * BYTES_PER_REQUEST + self.bytes_in + self.bytes_out
    }

    pub(crate) fn rates(&self, seconds: f64) -> Figures {
        let rate = |count: u64| count as f64 / seconds;
        Figures {
            requests_per_second: rate(self.reads + self.writes),
            reads_per_second: rate(self.reads),
            writes_per_second: rate(self.writes),
            bytes_in_per_second: rate(self.bytes_in),
            bytes_out_per_second: rate(self.bytes_out),
            delayed_per_second: rate(self.delayed),
            refused_per_second: rate(self.refused),
            ..Figures::default()
        }
    }
}

impl AddAssign for Usage {
    #[inline]
    fn add_assign(&mut self, other: Usage) {
        self.reads += other.reads;
        self.writes += other.writes;
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.delayed += other.delayed;
        self.refused += other.refused;
    }
}
