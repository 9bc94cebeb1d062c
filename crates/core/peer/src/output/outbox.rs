//! Collects what goes to the I/O threads, in the order in which each connection must get it.
//!
//! Invariant: a reply follows the watch events that its connection was due before it.

use proto::jute::Limits;
use proto::{ConnectResponse, ErrorCode, OpCode, Request, SessionId, Txn, TxnRecord, Zxid};
use tree::{Applied, Event};

use crate::clickhouse::{PlanId, Plans};
use crate::ensemble::session_moves::is_refused_as_moved;
use crate::output::fan_out::FanOut;
use crate::output::results::{put_result, put_sync};
use crate::read::Served;
use crate::write::pending::Origin;
use crate::{CloseReason, ConnId, Frame, IoBatch, IoItem, Notice, Output, Splice, read};

/// Up to this number the watchers of an event are counted exactly.
const COUNTED_EXACTLY_MAX: usize = 64;

/// The replies, events and commands that the driver has not taken yet.
#[derive(Debug)]
pub(crate) struct Outbox {
    /// One batch for each I/O thread.
    to_io: Vec<IoBatch>,
    fan_out: FanOut,
    plans: Plans,
}

impl Outbox {
    pub(crate) fn new(io_threads: u16) -> Self {
        let to_io = (0..io_threads).map(|_| IoBatch::default()).collect();
        Outbox { to_io, fan_out: FanOut::default(), plans: Plans::default() }
    }

    /// Takes the next batch that is not empty.
    pub(crate) fn poll(&mut self) -> Option<Output> {
        assert!(self.events().is_empty(), "no reply leaves before the events that precede it");
        let io = self.to_io.iter().position(|batch| !batch.items.is_empty())?;
        Some(Output::ToIo { io: io as u16, batch: self.to_io[io].take() })
    }

    /// The watch events that are not distributed yet. The tree appends to them.
    pub(crate) fn events(&mut self) -> &mut Vec<Event> {
        &mut self.fan_out.events
    }

    /// Hands the events since the last call to their connections. The notice has their numbers.
    pub(crate) fn distribute_events(&mut self) -> Option<Notice> {
        if self.events().is_empty() {
            return None;
        }
        let counts = self.events().iter().map(|event| (event.kind, watcher_count(event))).collect();
        self.fan_out.finish(&mut self.to_io);
        Some(Notice::WatchesTriggered(counts))
    }

    /// Remembers how to answer a write of ClickHouse's dialect; `None` for any other request.
    pub(crate) fn plan_reply(&mut self, request: &Request<'_>) -> Option<PlanId> {
        self.plans.add(request)
    }

    /// Forgets the plan of a request that is submitted again. Returns whether it had one.
    pub(crate) fn forget_plan(&mut self, origin: &Origin) -> bool {
        self.plans.remove(origin).is_some()
    }

    /// Forgets all plans, because their clients are disconnected.
    pub(crate) fn forget_plans(&mut self) {
        self.plans = Plans::default();
    }

    /// Answers a write whose transaction was just applied. `zxid` is the tree's last one.
    pub(crate) fn answer_write(
        &mut self,
        origin: &Origin,
        record: &TxnRecord,
        applied: &Applied,
        zxid: Zxid,
    ) {
        if is_refused_as_moved(&record.txn) {
            // The client is connected elsewhere: this connection is stale (ZOOKEEPER-710).
            return self.close_unanswered(origin, zxid);
        }
        let err = match record.txn {
            Txn::Multi(_) => ErrorCode::Ok,
            _ => ErrorCode::from_code(applied.err).unwrap_or(ErrorCode::SystemError),
        };
        if origin.plan.is_some() {
            return self.answer_clickhouse(origin, record, applied, err);
        }
        let close = origin.op == OpCode::CloseSession;
        self.reply(origin, close, |out| {
            let mut frame = Frame::reply(out, origin.xid, zxid, err);
            if err == ErrorCode::Ok {
                put_result(&record.txn, applied, frame.body());
            }
            frame.end();
            zxid
        });
    }

    fn answer_clickhouse(
        &mut self,
        origin: &Origin,
        record: &TxnRecord,
        applied: &Applied,
        err: ErrorCode,
    ) {
        let reply = self.plans.reply(origin, record, applied, err);
        let zxid = record.header.zxid;
        self.reply(origin, false, |out| {
            let mut frame = Frame::reply(out, origin.xid, zxid, reply.err);
            frame.body().extend_from_slice(&reply.body);
            frame.end();
            zxid
        });
        let items = &mut self.to_io[usize::from(origin.conn.io())].items;
        let Some(IoItem::Reply { effects, .. }) = items.last_mut() else {
            unreachable!("the reply was just queued")
        };
        *effects = reply.effects.map(Box::new);
    }

    /// Answers a read with what `serve` appends to the buffer.
    pub(crate) fn answer_read(
        &mut self,
        origin: &Origin,
        serve: impl FnOnce(&mut Vec<u8>) -> Served,
    ) {
        self.reply_with_splices(origin, false, |out| {
            let served = serve(out);
            (served.zxid, served.splices)
        });
    }

    /// Answers a sync whose request is `body`.
    pub(crate) fn answer_sync(&mut self, origin: &Origin, body: &[u8], limits: Limits, zxid: Zxid) {
        self.reply(origin, false, |out| put_sync(origin, body, limits, zxid, out));
    }

    /// Confirms the end of a local session, and closes its connection.
    pub(crate) fn answer_local_close(&mut self, origin: &Origin, zxid: Zxid) {
        self.reply(origin, true, |out| {
            Frame::reply(out, origin.xid, zxid, ErrorCode::Ok).end();
            zxid
        });
    }

    /// Answers a request with an error.
    pub(crate) fn refuse(&mut self, origin: &Origin, zxid: Zxid, err: ErrorCode) {
        self.reply(origin, false, |out| read::error(out, origin.xid, zxid, err).zxid);
    }

    /// Closes the connection in place of the reply to a request.
    pub(crate) fn close_unanswered(&mut self, origin: &Origin, zxid: Zxid) {
        self.reply(origin, true, |_| zxid);
    }

    /// Answers a handshake. Without a `session`, the connection is closed after the response.
    pub(crate) fn answer_handshake(
        &mut self,
        origin: &Origin,
        response: &ConnectResponse,
        session: Option<SessionId>,
    ) {
        let batch = self.batch_for(origin.conn);
        let mut frame = Frame::bare(&mut batch.bytes);
        response.encode(frame.body());
        let len = frame.end();
        batch.items.push(IoItem::Session {
            conn: origin.conn,
            len,
            session,
            timeout_ms: response.timeout_ms,
            received_us: origin.received_us,
        });
    }

    /// See [`IoItem::FollowEarlierRequests`].
    pub(crate) fn follow_earlier_requests(&mut self, conn: ConnId) {
        self.batch_for(conn).items.push(IoItem::FollowEarlierRequests { conn });
    }

    /// Tells I/O thread `io` that its read barriers up to `number` have ended.
    pub(crate) fn answer_read_barrier(&mut self, io: u16, number: u64, is_confirmed: bool) {
        assert!(self.events().is_empty(), "an event is queued before a reader sees its change");
        self.to_io[usize::from(io)].items.push(IoItem::ReadBarrier { number, is_confirmed });
    }

    pub(crate) fn close(&mut self, conn: ConnId, reason: CloseReason) {
        self.batch_for(conn).items.push(IoItem::Close { conn, reason });
    }

    /// Asks when a connection last sent something.
    pub(crate) fn ask_for_activity(&mut self, conn: ConnId) {
        self.batch_for(conn).items.push(IoItem::ReportActivity { conn });
    }

    /// Asks every I/O thread which of its connections have sent something.
    pub(crate) fn ask_for_active_conns(&mut self) {
        for batch in &mut self.to_io {
            batch.items.push(IoItem::ReportActive);
        }
    }

    /// Tells every I/O thread to stop or to resume sending to clients.
    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        for batch in &mut self.to_io {
            batch.items.push(IoItem::Pause(is_paused));
        }
    }

    /// The memory of the events that some connection has yet to send.
    pub(crate) fn event_bytes(&self) -> usize {
        self.fan_out.memory_bytes()
    }

    fn reply(&mut self, origin: &Origin, close: bool, put: impl FnOnce(&mut Vec<u8>) -> Zxid) {
        self.reply_with_splices(origin, close, |out| (put(out), Vec::new()));
    }

    fn reply_with_splices(
        &mut self,
        origin: &Origin,
        close: bool,
        put: impl FnOnce(&mut Vec<u8>) -> (Zxid, Vec<Splice>),
    ) {
        self.plans.remove(origin);
        let batch = self.batch_for(origin.conn);
        let start = batch.bytes.len();
        let (zxid, splices) = put(&mut batch.bytes);
        batch.items.push(IoItem::Reply {
            conn: origin.conn,
            len: batch.bytes.len() - start,
            splices,
            effects: None,
            op: origin.op,
            xid: origin.xid,
            zxid,
            received_us: origin.received_us,
            close,
        });
    }

    /// The batch for the connection's next item, which follows its events so far.
    fn batch_for(&mut self, conn: ConnId) -> &mut IoBatch {
        let batch = &mut self.to_io[usize::from(conn.io())];
        self.fan_out.mark(conn, batch.items.len());
        batch
    }
}

/// How many watchers an event has. Above [`COUNTED_EXACTLY_MAX`], a watcher with several matching
/// watches counts once for each.
fn watcher_count(event: &Event) -> usize {
    let sum = event.recipients.iter().map(|set| set.as_slice().len()).sum();
    if event.recipients.len() > 1 && sum <= COUNTED_EXACTLY_MAX {
        event.watchers().len()
    } else {
        sum
    }
}
