//! Read barriers in place of the I/O threads, and the check of linearizable reads.

use peer::{ConnId, RequestBatch};
use proto::{ErrorCode, ServerId};

use super::World;

impl World {
    /// Serves a connection's requests until one has to wait for a barrier.
    pub(super) fn serve_requests(&mut self, id: ServerId, conn: ConnId) {
        let mut batch = RequestBatch::default();
        while let Some(server_conn) = self.server_conn(id, conn) {
            if server_conn.held.is_empty() {
                std::mem::swap(&mut server_conn.held, &mut server_conn.unread);
                server_conn.barrier.invalidate();
            }
            let Some(frame) = server_conn.held.pop_front() else { break };
            if !self.request(id, conn, &frame, &mut batch) {
                if let Some(server_conn) = self.server_conn(id, conn) {
                    server_conn.held.push_front(frame);
                }
                break;
            }
        }
        self.forward(id, &mut batch);
        let server = self.machine(id).server.as_mut();
        if let Some(input) = server.and_then(|server| server.barriers.take_request(0)) {
            self.feed_later(0, id, input);
        }
    }

    /// The connections go on after the rest of the core's output, which may have events for them.
    pub(super) fn barrier_ended(&mut self, id: ServerId, number: u64, is_confirmed: bool) {
        self.note(format_args!("{id} ends read barrier {number}, confirmed: {is_confirmed}"));
        let Some(server) = &mut self.machine(id).server else { return };
        for conn in server.barriers.ended(number, is_confirmed) {
            self.schedule(0, super::Event::Resume(id, conn));
        }
    }

    /// A strict read sees all that a write or another strict read had shown before it was sent.
    pub(super) fn check_strict_read(&mut self, call: usize) {
        let call = &self.history.calls[call];
        let is_strict =
            self.knobs.strict_reads.covers(call.op, &call.body, proto::jute::Limits::default());
        let answer = call.answer.as_ref().filter(|_| is_strict);
        let Some(answer) = answer.filter(|it| it.err != ErrorCode::NotReadOnly.code()) else {
            return;
        };
        if answer.zxid < call.floor {
            self.violated("C11 linearizable reads", format!("a stale read: {call}"));
        } else if self.history.undecided.contains(&call.conn) {
            self.violated("C11 linearizable reads", format!("a read without a leader: {call}"));
        } else {
            self.history.acknowledged = self.history.acknowledged.max(answer.zxid);
        }
    }
}
