//! Times each request from its arrival until its reply is written to the socket.
//!
//! Small requests of a connection that arrive together and are answered together are timed as one,
//! so most cost a comparison here. Pings are not timed.

use std::collections::VecDeque;

use proto::{MultiHeader, OpCode, Zxid};

use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::RequestHandler;
use crate::observe::load::{ClientLabel, first_path, from_path};
use crate::observe::metrics::{CoreRound, Stage, StageTimes};
use crate::observe::slow_requests::Ended;

/// Longer paths are cut.
const PATH_MAX_BYTES: usize = 256;
/// A read with such a reply is timed on its own.
const LARGE_BYTES: usize = 8 << 10;
/// With more unsent replies, sending is no longer timed for the newest.
const UNSENT_MAX: usize = 32;
const SPARE_MAX: usize = 64;
/// Queues that have grown beyond this are not used again.
const SPARE_FORWARDED_MAX: usize = 256;

/// The times of one connection's requests. Moments are on the monotonic clock.
#[derive(Debug)]
pub(in crate::clients) struct ConnTiming {
    /// Since when the socket has had the bytes that are still to be read.
    readable_us: i64,
    /// When the frames arrived that are being processed.
    arrived_us: i64,
    /// What the frames that are being processed have waited for.
    held_by: Stage,
    /// What the bytes that are still to be read have waited for.
    unread_held_by: Stage,
    /// The requests that are being timed; `None` while the connection is idle.
    queues: Option<Box<Queues>>,
}

/// What an I/O thread needs to time requests.
#[derive(Debug)]
pub(in crate::clients) struct ThreadTiming {
    /// Whether the server is a member of an ensemble.
    is_member: bool,
    /// Queues for reuse, so that idle connections hold no memory and busy ones do not allocate.
    #[allow(clippy::vec_box, reason = "they move to connections as they are")]
    spare: Vec<Box<Queues>>,
}

/// Each queue has the paths of its entries, one after the other, in a second one.
#[derive(Debug, Default)]
struct Queues {
    forwarded: VecDeque<Admitted>,
    forwarded_paths: VecDeque<u8>,
    unsent: VecDeque<Answered>,
    unsent_paths: VecDeque<u8>,
}

#[derive(Debug, Clone, Copy)]
struct Admitted {
    op: OpCode,
    path_len: u16,
    held_by: Stage,
    arrived_us: i64,
    admitted_us: i64,
}

#[derive(Debug, Clone, Copy)]
struct Answered {
    op: OpCode,
    path_len: u16,
    /// How many requests are timed together as this one.
    count: i64,
    /// When the thread or the core answered them.
    round_us: i64,
    /// What is to be sent up to the end of its reply.
    unsent_bytes: usize,
    times: StageTimes,
}

impl ThreadTiming {
    pub(in crate::clients) fn new(is_member: bool) -> Self {
        ThreadTiming { is_member, spare: Vec::new() }
    }
}

impl ConnTiming {
    pub(in crate::clients) fn new(now_us: i64) -> Self {
        ConnTiming {
            readable_us: now_us,
            arrived_us: now_us,
            held_by: Stage::Queue,
            unread_held_by: Stage::Queue,
            queues: None,
        }
    }

    /// The socket had nothing to read until now.
    pub(in crate::clients) fn became_readable(&mut self, now_us: i64) {
        self.readable_us = now_us;
    }

    /// The next frames come from the backlog of a delayed connection.
    pub(in crate::clients) fn taken_from_backlog(&mut self, arrived_us: i64) {
        self.arrived_us = arrived_us;
    }

    /// When the frames arrived that are being processed.
    pub(in crate::clients) fn arrived_us(&self) -> i64 {
        self.arrived_us
    }

    /// The next request waits for the rate of a tenant.
    pub(in crate::clients) fn held_by_limit(&mut self) {
        self.held_by = Stage::Limit;
    }

    /// The next request waits for a read barrier. An earlier cause of its wait keeps the blame.
    pub(in crate::clients) fn held_by_barrier(&mut self) {
        if self.held_by == Stage::Queue {
            self.held_by = Stage::Leader;
        }
    }

    /// Bytes were read from the socket, and are processed next.
    pub(in crate::clients) fn received(&mut self, now_us: i64) {
        self.arrived_us = self.take_readable_us(now_us);
        self.held_by = std::mem::replace(&mut self.unread_held_by, Stage::Queue);
    }

    /// The next requests had to wait until the client took earlier replies.
    pub(in crate::clients) fn held_by_replies(&mut self, has_unread: bool) {
        if self.held_by != Stage::Limit {
            self.held_by = Stage::Send;
        }
        if has_unread {
            self.unread_held_by = Stage::Send;
        }
    }

    /// When the bytes arrived that were just read.
    pub(in crate::clients) fn take_readable_us(&mut self, now_us: i64) -> i64 {
        std::mem::replace(&mut self.readable_us, now_us)
    }

    /// The unsent replies were held back until now, for lack of a leader.
    pub(in crate::clients) fn resumed(&mut self, now_us: i64) {
        let unsent = self.queues.iter_mut().flat_map(|queues| &mut queues.unsent);
        unsent.for_each(|reply| reply.times.pass(Stage::Leader, now_us));
    }

    fn admitted(&self, op: OpCode, path: &[u8], admitted_us: i64) -> Admitted {
        let ConnTiming { held_by, arrived_us, .. } = *self;
        Admitted { op, path_len: path.len() as u16, held_by, arrived_us, admitted_us }
    }

    fn queues(&mut self, thread: &mut ThreadTiming) -> &mut Queues {
        self.queues.get_or_insert_with(|| thread.spare.pop().unwrap_or_default())
    }
}

impl Admitted {
    fn answered(self, round_us: i64, unsent_bytes: usize) -> Answered {
        let mut times = StageTimes::new(self.arrived_us);
        times.pass(self.held_by, self.admitted_us);
        Answered { op: self.op, path_len: self.path_len, count: 1, round_us, unsent_bytes, times }
    }
}

impl Queues {
    /// Counts a request with an earlier one that has the same times, if there is one.
    #[inline]
    fn join(&mut self, op: OpCode, arrived_us: i64, round_us: i64) -> bool {
        let is_alike = |reply: &&mut Answered| {
            (reply.times.arrived_us(), reply.round_us) == (arrived_us, round_us)
                && (reply.op == op || reply.op.is_write() == op.is_write())
        };
        self.unsent.iter_mut().rev().take(2).find(is_alike).map(|reply| reply.count += 1).is_some()
    }
}

impl RequestHandler<'_> {
    /// A request goes to the core, which answers those of a connection in order.
    #[inline]
    pub(in crate::clients) fn time_forwarded(&mut self, conn: &mut Conn, op: OpCode, body: &[u8]) {
        let path = path_of(op, body);
        let request = conn.timing.admitted(op, path, self.now_us);
        let queues = conn.timing.queues(&mut self.timing);
        queues.forwarded.push_back(request);
        queues.forwarded_paths.extend(path);
    }

    /// The core's reply to the oldest request is in the connection's buffer.
    #[inline]
    pub(in crate::clients) fn time_reply(&mut self, conn: &mut Conn, zxid: Zxid, round: CoreRound) {
        let Some(queues) = &mut conn.timing.queues else { return };
        let Some(request) = queues.forwarded.pop_front() else { return };
        let Admitted { op, path_len, arrived_us, .. } = request;
        let is_slow = self.shared.slow_requests.is_slow(round.replied_us - arrived_us);
        if op == OpCode::Ping || (!is_slow && queues.join(op, arrived_us, round.replied_us)) {
            return drop(queues.forwarded_paths.drain(..usize::from(path_len)));
        }
        let mut reply = request.answered(round.replied_us, conn.out.reply_bytes());
        let is_member = self.timing.is_member;
        self.shared.metrics.pipeline.add_stages(&mut reply.times, (op, zxid), round, is_member);
        queues.unsent_paths.extend(queues.forwarded_paths.drain(..usize::from(path_len)));
        self.await_sending(conn, reply);
    }

    /// This thread's own reply to a read is in the connection's buffer.
    #[inline]
    pub(in crate::clients) fn time_read(
        &mut self,
        conn: &mut Conn,
        op: OpCode,
        body: &[u8],
        reply_bytes: usize,
    ) {
        let is_small = match op {
            OpCode::Ping => return,
            OpCode::GetData | OpCode::Exists | OpCode::GetChildren | OpCode::GetChildren2 => {
                reply_bytes < LARGE_BYTES
            }
            _ => false,
        };
        let arrived_us = conn.timing.arrived_us;
        let began_us = self.turn.checked_us().max(self.now_us);
        let may_join = is_small && !self.shared.slow_requests.is_slow(began_us - arrived_us);
        if may_join && conn.timing.queues(&mut self.timing).join(op, arrived_us, self.now_us) {
            return;
        }
        let path = path_of(op, body);
        let mut reply = conn
            .timing
            .admitted(op, path, self.now_us)
            .answered(self.now_us, conn.out.reply_bytes());
        reply.times.pass(Stage::Queue, began_us);
        if !is_small {
            reply.times.pass(Stage::Apply, self.turn.check(&self.shared.clock));
        }
        conn.timing.queues(&mut self.timing).unsent_paths.extend(path);
        self.await_sending(conn, reply);
    }

    /// Goes on timing a reply until it is sent. Its path must be the last in `unsent_paths`.
    fn await_sending(&mut self, conn: &mut Conn, reply: Answered) {
        let queues = conn.timing.queues(&mut self.timing);
        if queues.unsent.len() < UNSENT_MAX {
            return queues.unsent.push_back(reply);
        }
        let start = queues.unsent_paths.len() - usize::from(reply.path_len);
        self.end_timing(conn, &reply, start, true);
    }

    /// `bytes` were written to the socket.
    #[inline]
    pub(in crate::clients) fn time_sent(&mut self, conn: &mut Conn, bytes: usize) {
        let Some(queues) = &mut conn.timing.queues else { return };
        let bytes = if conn.out.is_empty() { usize::MAX } else { bytes };
        queues
            .unsent
            .iter_mut()
            .for_each(|reply| reply.unsent_bytes = reply.unsent_bytes.saturating_sub(bytes));
        self.end_unsent(conn, true);
        let is_idle =
            |queues: &mut Box<Queues>| queues.forwarded.is_empty() && queues.unsent.is_empty();
        if let Some(queues) = conn.timing.queues.take_if(is_idle)
            && queues.forwarded.capacity() <= SPARE_FORWARDED_MAX
            && self.timing.spare.len() < SPARE_MAX
        {
            self.timing.spare.push(queues);
        }
    }

    /// Ends the timing of a closed connection's requests. A client that gives up has often waited
    /// the longest.
    pub(in crate::clients) fn time_closed(&mut self, conn: &mut Conn) {
        if conn.pacing.is_paused() {
            conn.timing.resumed(self.now_us);
        }
        self.end_unsent(conn, false);
        let Some(queues) = &mut conn.timing.queues else { return };
        let Some(oldest) = queues.forwarded.pop_front() else { return };
        let mut request = oldest.answered(self.now_us, 0);
        let stage = self.shared.metrics.pipeline.blocking_stage(self.timing.is_member);
        request.times.pass(stage, self.now_us);
        queues.unsent_paths = std::mem::take(&mut queues.forwarded_paths);
        self.end_timing(conn, &request, 0, false);
    }

    /// Ends the timing of the replies that were sent, or of all unless `only_sent`.
    fn end_unsent(&mut self, conn: &mut Conn, only_sent: bool) {
        let mut now_us = None;
        let clock = self.shared.clock;
        while let Some(queues) = &mut conn.timing.queues
            && let Some(mut reply) =
                queues.unsent.pop_front_if(|reply| !only_sent || reply.unsent_bytes == 0)
        {
            reply.times.pass(Stage::Send, *now_us.get_or_insert_with(|| clock.monotonic_us()));
            self.end_timing(conn, &reply, 0, only_sent);
        }
    }

    /// Records the time of a request, and removes its path, which begins at `path_start` of
    /// [`Queues::unsent_paths`].
    fn end_timing(
        &mut self,
        conn: &mut Conn,
        reply: &Answered,
        path_start: usize,
        is_answered: bool,
    ) {
        let Some(queues) = &mut conn.timing.queues else { return };
        let Answered { op, path_len, times, count, .. } = *reply;
        let path = path_start..path_start + usize::from(path_len);
        if is_answered {
            self.local_stats.latencies.add(op.is_write(), &times, count);
        }
        if self.shared.slow_requests.is_slow(times.total_us()) {
            self.shared.slow_requests.add(times.total_us(), self.now_us, || {
                let path = Vec::from_iter(queues.unsent_paths.range(path.clone()).copied());
                let session = conn.lifecycle.session().unwrap_or_default();
                let client = ClientLabel::new(
                    session,
                    conn.address,
                    conn.identities.ids(),
                    &self.shared.rules,
                );
                Ended {
                    op,
                    path: String::from_utf8_lossy(&path).into(),
                    client,
                    times,
                    is_answered,
                }
            });
        }
        queues.unsent_paths.drain(path);
    }
}

/// The first path that a request names; empty if there is none.
#[inline]
fn path_of(op: OpCode, body: &[u8]) -> &[u8] {
    let fields = match op {
        OpCode::Multi | OpCode::MultiRead => body.get(MultiHeader::LEN..).unwrap_or_default(),
        OpCode::SetWatches | OpCode::SetWatches2 => &[],
        _ => from_path(op, body),
    };
    let path = first_path(fields).filter(|path| path.starts_with(b"/")).unwrap_or_default();
    &path[..path.len().min(PATH_MAX_BYTES)]
}
