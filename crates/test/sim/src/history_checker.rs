//! Checks what clients saw against the committed history.
//!
//! The order needs no search: every write has a zxid, and every answer the zxid of the state it
//! saw. One walk over the committed transactions with a tree of its own gives the bytes that each
//! client must have received: the answers to its reads and its events, in order.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use peer::auth::Rules;
use peer::{ConnId, Frame, read};
use proto::clickhouse::Dialect;
use proto::jute::Put;
use proto::{
    CreateKind, ErrorCode, Id, MultiHeader, OpCode, ReplyHeader, Request, SessionId, Txn,
    TxnHeader, TxnRecord, Zxid, xid,
};
use tree::{Applied, DataTree, Watches};

use crate::client::rules;
use crate::drive::tree_options;
use crate::entry::Entry;
use crate::event_acls::{EventAcls, check_restored, may_read};
use crate::history::{Answer, Call, History, Received};
use crate::reference_model::{clickhouse_reply, decide};

/// A rule and how it was broken.
pub(crate) type Verdict = Result<(), (&'static str, String)>;

/// Walks over everything committed.
pub(crate) struct HistoryChecker<'a> {
    history: &'a History,
    tree: DataTree,
    watches: Watches,
    rules: Rules,
    event_acls: EventAcls,
    /// The identities of each connection.
    ids: BTreeMap<u64, &'a [Id]>,
    /// The writes whose transaction has not been seen yet, by connection and xid.
    writes: BTreeMap<(u64, i32), &'a Call>,
    /// The connections on which each session has written.
    writers: BTreeMap<SessionId, BTreeSet<u64>>,
    /// Unanswered writes that fit a transaction which was attributed to another connection.
    maybe_done: BTreeSet<(u64, i32)>,
    /// The zxid of the first write that succeeded on each connection of a session.
    answered: BTreeMap<(SessionId, u64), Zxid>,
    /// Answered reads by the state they saw.
    reads: BTreeMap<Zxid, Vec<usize>>,
    /// The frames that a connection must have received, without answers to writes.
    expected: BTreeMap<u64, Vec<Vec<u8>>>,
    sessions: BTreeSet<SessionId>,
    closed: BTreeSet<SessionId>,
    /// Whether there are sessions without a transaction.
    has_local_sessions: bool,
    has_memory_limit: bool,
}

/// The expected final state of all servers.
pub(crate) struct End {
    pub(crate) tree: DataTree,
    /// The sessions that are open.
    pub(crate) sessions: BTreeSet<SessionId>,
    pub(crate) event_acls: EventAcls,
}

/// Checks the whole history.
pub(crate) fn check_history(
    committed: &[Entry],
    history: &History,
    has_local_sessions: bool,
    checks_digests: bool,
    has_memory_limit: bool,
) -> Result<End, (&'static str, String)> {
    let mut check_history = HistoryChecker::new(history, has_local_sessions, has_memory_limit);
    check_history.answer_reads(Zxid::ZERO)?;
    for entry in committed {
        let mut record = entry.decode().map_err(|why| ("M5 readable", why))?;
        record.digest = record.digest.filter(|_| checks_digests);
        check_history.apply(&record)?;
        check_history.answer_reads(entry.zxid)?;
    }
    check_history.all_writes_found()?;
    check_history.streams()?;
    let HistoryChecker { tree, sessions, event_acls, .. } = check_history;
    event_acls.check_replay(&tree)?;
    Ok(End { tree, sessions, event_acls })
}

/// The frames in a server's output, without their lengths.
pub(crate) fn frames(mut output: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, behind) = output.split_first_chunk::<4>()?;
        let frame;
        (frame, output) = behind.split_at(u32::from_be_bytes(*length) as usize);
        Some(frame)
    })
}

impl<'a> HistoryChecker<'a> {
    fn new(history: &'a History, has_local_sessions: bool, has_memory_limit: bool) -> Self {
        let (mut writes, mut answered) = (BTreeMap::new(), BTreeMap::new());
        let mut writers: BTreeMap<SessionId, BTreeSet<u64>> = BTreeMap::new();
        let mut reads: BTreeMap<Zxid, Vec<usize>> = BTreeMap::new();
        let decided = |call: &Call| !history.undecided.contains(&call.conn);
        for call in &history.calls {
            if call.is_write() && decided(call) {
                writes.insert((call.conn, call.xid), call);
                writers.entry(call.session).or_default().insert(call.conn);
                if let Some(answer) = call.answer.as_ref().filter(|answer| answer.err == 0) {
                    answered.entry((call.session, call.conn)).or_insert(answer.zxid);
                }
            }
        }
        for heard in history.heard.values().flatten() {
            if let Received::Answer(number) = heard
                && let call = &history.calls[*number]
                && !call.is_write()
                && decided(call)
                && call.op != OpCode::Sync
                && let Some(answer) = &call.answer
            {
                reads.entry(answer.zxid).or_default().push(*number);
            }
        }
        HistoryChecker {
            history,
            tree: DataTree::new(tree_options()),
            watches: Watches::with_seed(1),
            rules: rules(),
            event_acls: EventAcls::default(),
            ids: history.calls.iter().map(|call| (call.conn, &*call.ids)).collect(),
            writes,
            writers,
            maybe_done: BTreeSet::new(),
            answered,
            reads,
            expected: BTreeMap::new(),
            sessions: BTreeSet::new(),
            closed: BTreeSet::new(),
            has_local_sessions,
            has_memory_limit,
        }
    }

    fn apply(&mut self, record: &TxnRecord) -> Verdict {
        let zxid = record.header.zxid;
        let call = self.take_write(record)?;
        self.event_acls.record(record, &self.tree);
        let before = self.tree.digest_mismatches();
        let mut events = Vec::new();
        let digest = record.digest;
        let applied =
            self.tree.apply(&record.header, &record.txn, digest, &mut self.watches, &mut events);
        if self.tree.digest_mismatches() != before {
            return Err(("T2 digest", format!("{zxid} {:?} carries a wrong digest", record.txn)));
        }
        for event in events {
            let mut frame = Vec::new();
            Frame::event(&mut frame, event.zxid, event.kind, &event.path);
            for watcher in
                event.watchers().into_iter().filter(|it| may_read(&event.acl, self.ids[&it.0]))
            {
                self.expected.entry(watcher.0).or_default().push(frame[4..].to_vec());
            }
        }
        self.session(record)?;
        call.map_or(Ok(()), |call| check_write(call, record, &applied))
    }

    /// Finds the write that the transaction is the right result of; `None` for a server's own.
    ///
    /// Several connections of a session may have used the xid. A write that was answered with this
    /// zxid is the one, and otherwise it is the oldest that fits.
    fn take_write(
        &mut self,
        record: &TxnRecord,
    ) -> Result<Option<&'a Call>, (&'static str, String)> {
        let TxnHeader { zxid, client_id: session, cxid, .. } = record.header;
        if matches!(cxid, 0 | xid::SESSION_MOVE) || is_read_barrier(&record.txn) {
            return Ok(None);
        }
        let conns = self.writers.get(&session).into_iter().flatten();
        let mut calls: Vec<&Call> =
            conns.filter_map(|conn| self.writes.get(&(*conn, cxid)).copied()).collect();
        let is_answered = calls.iter().any(|call| call.result_zxid() == Some(zxid));
        calls.retain(|call| call.result_zxid() == is_answered.then_some(zxid));

        let mut violation = None;
        calls.retain(|call| {
            violation = self.decision(call, record).and_then(|()| self.order(call, record)).err();
            violation.is_none()
        });
        let Some((oldest, others)) = calls.split_first() else {
            let what = format!("{zxid} of {session} is nobody's, or done twice: {record:?}");
            return Err(violation.unwrap_or(("C7 at most once", what)));
        };
        self.maybe_done.extend(others.iter().map(|call| (call.conn, cxid)));
        Ok(self.writes.remove(&(oldest.conn, cxid)))
    }

    /// A write takes effect after all earlier ones of its connection, and before those of its
    /// session's later connections.
    fn order(&self, call: &Call, record: &TxnRecord) -> Verdict {
        let zxid = record.header.zxid;
        if zxid <= call.floor {
            let what = format!("{zxid} was asked for after {} was answered: {call}", call.floor);
            return Err(("C2 real time order", what));
        }
        if has_failed(&record.txn) {
            return Ok(());
        }
        let mut earlier = self.writes.range((call.conn, 0)..(call.conn, call.xid));
        if let Some((_, skipped)) = earlier.rfind(|(key, _)| !self.maybe_done.contains(key))
            && skipped.answer.is_none()
        {
            return Err(("K3 no gap", format!("{zxid} is {call}, without {skipped}")));
        }
        let mut later =
            self.answered.range((call.session, call.conn + 1)..=(call.session, u64::MAX));
        match later.find(|(_, seen)| **seen < zxid) {
            Some(((_, conn), seen)) => {
                Err(("K4 no stale write", format!("{zxid} is {call}, after {seen} on {conn}")))
            }
            None => Ok(()),
        }
    }

    /// Checks that the leader's transaction is what the preceding tree requires for the request.
    fn decision(&self, call: &Call, record: &TxnRecord) -> Verdict {
        if is_about_session(&record.txn) {
            return Ok(());
        }
        if call.op == OpCode::Reconfig {
            let fits = matches!(record.txn, Txn::Reconfig { .. } | Txn::Error { .. });
            let wrong = || ("C2 decisions", format!("{record:?} is no result of {call}"));
            return fits.then_some(()).ok_or_else(wrong);
        }
        let request = Request::decode_in(
            Dialect::ClickHouse,
            call.op,
            &mut proto::jute::Reader::new(&call.body),
        )
        .map_err(|why| ("M5 readable", format!("{why}: {call}")))?;
        let wanted = decide(&self.tree, (call.session, &call.ids), &request);
        let is_right = match &record.txn {
            // Not every server writes down the ephemerals.
            Txn::CloseSession { paths: None } => call.op == OpCode::CloseSession,
            txn if is_out_of_memory(txn) => self.has_memory_limit && may_grow(&wanted),
            txn => *txn == wanted,
        };
        let zxid = record.header.zxid;
        let wrong = || format!("{zxid} {:?} is not {wanted:?}: {call}", record.txn);
        is_right.then_some(()).ok_or_else(|| ("C2 decisions", wrong()))
    }

    fn session(&mut self, record: &TxnRecord) -> Verdict {
        let (zxid, session) = (record.header.zxid, record.header.client_id);
        match &record.txn {
            Txn::CreateSession { .. } => {
                let is_new = !self.closed.contains(&session) && self.sessions.insert(session);
                let twice = || ("S7 unique ids", format!("session {session} twice, at {zxid}"));
                return is_new.then_some(()).ok_or_else(twice);
            }
            Txn::CloseSession { .. } => {
                self.sessions.remove(&session);
                self.closed.insert(session);
                if let Some(path) = self.tree.ephemerals(session).next() {
                    let what = format!("{path} outlives its session {session}, closed at {zxid}");
                    return Err(("S2 ephemeral lifetime", what));
                }
            }
            txn if has_failed(txn) || is_read_barrier(txn) => {}
            txn if session != SessionId(0) && !self.may_write(session) => {
                let what = format!("{zxid} {txn:?} of session {session}, which is not open");
                return Err(("S3 no late write", what));
            }
            _ => {}
        }
        Ok(())
    }

    /// A session that no transaction began is known to one server only, and owns nothing.
    fn may_write(&self, session: SessionId) -> bool {
        let is_local = self.has_local_sessions
            && !self.closed.contains(&session)
            && self.tree.ephemerals(session).next().is_none();
        self.sessions.contains(&session) || is_local
    }

    /// Answers the reads that saw the present state, as the servers had to.
    fn answer_reads(&mut self, zxid: Zxid) -> Verdict {
        for number in self.reads.remove(&zxid).unwrap_or_default() {
            let call = &self.history.calls[number];
            let client = read::Client {
                conn: ConnId(call.conn),
                session: call.session,
                ids: &call.ids,
                rules: &self.rules,
                limits: proto::jute::Limits::default(),
                dialect: Dialect::ZooKeeper,
                grant_cache: None,
                has_read_features: false,
            };
            let (mut watches, mut out) = (&mut self.watches, Vec::new());
            read::serve(&self.tree, &mut watches, &client, call.xid, call.op, &call.body, &mut out);
            check_restored(&out, &self.tree, &call.ids)?;
            self.expected.entry(call.conn).or_default().extend(frames(&out).map(Vec::from));
        }
        Ok(())
    }

    fn all_writes_found(&self) -> Verdict {
        for call in self.writes.values() {
            if call.op == OpCode::CloseSession && self.may_write(call.session) {
                // A session that only one server knew ends without a transaction.
                continue;
            }
            if let Some(zxid) = call.result_zxid() {
                return Err(("C8 never lost", format!("{zxid} is nowhere: {call}")));
            }
        }
        if let Some((zxid, calls)) = self.reads.first_key_value() {
            let call = &self.history.calls[calls[0]];
            return Err(("C6 no future", format!("a read saw {zxid}, which never was: {call}")));
        }
        Ok(())
    }

    /// The events of a `setWatches` precede its reply, and only that names the state which they are about.
    fn is_of_open_set_watches(&self, conn: u64, event: &[u8]) -> bool {
        // The reply header, the type and the state precede the path and its length.
        let path = &event[24..];
        self.history.calls.iter().any(|call| {
            (call.conn, call.op) == (conn, OpCode::SetWatches2)
                && call.answer.is_none()
                && call.body.windows(path.len()).any(|part| part == path)
        })
    }

    /// What each connection received is a prefix of what it had to receive.
    fn streams(&self) -> Verdict {
        let is_decided = |(conn, _): &(&u64, _)| !self.history.undecided.contains(conn);
        for (conn, heard) in self.history.heard.iter().filter(is_decided) {
            let nothing = Vec::new();
            let mut expected = self.expected.get(conn).unwrap_or(&nothing).iter();
            for heard in heard {
                let (frame, call) = match heard {
                    Received::Event(frame) => (frame, None),
                    Received::Answer(number) => {
                        let call = &self.history.calls[*number];
                        let Some(Answer { frame, .. }) = &call.answer else { continue };
                        if call.is_write() || call.op == OpCode::Sync {
                            continue;
                        }
                        (frame, Some(call))
                    }
                };
                let wanted = expected.next();
                if wanted.is_none() && call.is_none() && self.is_of_open_set_watches(*conn, frame) {
                    continue;
                }
                if !wanted.is_some_and(|wanted| is_same(call, wanted, frame)) {
                    let call = call.map_or("an event".to_owned(), |call| call.to_string());
                    let wanted = wanted.map_or("nothing".to_owned(), |frame| show(frame));
                    let what = format!("got {} for {call}, expected {wanted}", show(frame));
                    return Err(("C5 W1-W4 reads and events", what));
                }
            }
        }
        Ok(())
    }
}

/// Checks that a write's reply has its own zxid and its result.
fn check_write(call: &Call, record: &TxnRecord, applied: &Applied) -> Verdict {
    let zxid = record.header.zxid;
    let Some(answer) = &call.answer else { return Ok(()) };
    let err = match &record.txn {
        Txn::Error { code } => *code,
        _ => 0,
    };
    let mut body = Vec::new();
    if let Some(reply) = clickhouse_reply(call, &record.txn, applied, put_result) {
        body = reply;
    } else if err == 0 {
        put_result(&record.txn, applied, &mut body);
    }
    let is_right = answer.zxid == zxid && answer.err == err && answer.frame[16..] == body;
    if !is_right && answer.err != ErrorCode::ConnectionLoss.code() {
        let what = format!("{call} became {zxid} {:?} with {}", record.txn, body.escape_ascii());
        return Err(("C2 linearizable writes", what));
    }
    Ok(())
}

fn put_result(txn: &Txn, applied: &Applied, out: &mut Vec<u8>) {
    let stat = applied.stat.unwrap_or_default();
    match txn {
        Txn::Create(create) => {
            out.put_string(applied.path.as_deref());
            if !matches!(create.kind, CreateKind::Create { .. }) {
                stat.encode(out);
            }
        }
        Txn::SetData { .. } | Txn::SetAcl { .. } => stat.encode(out),
        Txn::Reconfig { data, .. } => {
            out.put_buffer(data.bytes());
            stat.encode(out);
        }
        Txn::Multi(parts) => {
            // One part that failed makes all of them errors, with 0 where nothing was wrong.
            let has_failed = has_failed(txn);
            for (txn, applied) in parts.iter().zip(&applied.parts) {
                let op = match txn.op() {
                    _ if has_failed => OpCode::Error,
                    // Every create that replies with a stat is reported as create2.
                    OpCode::CreateTtl | OpCode::CreateContainer => OpCode::Create2,
                    op => op,
                };
                MultiHeader { op: op.code(), done: false, err: applied.err }.encode(out);
                if has_failed { out.put_i32(applied.err) } else { put_result(txn, applied, out) }
            }
            MultiHeader::END.encode(out);
        }
        _ => {}
    }
}

/// Whether the leader refused whatever the session would ask for.
fn is_about_session(txn: &Txn) -> bool {
    let codes = [ErrorCode::SessionExpired, ErrorCode::SessionMoved, ErrorCode::UnknownSession];
    match txn {
        Txn::Error { code } => codes.iter().any(|known| known.code() == *code),
        Txn::Multi(parts) => parts.iter().any(is_about_session),
        _ => false,
    }
}

fn is_out_of_memory(txn: &Txn) -> bool {
    match txn {
        Txn::Error { code } => *code == peer::OUT_OF_MEMORY.code(),
        Txn::Multi(parts) => parts.iter().any(is_out_of_memory),
        _ => false,
    }
}

/// Only such a write may be refused for its memory: never a deletion, or one with another error.
fn may_grow(txn: &Txn) -> bool {
    match txn {
        Txn::Create(_) | Txn::SetData { .. } | Txn::SetAcl { .. } => true,
        Txn::Multi(parts) => !has_failed(txn) && parts.iter().any(may_grow),
        _ => false,
    }
}

/// Simulated clients send no empty multi.
fn is_read_barrier(txn: &Txn) -> bool {
    matches!(txn, Txn::Multi(parts) if parts.is_empty())
}

/// Whether nothing changed.
fn has_failed(txn: &Txn) -> bool {
    match txn {
        Txn::Error { .. } => true,
        Txn::Multi(parts) => parts.iter().any(|part| matches!(part, Txn::Error { .. })),
        _ => false,
    }
}

/// Children and ephemerals may come in any order: that of a tree which was read from a snapshot is another one.
fn is_same(call: Option<&Call>, wanted: &[u8], frame: &[u8]) -> bool {
    use OpCode::{GetChildren, GetChildren2, GetEphemerals};
    let is_list =
        call.is_some_and(|it| matches!(it.op, GetChildren | GetChildren2 | GetEphemerals));
    let sorted = |frame: &[u8]| {
        let mut reader = proto::jute::Reader::new(&frame[ReplyHeader::LEN..]);
        let mut names = reader.vector(|r| r.string().map(|name| name.map(Cow::into_owned))).ok()?;
        names.iter_mut().for_each(|names| names.sort_unstable());
        Some((names, reader.remaining().to_vec()))
    };
    wanted == frame || (is_list && wanted[..16] == frame[..16] && sorted(wanted) == sorted(frame))
}

fn show(frame: &[u8]) -> String {
    frame.escape_ascii().to_string()
}
