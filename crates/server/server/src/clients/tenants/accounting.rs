//! Attributes requests and replies. Most requests cost a few additions here, and nothing else.

use std::sync::Arc;

use peer::ConnId;
use peer::auth::Rules;
use proto::jute::Reader;
use proto::{OpClass, OpCode, RequestHeader};

use super::admission::Asked;
use crate::clients::connection::state::{Conn, Phase};
use crate::clients::io::thread::IoThread;
use crate::clients::requests::handler::RequestHandler;
use crate::observe::load::{ClientLabel, Usage, for_each_part, subtrees};

/// Of a larger multi, this many parts stand for all.
const SAMPLED_PARTS_MAX: usize = 16;

/// A sampled request, whose paths share its reply equally.
#[derive(Debug)]
pub(super) struct Sample {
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
        let is_request = conn.phase == Phase::Ready;
        let Some(op) = OpCode::from_code(header.op).filter(|_| is_request) else { return };
        let (xid, body) = (header.xid, reader.remaining());
        self.note_dialect(conn, op, body);
        conn.tenant.usage += Usage::of_request(op, body);
        let reply = (conn.fence.with_core() == 0).then_some(reply_bytes);
        if let Some(limits) = &mut conn.tenant.limits {
            limits.taken(xid, reply, self.now_us);
        }
        if op.class() == OpClass::Auth {
            return self.bind_limits(conn);
        }
        match self.tenants.recorder.weight(frame.len() + reply_bytes) {
            0 => {}
            weight => self.sample(conn, Asked { xid, op, body }, reply, weight),
        }
    }

    /// Accounts for the core's reply to the connection's oldest request.
    #[inline]
    pub(in crate::clients) fn account_reply(&mut self, conn: &mut Conn, xid: i32, bytes: usize) {
        if let Some(limits) = &mut conn.tenant.limits {
            limits.answered(xid, bytes, self.now_us);
        }
        if let Some(sample) = conn.tenant.samples.pop_front_if(|sample| sample.xid == xid) {
            self.add_reply(&sample, bytes);
        }
    }

    /// Accounts for the nodes that recursive removals have deleted besides those that they name.
    pub(in crate::clients) fn account_removed(&mut self, conn: &mut Conn, paths: &[Arc<str>]) {
        self.usage(conn).writes += paths.len() as u64;
        if let (Some(table), Some(limits)) = (&self.tenants.table, &conn.tenant.limits) {
            limits.charge_writes(table, paths, self.now_us);
        }
    }

    /// Accounts for replies and events that have been written to the socket.
    #[inline]
    pub(in crate::clients) fn account_sent(&mut self, conn: &mut Conn, bytes: usize) {
        self.usage(conn).bytes_out += bytes as u64;
    }

    /// Keeps the usage of a closed connection, and drops its delayed requests.
    pub(in crate::clients) fn account_closed(&mut self, conn: &mut Conn) {
        self.tenants.delays.take(conn.id);
        self.record_unanswered_change(conn);
        self.record(conn);
    }

    /// Counts a delay or refusal for the connection and for the first path of its request.
    pub(super) fn account_limited(
        &mut self,
        conn: &mut Conn,
        op: OpCode,
        body: &[u8],
        usage: Usage,
    ) {
        *self.usage(conn) += usage;
        let mut first = None;
        for_each_part(op, body, |part| first = first.or(Some(part.path)));
        self.tenants.recorder.add_path(first.unwrap_or_default(), usage);
    }

    #[inline]
    pub(super) fn usage<'c>(&mut self, conn: &'c mut Conn) -> &'c mut Usage {
        if !conn.tenant.is_active {
            conn.tenant.is_active = true;
            self.tenants.active.push(conn.id);
        }
        &mut conn.tenant.usage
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
        let (mut count, mut at) = (0_usize, 0);
        for_each_part(op, body, |_| count += 1);
        let (step, mut paths) = (count.div_ceil(SAMPLED_PARTS_MAX), Vec::new());
        for_each_part(op, body, |part| {
            if at % step == 0 {
                let weight = weight * step.min(count - at) as u64;
                let usage =
                    Usage { bytes_in: part.bytes() * weight, ..Usage::of_operations(op, weight) };
                self.tenants.recorder.add_path(part.path, usage);
                paths.push(subtrees(part.path).last().unwrap_or_default().into());
            }
            at += 1;
        });
        let sample = Sample { xid, paths, weight };
        match reply_bytes {
            Some(bytes) => self.add_reply(&sample, bytes),
            None => conn.tenant.samples.push_back(sample),
        }
    }

    fn add_reply(&mut self, sample: &Sample, bytes: usize) {
        for path in &sample.paths {
            let bytes_out = bytes as u64 * sample.weight / sample.paths.len() as u64;
            self.tenants
                .recorder
                .add_path(path.as_bytes(), Usage { bytes_out, ..Usage::default() });
        }
    }

    fn record(&mut self, conn: &mut Conn) {
        if std::mem::take(&mut conn.tenant.is_active) {
            let usage = std::mem::take(&mut conn.tenant.usage);
            self.tenants.recorder.add_client(label(conn, &self.shared.rules), usage);
        }
    }
}

impl IoThread<'_> {
    /// Runs first in a round: ends the second if it is over, and resumes delayed connections.
    pub(in crate::clients) fn run_tenant_timers(&mut self) {
        if self.now_ms() >= self.handler.tenants.recorder.end_ms() {
            self.publish_load();
        }
        while let Some(id) = self.handler.tenants.delays.take_due(self.handler.now_us) {
            self.reschedule(id);
        }
    }

    /// Brings the server's history up to date, and lists the connections that have a session.
    pub(in crate::clients) fn describe_load(&mut self) -> Vec<(ConnId, Arc<ClientLabel>)> {
        self.publish_load();
        let conns =
            self.conns.values_mut().filter(|conn| conn.session.is_some() && !conn.has_moved);
        conns.map(|conn| (conn.id, label(conn, &self.shared.rules).clone())).collect()
    }

    fn publish_load(&mut self) {
        for id in std::mem::take(&mut self.handler.tenants.active) {
            if let Some(conn) = self.conns.get_mut(&id) {
                self.handler.record(conn);
            }
        }
        let now_ms = self.now_ms();
        self.handler.tenants.recorder.publish(&self.clients.tenants.history, now_ms);
    }
}

fn label<'c>(conn: &'c mut Conn, rules: &Rules) -> &'c Arc<ClientLabel> {
    let (session, count) = (conn.session.unwrap_or_default(), conn.ids.len());
    conn.tenant.label.take_if(|(label, ids)| label.session != session || *ids != count);
    let new = || (Arc::new(ClientLabel::new(session, conn.address, &conn.ids, rules)), count);
    &conn.tenant.label.get_or_insert_with(new).0
}
