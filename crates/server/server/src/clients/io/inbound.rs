//! Reads from client sockets.

use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};

use mio::net::TcpStream;
use net::{FrameHead, next_frame};
use peer::ConnId;
use proto::jute::Reader;
use proto::{OpCode, RequestHeader};
use tracing::{debug, warn};

use super::thread::IoThread;
use super::turns::Turn;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::schedule::ReadQueue;
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::Step;
use crate::observe::metrics::Counter;

/// The core runs early once this many requests are waiting for it.
const CORE_BATCH: usize = 128;
/// How many reads have their nodes prefetched: about what one turn serves.
const PREFETCHED_READS: usize = 64;

/// The read path: splits bytes into frames for [`crate::clients::requests::handler::RequestHandler`].
impl IoThread<'_> {
    /// Schedules a connection to be processed without a readiness event.
    pub(in crate::clients) fn reschedule(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        match conn.schedule.queue_read(conn.logins.polls_for_hash()) {
            Some(ReadQueue::Foreground) => self.rescheduled.push(id),
            Some(ReadQueue::Background) => self.background.receiving.push_back(id),
            None => {}
        }
    }

    /// Processes the rescheduled connections.
    pub(super) fn pump_rescheduled(&mut self) {
        for id in self.rescheduled.take_round() {
            self.pump_queued(id);
        }
    }

    pub(super) fn pump_queued(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.schedule.read_dequeued();
            self.pump(id);
        }
    }

    /// Processes the frames that were held back, or else reads once and processes the result.
    pub(super) fn pump(&mut self, id: ConnId) {
        if self.is_delayed(id) {
            return;
        }
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if conn.lifecycle.has_moved() {
            return self.close(id);
        }
        if conn.lifecycle.is_word() || !self.handler.may_read(conn) {
            return;
        }
        if let Some(bytes) = conn.inbound.take_held() {
            self.process_frames(id, bytes.into());
        } else if conn.readiness.is_readable() {
            let mut scratch = std::mem::take(&mut self.scratch);
            let room = conn.inbound.prepare_read(&mut scratch);
            let received = match conn.tls {
                None => receive(conn, room),
                Some(_) => self.receive_secure(id, room),
            };
            match received {
                Received::Bytes(count) => self.process_received(id, &scratch, count),
                Received::Nothing => {}
                Received::End => self.ended(id),
                Received::Failed(error) => self.failed(id, &error),
            }
            self.scratch = scratch;
        }
        if self.handler.to_core.items.len() >= CORE_BATCH {
            self.run_core();
        }
        self.poll_quorum_if_overdue();
        let has_more = |conn: &Conn| conn.has_pending_input() && self.handler.may_read(conn);
        if self.conns.get(&id).is_some_and(|conn| has_more(conn)) {
            self.reschedule(id);
        }
    }

    /// `scratch` holds the connection's partial frame, if it is small, and `count` new bytes.
    fn process_received(&mut self, id: ConnId, scratch: &[u8], count: usize) {
        let now_ms = self.now_ms();
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.activity.received(now_ms);
        conn.timing.received(self.handler.now_us);
        let bytes = conn.inbound.received(scratch, count);
        self.process_frames(id, bytes);
    }

    /// Processes complete frames and keeps the rest.
    fn process_frames(&mut self, id: ConnId, bytes: Cow<'_, [u8]>) {
        self.handler.turn = Turn::default();
        let shared = self.shared;
        let mut at = 0;
        let mut tree = None;
        loop {
            let Some(conn) = self.conns.get_mut(&id) else { return };
            match self.handler.advance(conn, &bytes, &mut at, tree.as_deref()) {
                Step::WantsTree => {
                    tree.insert(shared.tree())
                        .prefetch(leading_reads(&bytes[at..]).take(PREFETCHED_READS));
                    // Deliver watch events before any reply that is read from this tree.
                    self.take_messages();
                    self.handler.turn.restart(&shared.clock);
                }
                Step::Partial => break,
                Step::Held => {
                    conn.inbound.hold();
                    break;
                }
                Step::HandOver => return self.hand_over(id, bytes.into_owned()),
                Step::Close(reason) => {
                    drop(tree);
                    return self.close_for(id, &reason);
                }
            }
        }
        drop(tree);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.schedule.turn_ended(self.handler.turn.is_used_up(&shared.clock));
        conn.inbound.keep_rest(bytes, at);
        conn.out.ready.release_if_unused();
        if !conn.out.is_empty() || conn.lifecycle.is_closing() {
            self.mark_dirty(id);
        } else {
            self.memory.update(conn);
        }
    }

    pub(in crate::clients) fn close_for(&mut self, id: ConnId, cause: &CloseCause) {
        let Some(conn) = self.conns.get(&id) else { return };
        let session = conn.session_text();
        let address = net::java_address(conn.address);
        warn!("Close of session {session}: {address}: {cause}");
        self.close(id);
    }

    /// The client closed its side. As in Java, outstanding replies are dropped.
    fn ended(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get(&id) else { return };
        let address = net::java_address(conn.address);
        let session = conn.session_text();
        self.shared.metrics.count(Counter::ConnectionDropCount, 1);
        debug!(
            "Unable to read additional data from client, it probably closed the socket: \
             address = {address}, session = {session}"
        );
        self.close(id);
    }

    fn failed(&mut self, id: ConnId, error: &io::Error) {
        if let Some(conn) = self.conns.get(&id) {
            debug!("Connection from {} failed: {error}", net::java_address(conn.address));
            self.close(id);
        }
    }
}

/// The paths of the plain reads with which `frames` begin.
fn leading_reads(mut frames: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let Ok(FrameHead::Whole(frame)) = next_frame(frames, usize::MAX) else { return None };
        frames = &frames[4 + frame.len()..];
        let mut reader = Reader::new(frame);
        match OpCode::from_code(RequestHeader::decode(&mut reader).ok()?.op)? {
            OpCode::GetData | OpCode::Exists | OpCode::GetChildren | OpCode::GetChildren2 => {
                reader.buffer().ok()?
            }
            _ => None,
        }
    })
}

/// The result of one read.
pub(in crate::clients) enum Received {
    Bytes(usize),
    Nothing,
    End,
    Failed(io::Error),
}

/// Reads once.
pub(in crate::clients) fn receive(conn: &mut Conn, room: &mut [u8]) -> Received {
    match read(&conn.socket, room) {
        Ok(0) => Received::End,
        Ok(count) => {
            conn.readiness.has_read(count == room.len());
            Received::Bytes(count)
        }
        Err(error) => conn.not_received(error),
    }
}

pub(in crate::clients) fn read(mut socket: &TcpStream, room: &mut [u8]) -> io::Result<usize> {
    loop {
        match socket.read(room) {
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

impl Conn {
    /// Interprets a read error.
    pub(in crate::clients) fn not_received(&mut self, error: io::Error) -> Received {
        if error.kind() != ErrorKind::WouldBlock {
            return Received::Failed(error);
        }
        self.readiness.read_would_block();
        Received::Nothing
    }
}
