//! Attributes requests and replies to clients and paths, for `oxkeeper top`. Most requests cost a
//! few additions here, and nothing else.

use std::collections::VecDeque;
use std::sync::Arc;

use peer::ConnId;
use peer::auth::Rules;
use proto::jute::Reader;
use proto::{OpClass, OpCode, RequestHeader};

use crate::clients::connection::state::Conn;
use crate::clients::io::thread::IoThread;
use crate::clients::requests::handler::{Asked, RequestHandler};
use crate::observe::load::{ClientLabel, Recorder, Usage, for_each_part, subtrees};

/// Of a larger multi, this many parts stand for all.
const SAMPLED_PARTS_MAX: usize = 16;

/// The load that one I/O thread has seen and not yet published.
#[derive(Default)]
pub(in crate::clients) struct ThreadLoad {
    recorder: Recorder,
    /// The connections with usage that the recorder has not got yet.
    active: Vec<ConnId>,
}

impl ThreadLoad {
    /// When the thread must wake up to publish the load.
    pub(in crate::clients) fn next_ms(&self) -> Option<i64> {
        let has_usage = !self.active.is_empty() || !self.recorder.is_empty();
        has_usage.then(|| self.recorder.end_ms())
    }
}

/// The load of one connection that its thread's recorder has not got yet.
#[derive(Debug, Default)]
pub(in crate::clients) struct ConnLoad {
    usage: Usage,
    /// The connection is in [`ThreadLoad::active`].
    is_active: bool,
    /// The client's name in reports, with the number of identities that it was made from.
    label: Option<(Arc<ClientLabel>, usize)>,
    /// Sampled requests that the core has yet to answer.
    samples: VecDeque<Sample>,
}

impl ConnLoad {
    /// Has the label made anew, because identities were replaced.
    pub(in crate::clients) fn forget_label(&mut self) {
        self.label = None;
    }
}

/// A sampled request, whose paths share its reply equally.
#[derive(Debug)]
struct Sample {
    xid: i32,
    paths: Vec<Box<str>>,
    weight: u64,
}

impl RequestHandler<'_> {
    /// Accounts for a frame that has been answered with `reply_bytes`, or forwarded.
    #[inline]
    pub(in crate::clients) fn account(
        &mut self,
        conn: &mut Conn,
        frame: &[u8],
        reply_bytes: usize,
    ) {
        self.usage(conn).bytes_in += 4 + frame.len() as u64;
        let mut reader = Reader::new(frame);
        let Ok(header) = RequestHeader::decode(&mut reader) else { return };
        let is_request = conn.lifecycle.is_ready();
        let Some(op) = OpCode::from_code(header.op).filter(|_| is_request) else { return };
        let xid = header.xid;
        let body = reader.remaining();
        self.note_dialect(conn, op, body);
        conn.load.usage += Usage::of_request(op, body);
        let reply = (conn.fence.with_core() == 0).then_some(reply_bytes);
        if let Some(limits) = &mut conn.tenant_limits {
            limits.taken(xid, reply, self.now_us);
        }
        if op.class() == OpClass::Auth {
            return self.bind_limits(conn);
        }
        match self.load.recorder.weight(frame.len() + reply_bytes) {
            0 => {}
            weight => self.sample(conn, Asked { xid, op, body }, reply, weight),
        }
    }

    /// Accounts for the core's reply to the connection's oldest request.
    #[inline]
    pub(in crate::clients) fn account_reply(&mut self, conn: &mut Conn, xid: i32, bytes: usize) {
        if let Some(limits) = &mut conn.tenant_limits {
            limits.answered(xid, bytes, self.now_us);
        }
        if let Some(sample) = conn.load.samples.pop_front_if(|sample| sample.xid == xid) {
            self.add_reply(&sample, bytes);
        }
    }

    /// Accounts for the nodes that recursive removals have deleted besides those that they name.
    pub(in crate::clients) fn account_removed(&mut self, conn: &mut Conn, paths: &[Arc<str>]) {
        self.usage(conn).writes += paths.len() as u64;
        if let (Some(table), Some(limits)) = (&self.tenant_table, &conn.tenant_limits) {
            limits.charge_writes(table, paths, self.now_us);
        }
    }

    /// Accounts for replies and events that have been written to the socket.
    #[inline]
    pub(in crate::clients) fn account_sent(&mut self, conn: &mut Conn, bytes: usize) {
        self.usage(conn).bytes_out += bytes as u64;
    }

    /// Keeps the usage of a closed connection.
    pub(in crate::clients) fn account_closed(&mut self, conn: &mut Conn) {
        self.record(conn);
    }

    /// Counts a delay or refusal for the connection and for the first path of its request.
    pub(in crate::clients) fn account_limited(
        &mut self,
        conn: &mut Conn,
        op: OpCode,
        body: &[u8],
        usage: Usage,
    ) {
        *self.usage(conn) += usage;
        let mut first = None;
        for_each_part(op, body, |part| first = first.or(Some(part.path)));
        self.load.recorder.add_path(first.unwrap_or_default(), usage);
    }

    #[inline]
    fn usage<'c>(&mut self, conn: &'c mut Conn) -> &'c mut Usage {
        if !conn.load.is_active {
            conn.load.is_active = true;
            self.load.active.push(conn.id);
        }
        &mut conn.load.usage
    }

    /// Counts a request `weight` times for its paths. `reply_bytes` is `None` if it was forwarded.
    #[cold]
    fn sample(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        reply_bytes: Option<usize>,
        weight: u64,
    ) {
        let Asked { xid, op, body } = request;
        let mut count = 0_usize;
        let mut at = 0;
        for_each_part(op, body, |_| count += 1);
        let step = count.div_ceil(SAMPLED_PARTS_MAX);
        let mut paths = Vec::new();
        for_each_part(op, body, |part| {
            if at % step == 0 {
                let weight = weight * step.min(count - at) as u64;
                let usage =
                    Usage { bytes_in: part.bytes() * weight, ..Usage::of_operations(op, weight) };
                self.load.recorder.add_path(part.path, usage);
                let path: Box<str> = subtrees(part.path).last().unwrap_or_default().into();
                self.load.recorder.add_use(conn.session_id(), path.clone(), usage);
                paths.push(path);
            }
            at += 1;
        });
        let sample = Sample { xid, paths, weight };
        match reply_bytes {
            Some(bytes) => self.add_reply(&sample, bytes),
            None => conn.load.samples.push_back(sample),
        }
    }

    fn add_reply(&mut self, sample: &Sample, bytes: usize) {
        for path in &sample.paths {
            let bytes_out = bytes as u64 * sample.weight / sample.paths.len() as u64;
            self.load.recorder.add_path(path.as_bytes(), Usage { bytes_out, ..Usage::default() });
        }
    }

    fn record(&mut self, conn: &mut Conn) {
        if std::mem::take(&mut conn.load.is_active) {
            let usage = std::mem::take(&mut conn.load.usage);
            self.load.recorder.add_client(label(conn, &self.shared.rules), usage);
        }
    }
}

impl IoThread<'_> {
    /// Publishes the load of a second that is over. It runs first in a round.
    pub(in crate::clients) fn publish_load_if_due(&mut self) {
        if self.now_ms() >= self.handler.load.recorder.end_ms() {
            self.publish_load();
        }
    }

    /// Brings the server's history up to date, and lists the connections that have a session.
    pub(in crate::clients) fn describe_load(&mut self) -> Vec<(ConnId, Arc<ClientLabel>)> {
        self.publish_load();
        let conns = self
            .conns
            .values_mut()
            .filter(|conn| conn.lifecycle.session().is_some() && !conn.lifecycle.has_moved());
        conns.map(|conn| (conn.id, label(conn, &self.shared.rules).clone())).collect()
    }

    fn publish_load(&mut self) {
        for id in std::mem::take(&mut self.handler.load.active) {
            if let Some(conn) = self.conns.get_mut(&id) {
                self.handler.record(conn);
            }
        }
        let now_ms = self.now_ms();
        self.handler.load.recorder.publish(&self.clients.load.history, now_ms);
    }
}

fn label<'c>(conn: &'c mut Conn, rules: &Rules) -> &'c Arc<ClientLabel> {
    let session = conn.session_id();
    let count = conn.identities.ids().len();
    conn.load.label.take_if(|(label, ids)| label.session != session || *ids != count);
    let new = || {
        let label = ClientLabel::new(session, conn.address, conn.identities.ids(), rules);
        (Arc::new(ClientLabel { is_console: conn.identities.is_http_caller(), ..label }), count)
    };
    &conn.load.label.get_or_insert_with(new).0
}
