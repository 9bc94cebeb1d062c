//! Holds a linearizable read, and the requests behind it, until its read barrier is confirmed.
//!
//! A connection that waits is not read from, so one barrier covers all that it has received.

use peer::{Admission, BarrierQueue, LinearizableReads};
use proto::OpCode;

use super::handler::RequestHandler;
use crate::clients::connection::state::Conn;
use crate::clients::io::thread::IoThread;
use crate::observe::metrics::{Counter, Metrics};
use crate::settings;
use crate::shared::Shared;

/// The linearizable reads of one I/O thread.
pub(in crate::clients) struct Linearizable {
    scope: LinearizableReads,
    pub(in crate::clients) queue: BarrierQueue,
    /// Reads that have passed a barrier in this round.
    pub(in crate::clients) reads: i64,
}

impl Linearizable {
    pub(in crate::clients) fn new(shared: &Shared) -> Self {
        let scope = settings::linearizable_reads(&shared.config);
        Linearizable { scope, queue: BarrierQueue::default(), reads: 0 }
    }

    pub(in crate::clients) fn publish(&mut self, metrics: &Metrics) {
        if self.reads > 0 {
            metrics.count(Counter::LinearizableReads, std::mem::take(&mut self.reads));
        }
    }
}

impl RequestHandler<'_> {
    /// The operation to serve a request as, and its admission if it needs a barrier.
    #[inline]
    pub(super) fn await_barrier(
        &mut self,
        conn: &mut Conn,
        op: OpCode,
        body: &[u8],
    ) -> (OpCode, Option<Admission>) {
        let Linearizable { scope, queue, .. } = &mut self.linearizable;
        let op = match proto::read_barrier::served_as(op, body) {
            Some(op) => op,
            None if scope.covers(op, body, self.shared.limits) => op,
            None => return (op, None),
        };
        let admission = conn.inbound.admit_read(conn.id, queue);
        if admission == Admission::Wait {
            conn.stall.begin();
            conn.timing.held_by_barrier();
        }
        (op, Some(admission))
    }
}

impl IoThread<'_> {
    /// Resumes the connections that have waited for this barrier or an earlier one.
    pub(in crate::clients) fn barrier_ended(&mut self, number: u64, is_confirmed: bool) {
        for id in self.handler.linearizable.queue.ended(number, is_confirmed) {
            if let Some(conn) = self.conns.get_mut(&id) {
                conn.stall.end();
                self.reschedule(id);
            }
        }
    }
}
