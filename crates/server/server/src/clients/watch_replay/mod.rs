//! `oxkeeper.watchReplay`: a client that restores persistent watches first gets what it missed.
//!
//! The I/O thread hands a connection's setWatches requests to the replay thread and holds its later
//! requests. That thread collects the missed events. Then, under the tree's read lock, it sets the
//! watches and queues the events and replies, so that live events follow without a gap.

mod job;
mod receipts;
mod threads;

use std::sync::Arc;

use peer::ConnId;
use proto::{Id, OpCode, Zxid};
use queues::Mailbox;

use self::job::Job;
use self::receipts::{Mark, Receipts};
pub(crate) use self::threads::{run_from_files, run_from_memory};
use super::connection::close_cause::CloseCause;
use super::connection::state::Conn;
use super::io::thread::IoThread;
use super::requests::handler::{RequestHandler, Taken, count_responses};

/// Clients split their watches into requests of this size, so a larger one is not the only one.
const FULL_BATCH_BYTES: usize = 128 << 10;
/// How much of a connection's requests is replayed together.
const REQUESTS_MAX_BYTES: usize = 4 << 20;

/// What the I/O threads share with the replay threads.
#[derive(Default)]
pub(crate) struct WatchReplay {
    inbox: Mailbox<Message>,
    /// Jobs that need the log files.
    old: Mailbox<Arc<Job>>,
    receipts: Receipts,
}

enum Message {
    Request {
        conn: ConnId,
        ids: Arc<[Id]>,
        timeout_ms: i32,
        received: Zxid,
        request: Request,
    },
    /// The connection has sent another kind of request.
    Complete(ConnId),
}

/// One setWatches request.
#[derive(Debug)]
struct Request {
    xid: i32,
    op: OpCode,
    body: Box<[u8]>,
    received_us: i64,
    /// It is a slice of a large request, and not the last.
    omits_reply: bool,
}

/// A connection's part in replays.
#[derive(Debug, Default)]
pub(super) struct ConnReplay {
    /// The requests that the replay thread has, and their size.
    unanswered: usize,
    unanswered_bytes: usize,
    mark: Option<Mark>,
}

/// The outcome of a replay.
#[derive(Debug)]
pub(crate) struct Replayed {
    conn: ConnId,
    /// The events, then the replies.
    frames: Vec<u8>,
    zxid: Zxid,
    /// The memory limit has left no room for the watches.
    has_lost_watches: bool,
    answered: Vec<AnsweredRequest>,
}

/// What the statistics need of a request that a replay has answered.
#[derive(Debug)]
struct AnsweredRequest {
    op: OpCode,
    xid: i32,
    received_us: i64,
}

impl RequestHandler<'_> {
    /// Takes a request that belongs to a replay, or holds one that follows it. `None` lets it proceed.
    pub(super) fn replay_watches(
        &mut self,
        conn: &mut Conn,
        xid: i32,
        op: OpCode,
        body: &[u8],
    ) -> Option<Taken> {
        let replay = self.clients.watch_replay.as_ref()?;
        let is_waiting = conn.replay.unanswered > 0;
        let belongs = match op {
            OpCode::SetWatches2 => true,
            OpCode::SetWatches => is_waiting || body.len() >= FULL_BATCH_BYTES,
            _ => false,
        };
        if is_waiting && (!belongs || conn.replay.unanswered_bytes > REQUESTS_MAX_BYTES) {
            replay.inbox.push(Message::Complete(conn.id));
            conn.stall.begin();
            return Some(Taken::Held);
        }
        if op == OpCode::Ping {
            replay.receipts.pinged(conn, self.shared, self.now_us / 1000);
        }
        if !belongs {
            return None;
        }
        if conn.fence.with_core() > 0 {
            // Replies are ordered, so the replay waits for the outstanding ones.
            conn.stall.begin();
            self.stalled.push(conn.id);
            return Some(Taken::Held);
        }
        conn.replay.unanswered += 1;
        conn.replay.unanswered_bytes += size_of::<Message>() + body.len();
        replay.inbox.push(Message::Request {
            conn: conn.id,
            ids: conn.identities.ids().clone(),
            timeout_ms: conn.activity.timeout_ms(),
            received: replay.receipts.received_before(conn),
            request: Request {
                xid,
                op,
                body: body.into(),
                received_us: self.now_us,
                omits_reply: conn.set_watches.omits_reply(),
            },
        });
        Some(Taken::Yes)
    }
}

impl IoThread<'_> {
    /// Sends the outcome of a replay and resumes the connection.
    pub(super) fn replayed(&mut self, replayed: &Replayed) {
        let id = replayed.conn;
        let Some(conn) = self.conns.get_mut(&id) else {
            return self.remove_watches(id);
        };
        if replayed.has_lost_watches {
            return self.close_for(id, &CloseCause::WatchMemory);
        }
        conn.out.buffer().extend_from_slice(&replayed.frames);
        conn.stats.sent += count_responses(&replayed.frames, 0, &mut self.handler.local_stats);
        for AnsweredRequest { op, xid, received_us } in &replayed.answered {
            self.handler.answered(conn, *op, *xid, replayed.zxid, false, *received_us);
        }
        conn.replay.unanswered -= replayed.answered.len();
        if conn.replay.unanswered == 0 {
            conn.replay.unanswered_bytes = 0;
            conn.stall.end();
            self.reschedule(id);
        }
        self.mark_dirty(id);
    }
}
