//! Sends a server's output to its clients, at once or in slices as an I/O thread does.

use peer::{ConnId, SendQueue};
use proto::ServerId;

use super::World;
use super::event::Event;
use crate::client::rules;

impl World {
    pub(super) fn shared_min_bytes(&self) -> usize {
        if self.knobs.sliced_output { 1 } else { usize::MAX }
    }

    /// Lets `push` add to a connection's queue, if the connection exists.
    pub(super) fn queue_output(
        &mut self,
        id: ServerId,
        conn: ConnId,
        push: impl FnOnce(&mut SendQueue),
    ) {
        let Some(server_conn) = self.server_conn(id, conn) else { return };
        let is_scheduled = !server_conn.output.is_empty();
        push(&mut server_conn.output);
        if !self.knobs.sliced_output {
            self.send_output(id, conn, usize::MAX);
        } else if !is_scheduled {
            self.send_slice(id, conn);
        }
    }

    /// Sends some bytes now and the rest later, so that other work comes in between.
    pub(super) fn send_slice(&mut self, id: ServerId, conn: ConnId) {
        let bytes = self.rng.one_of(&[7, 60, 400, 4000]);
        self.send_output(id, conn, bytes);
        if self.server_conn(id, conn).is_some_and(|it| !it.output.is_empty()) {
            let delay_ms = self.rng.between(0, 2);
            self.schedule(delay_ms, Event::Send(id, conn));
        }
    }

    /// The client receives whole frames.
    pub(super) fn send_output(&mut self, id: ServerId, conn: ConnId, max_bytes: usize) {
        let Some(server_conn) = self.server_conn(id, conn) else { return };
        let sent = &mut server_conn.partly_sent;
        server_conn.output.take(max_bytes, &rules(), sent, |_| {});
        let mut whole = 0;
        while let Some(length) = sent[whole..].first_chunk().map(|it| u32::from_be_bytes(*it))
            && whole + 4 + length as usize <= sent.len()
        {
            whole += 4 + length as usize;
        }
        if whole > 0 {
            let frames = sent.drain(..whole).collect();
            self.send_to_client(id, conn, Some(frames));
        }
    }
}
