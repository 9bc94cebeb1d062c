//! Applying what is committed, and the replies that come of it.

use proto::jute::{Put, Reader};
use proto::{
    ConnectResponse, ErrorCode, Id, MultiHeader, OpCode, Request, Txn, TxnRecord, Zxid, planted,
};
use tree::{Applied, DataTree, Event, Watches};

use crate::io::IoItem;
use crate::read::{self, put_multi_error};
use crate::write::pending::{Origin, Pending};
use crate::{CloseReason, ConnId, Frame, IoBatch, Notice, Peer, Splice};

/// Up to this number the watchers of an event are counted exactly.
const COUNTED_EXACTLY_MAX: usize = 64;

impl Peer {
    /// Processes the next item of the pipeline.
    pub(crate) fn answer_in_turn(
        &mut self,
        pending: Pending,
        tree: &DataTree,
        watches: &mut Watches,
    ) {
        match pending {
            Pending::Read { origin, ids, body } => {
                self.fenced_read(origin, &ids, &body, tree, watches);
            }
            Pending::Refusal { origin, err } => {
                let zxid = tree.last_processed();
                self.reply(&origin, false, |out| read::error(out, origin.xid, zxid, err).zxid);
            }
            Pending::CloseLocal { origin } => {
                self.sessions.remove(origin.session);
                let zxid = tree.last_processed();
                self.reply(&origin, true, |out| {
                    Frame::reply(out, origin.xid, zxid, ErrorCode::Ok).end();
                    zxid
                });
            }
            // Transactions are applied, not answered.
            Pending::Txn { .. } => {}
        }
    }

    pub(crate) fn apply_txn(
        &mut self,
        record: &TxnRecord,
        origin: Option<Origin>,
        tree: &mut DataTree,
        watches: &mut Watches,
    ) {
        let header = &record.header;
        assert!(tree.last_processed() < header.zxid, "transactions apply in zxid order");
        self.recorder.record(record, tree);
        let ttl_count = tree.ttl_count();
        let mismatches = tree.digest_mismatches();
        let event_count = self.fan_out.events.len();
        let applied =
            tree.apply(header, &record.txn, record.digest, watches, &mut self.fan_out.events);
        planted!(EventMissed => if self.paused_epoch().is_some() {
            self.fan_out.events.truncate(event_count);
        });
        if tree.digest_mismatches() > mismatches {
            let count = tree.digest_mismatches();
            self.notices.push(Notice::DigestMismatch { zxid: header.zxid, count });
        }
        if tree.ttl_count() != ttl_count {
            self.notices.push(Notice::TtlNodes(tree.ttl_count() as i64 - ttl_count as i64));
        }
        self.note_access_change(&record.txn, tree);
        self.outstanding.applied(header.zxid);
        self.memory.applied(header.zxid);
        self.apply_to_sessions(record, origin.as_ref());
        if let Some(origin) = origin {
            self.answer(&origin, record, &applied, tree.last_processed());
        }
    }

    /// Hands the events since the last call to their connections.
    pub(crate) fn distribute_events(&mut self) {
        if self.fan_out.events.is_empty() {
            return;
        }
        let counts = self.fan_out.events.iter().map(|event| (event.kind, watcher_count(event)));
        self.notices.push(Notice::WatchesTriggered(counts.collect()));
        self.fan_out.finish(&mut self.to_io);
    }

    fn apply_to_sessions(&mut self, record: &TxnRecord, origin: Option<&Origin>) {
        let session = record.header.client_id;
        match &record.txn {
            Txn::CreateSession { timeout_ms } => {
                self.sessions.commit(session, *timeout_ms, self.now.monotonic_ms);
            }
            Txn::CloseSession { .. } => {
                if let Some(left) = self.sessions.replace_left(session, None) {
                    self.close(left, CloseReason::Expired);
                }
                let conn = self.sessions.end(session, self.now.monotonic_ms);
                // The client that asked is answered first and then closed.
                let asked = origin.map(|origin| origin.conn);
                if let Some(conn) = conn.filter(|conn| Some(*conn) != asked) {
                    self.close(conn, CloseReason::Expired);
                }
            }
            _ => {}
        }
    }

    fn answer(&mut self, origin: &Origin, record: &TxnRecord, applied: &Applied, zxid: Zxid) {
        if origin.op == OpCode::CreateSession {
            return match record.txn {
                Txn::CreateSession { timeout_ms } => self.session_reply(origin, true, timeout_ms),
                _ => self.refuse_session(origin),
            };
        }
        let err = match (&record.txn, ErrorCode::from_code(applied.err)) {
            (Txn::Multi(_), _) => ErrorCode::Ok,
            (_, code) => code.unwrap_or(ErrorCode::SystemError),
        };
        if is_refused_as_moved(&record.txn) {
            // The client is connected elsewhere: this connection is stale (ZOOKEEPER-710).
            return self.reply(origin, true, |_| zxid);
        }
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

    fn fenced_read(
        &mut self,
        origin: Origin,
        ids: &[Id],
        body: &[u8],
        tree: &DataTree,
        mut watches: &mut Watches,
    ) {
        if origin.op == OpCode::Sync {
            let limits = self.settings.limits;
            self.reply(&origin, false, |out| {
                put_sync(&origin, body, limits, tree.last_processed(), out)
            });
            return;
        }
        let rules = self.rules.clone();
        let client = read::Client {
            conn: origin.conn,
            session: origin.session,
            ids,
            rules: &rules,
            limits: self.settings.limits,
            dialect: self.settings.dialect,
            grant_cache: None,
            has_read_features: origin.has_read_features,
        };
        let min_bytes = self.settings.shared_min_bytes;
        self.reply_with_splices(&origin, false, |out| {
            let request = (origin.xid, origin.op, body);
            let served = read::serve_shared(tree, &mut watches, &client, request, min_bytes, out);
            (served.zxid, served.splices)
        });
    }

    pub(crate) fn snapshot(&mut self, tree: &mut DataTree) {
        if std::mem::take(&mut self.snapshots.ended) {
            self.ended_snapshot = Some(tree.end_snapshot());
            self.snapshots.finish();
        }
        if !self.is_tree_decided() || !self.snapshots.start() {
            return;
        }
        if let Some(plan) = tree.begin_snapshot() {
            self.snapshot = Some(crate::Snapshot { plan, sessions: self.sessions.committed() });
        }
    }

    // Outputs.

    pub(crate) fn reply(
        &mut self,
        origin: &Origin,
        close: bool,
        put: impl FnOnce(&mut Vec<u8>) -> Zxid,
    ) {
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

    pub(crate) fn session_reply(&mut self, origin: &Origin, valid: bool, timeout_ms: i32) {
        let read_only = origin.with_read_only.then_some(self.is_read_only());
        let response = if valid {
            ConnectResponse {
                timeout_ms,
                session_id: origin.session,
                password: self.session_password(origin.session),
                read_only,
            }
        } else {
            ConnectResponse::refused(read_only)
        };
        let batch = self.batch_for(origin.conn);
        let mut frame = Frame::bare(&mut batch.bytes);
        response.encode(frame.body());
        let len = frame.end();
        batch.items.push(IoItem::Session {
            conn: origin.conn,
            len,
            session: valid.then_some(origin.session),
            timeout_ms,
            received_us: origin.received_us,
        });
    }

    pub(crate) fn close(&mut self, conn: ConnId, reason: CloseReason) {
        self.item(conn, IoItem::Close { conn, reason });
    }

    pub(crate) fn item(&mut self, conn: ConnId, item: IoItem) {
        self.batch_for(conn).items.push(item);
    }

    /// The batch for the connection's next item, which follows its events so far.
    fn batch_for(&mut self, conn: ConnId) -> &mut IoBatch {
        let batch = &mut self.to_io[usize::from(conn.io())];
        self.fan_out.mark(conn, batch.items.len());
        batch
    }
}

/// In a large number, a watcher with several matching watches counts for each.
fn watcher_count(event: &Event) -> usize {
    let sum = event.recipients.iter().map(|set| set.as_slice().len()).sum();
    if event.recipients.len() > 1 && sum <= COUNTED_EXACTLY_MAX {
        event.watchers().len()
    } else {
        sum
    }
}

/// Appends the body of a successful write's reply.
fn put_result(txn: &Txn, applied: &Applied, out: &mut Vec<u8>) {
    match txn {
        Txn::Create(_) => {
            out.put_string(applied.path.as_deref());
            if applied.op != OpCode::Create.code() {
                put_stat(applied, out);
            }
        }
        Txn::SetData { .. } | Txn::SetAcl { .. } => put_stat(applied, out),
        Txn::Reconfig { data, .. } => {
            out.put_buffer(data.bytes());
            put_stat(applied, out);
        }
        Txn::Multi(_) => put_multi_results(applied, out),
        _ => {}
    }
}

pub(crate) fn put_multi_results(applied: &Applied, out: &mut Vec<u8>) {
    applied.parts.iter().for_each(|part| put_multi_result(part, out));
    MultiHeader::END.encode(out);
}

pub(crate) fn put_multi_result(part: &Applied, out: &mut Vec<u8>) {
    let op = OpCode::from_code(part.op);
    // Every create that replies with a stat is reported as create2.
    let shown = match op {
        Some(OpCode::CreateTtl | OpCode::CreateContainer) => OpCode::Create2.code(),
        Some(OpCode::Error) => return put_multi_error(part.err, out),
        _ => part.op,
    };
    MultiHeader { op: shown, done: false, err: 0 }.encode(out);
    match op {
        Some(OpCode::Create) => out.put_string(part.path.as_deref()),
        Some(OpCode::Create2 | OpCode::CreateTtl | OpCode::CreateContainer) => {
            out.put_string(part.path.as_deref());
            put_stat(part, out);
        }
        Some(OpCode::SetData) => put_stat(part, out),
        _ => {}
    }
}

fn put_stat(applied: &Applied, out: &mut Vec<u8>) {
    applied.stat.unwrap_or_default().encode(out);
}

fn put_sync(
    origin: &Origin,
    body: &[u8],
    limits: proto::jute::Limits,
    zxid: Zxid,
    out: &mut Vec<u8>,
) -> Zxid {
    let mut reader = Reader::with_limits(body, limits);
    match Request::decode(OpCode::Sync, &mut reader) {
        Ok(Request::Sync { path }) => {
            let mut frame = Frame::reply(out, origin.xid, zxid, ErrorCode::Ok);
            frame.body().put_string(path.as_deref());
            frame.end();
            zxid
        }
        _ => read::error(out, origin.xid, zxid, ErrorCode::MarshallingError).zxid,
    }
}

/// Whether the leader has refused a request because its session was at another server.
pub(crate) fn is_refused_as_moved(txn: &Txn) -> bool {
    match txn {
        Txn::Error { code } => *code == ErrorCode::SessionMoved.code(),
        Txn::Multi(parts) => parts.iter().any(is_refused_as_moved),
        _ => false,
    }
}
