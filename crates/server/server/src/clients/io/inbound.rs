//! Reads from client sockets.

use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};

use mio::net::TcpStream;
use net::{FrameHead, next_frame};
use peer::ConnId;
use proto::jute::Reader;
use proto::{OpCode, RequestHeader};
use tracing::{debug, warn};

use super::thread::{IoThread, SCRATCH_BYTES};
use super::turns::Turn;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::state::{Conn, Phase};
use crate::clients::requests::handler::Step;
use crate::observe::metrics::Counter;
use crate::system::MUST_READ_UNTIL_WOULD_BLOCK;

/// A partial frame up to this size is copied in front of the next read, to keep it contiguous.
pub(in crate::clients) const KEPT_IN_SCRATCH_MAX: usize = SCRATCH_BYTES / 2;
/// An empty buffer of up to this size is kept.
const INBOUND_KEPT_BYTES: usize = 256;
/// The core runs early once this many requests are waiting for it.
const CORE_BATCH: usize = 128;
/// About what one turn serves.
const PREFETCHED_READS: usize = 64;
/// The rotation step of the polling order; a prime, so that no connection is always first.
const ROTATION_STEP: usize = 7919;

/// The read path: splits bytes into frames for [`crate::clients::requests::handler::RequestHandler`].
impl IoThread<'_> {
    /// Schedules a connection to be processed without a readiness event.
    pub(in crate::clients) fn reschedule(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id)
            && !conn.is_queued
        {
            conn.is_queued = true;
            // Thousands may ask again and again whether their password has been checked.
            match conn.is_heavy || conn.awaits_hash || conn.is_unverified {
                true => self.background.receiving.push_back(id),
                false => self.rescheduled.push(id),
            }
        }
    }

    /// Processes the rescheduled connections. The start rotates for fairness: near a limit, the
    /// first ones get most of the capacity.
    pub(super) fn pump_rescheduled(&mut self) {
        let mut rescheduled = std::mem::take(&mut self.rescheduled);
        self.turn = self.turn.wrapping_add(ROTATION_STEP);
        let first = self.turn % rescheduled.len().max(1);
        rescheduled.rotate_left(first);
        rescheduled.into_iter().for_each(|id| self.pump_queued(id));
    }

    pub(super) fn pump_queued(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.is_queued = false;
            self.pump(id);
        }
    }

    /// Processes the frames that were held back, or else reads once and processes the result.
    pub(super) fn pump(&mut self, id: ConnId) {
        if self.is_delayed(id) {
            return;
        }
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if conn.has_moved {
            return self.close(id);
        }
        if conn.phase == Phase::Word || !self.handler.may_read(conn) {
            return;
        }
        if conn.is_held {
            let bytes = std::mem::take(&mut conn.inbound);
            conn.is_held = false;
            self.process_frames(id, bytes.into());
        } else if conn.is_readable {
            let mut scratch = std::mem::take(&mut self.scratch);
            let room = prepend_partial_frame(conn, &mut scratch);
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
        let has_more =
            |conn: &Conn| (conn.is_readable || conn.is_held) && self.handler.may_read(conn);
        if self.conns.get(&id).is_some_and(|conn| has_more(conn)) {
            self.reschedule(id);
        }
    }

    /// `scratch` holds the connection's partial frame, if it is small, and `count` new bytes.
    fn process_received(&mut self, id: ConnId, scratch: &[u8], count: usize) {
        let now_ms = self.now_ms();
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.last_seen_ms = now_ms;
        conn.last_io_ms = now_ms;
        conn.timing.received(self.handler.now_us);
        conn.barrier.invalidate();
        if conn.inbound.len() <= KEPT_IN_SCRATCH_MAX {
            let filled = conn.inbound.len() + count;
            conn.inbound.clear();
            self.process_frames(id, scratch[..filled].into());
        } else {
            let mut bytes = std::mem::take(&mut conn.inbound);
            bytes.extend_from_slice(&scratch[..count]);
            self.process_frames(id, bytes.into());
        }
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
                    conn.is_held = true;
                    break;
                }
                Step::Close(reason) => {
                    drop(tree);
                    return self.close_for(id, &reason);
                }
            }
        }
        drop(tree);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.is_heavy = self.handler.turn.is_used_up(&shared.clock);
        match bytes {
            Cow::Borrowed(bytes) => conn.inbound.extend_from_slice(&bytes[at..]),
            // A large frame that arrives in pieces is not copied again for each.
            Cow::Owned(mut bytes) => {
                bytes.drain(..at);
                if at > 0 {
                    bytes.shrink_to(2 * bytes.len());
                }
                conn.inbound = bytes;
            }
        }
        if conn.inbound.is_empty() && conn.inbound.capacity() > INBOUND_KEPT_BYTES {
            conn.inbound = Vec::new();
        }
        if !conn.out.is_empty() || conn.is_closing {
            self.mark_dirty(id);
        } else {
            self.memory.update(conn);
        }
    }

    pub(in crate::clients) fn close_for(&mut self, id: ConnId, cause: &CloseCause) {
        let Some(conn) = self.conns.get(&id) else { return };
        let (session, address) = (conn.session_text(), net::java_address(conn.address));
        warn!("Close of session {session}: {address}: {cause}");
        self.close(id);
    }

    /// The client closed its side. As in Java, outstanding replies are dropped.
    fn ended(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get(&id) else { return };
        let (address, session) = (net::java_address(conn.address), conn.session_text());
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

/// Copies a small partial frame to the front of `scratch`; returns the space after it.
fn prepend_partial_frame<'s>(conn: &Conn, scratch: &'s mut [u8]) -> &'s mut [u8] {
    let kept = match conn.inbound.len() {
        kept if kept <= KEPT_IN_SCRATCH_MAX => {
            scratch[..kept].copy_from_slice(&conn.inbound);
            kept
        }
        _ => 0,
    };
    &mut scratch[kept..]
}

/// Reads once.
pub(in crate::clients) fn receive(conn: &mut Conn, room: &mut [u8]) -> Received {
    match read(&conn.socket, room) {
        Ok(0) => Received::End,
        Ok(count) => {
            // Readiness is edge-triggered: a full buffer may have left bytes behind, and a reported
            // end of stream is not reported again.
            conn.is_readable =
                count == room.len() || conn.is_half_closed || MUST_READ_UNTIL_WOULD_BLOCK;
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
        self.is_readable = false;
        Received::Nothing
    }
}
