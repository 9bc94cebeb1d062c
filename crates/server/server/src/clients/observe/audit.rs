//! Pairs client writes with their replies for the audit log.

use std::collections::VecDeque;
use std::net::IpAddr;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::{ConnId, Effects};
use proto::clickhouse::Operation;
use proto::jute::{Limits, Reader};
use proto::{AclList, CreateMode, MultiHeader, OpCode, ReplyHeader, Request, SessionId, Stat};
use proto::{CreateKind, SubRequest, Txn, perms};

use crate::clients::connection::state::Conn;
use crate::observe::audit::{self, Entry, Outcome};
use crate::shared::Shared;

/// The outstanding writes of this thread's clients, for the audit log.
///
/// Entries outlive their connection, so that a client cannot evade the log by disconnecting.
#[derive(Debug, Default)]
pub(in crate::clients) struct Audit {
    trails: HashMap<ConnId, Trail, RandomState>,
    /// How often all clients were disconnected.
    disconnects: u32,
}

#[derive(Debug)]
struct Trail {
    session: SessionId,
    ip: IpAddr,
    /// The value of `Audit::disconnects` when the trail was created.
    disconnects: u32,
    asked: VecDeque<PendingRequest>,
}

/// The audit fields of a request that awaits its reply.
#[derive(Debug)]
struct PendingRequest {
    op: OpCode,
    user: String,
    acl: Option<String>,
    /// One change, or the parts of a multi.
    changes: Vec<Change>,
}

#[derive(Debug)]
struct Change {
    operation: &'static str,
    path: Option<String>,
    mode: Option<&'static str>,
}

impl Audit {
    /// Records a request that is forwarded to the core.
    pub(in crate::clients) fn asked(
        &mut self,
        conn: &Conn,
        op: OpCode,
        body: &[u8],
        shared: &Shared,
    ) {
        if !is_audited(op) {
            return;
        }
        let mut reader = Reader::with_limits(body, shared.limits);
        let Ok(request) = Request::decode_in(shared.dialect, op, &mut reader) else { return };
        let (changes, acl) = describe(&request);
        let asked = PendingRequest {
            op,
            user: audit::user(&shared.rules, conn.identities.ids()),
            acl,
            changes,
        };
        let disconnects = self.disconnects;
        let trail = self.trails.entry(conn.id).or_insert_with(|| Trail {
            session: conn.session_id(),
            ip: conn.ip(),
            disconnects,
            asked: VecDeque::new(),
        });
        trail.asked.push_back(asked);
    }

    /// Logs a reply. Replies are in order, so it belongs to the oldest request.
    pub(in crate::clients) fn answered(
        &mut self,
        conn: ConnId,
        op: OpCode,
        frame: &[u8],
        effects: Option<&Effects>,
        limits: Limits,
    ) {
        if !is_audited(op) {
            return;
        }
        let Some(trail) = self.trails.get_mut(&conn) else { return };
        let Some(asked) = trail.asked.pop_front_if(|asked| asked.op == op) else { return };
        match effects {
            Some(Effects::Applied { txns, .. }) => trail.log_applied(&asked, txns),
            _ => trail.log(&asked, frame.get(4..).unwrap_or_default(), limits),
        }
        if trail.asked.is_empty() {
            self.trails.remove(&conn);
        }
    }

    /// Called when all clients are disconnected. Drops the entries that were already pending the
    /// previous time: a server that loses its leader never answers them.
    pub(in crate::clients) fn disconnected_all(&mut self) {
        let disconnects = self.disconnects;
        self.trails.retain(|_, trail| trail.disconnects == disconnects);
        self.disconnects += 1;
    }
}

/// Session creation and closing are not audited here.
fn is_audited(op: OpCode) -> bool {
    op.is_tree_write()
}

fn describe(request: &Request<'_>) -> (Vec<Change>, Option<String>) {
    let change = |operation, path: Option<&str>| {
        vec![Change { operation, path: path.map(str::to_owned), mode: None }]
    };
    match request {
        Request::Create(create) | Request::ClickHouse(Operation::CreateIfNotExists(create)) => {
            let mode = CreateMode::from_flags(create.flags).map(mode_text);
            let path = create.path.as_deref().map(str::to_owned);
            (vec![Change { operation: "create", path, mode }], None)
        }
        Request::Delete { path, .. } => (change("delete", path.as_deref()), None),
        Request::ClickHouse(removal) => (change("delete", Some(removal.path())), None),
        Request::SetData { path, .. } => (change("setData", path.as_deref()), None),
        Request::SetAcl { path, acl, .. } => {
            (change("setAcl", path.as_deref()), acl.as_ref().map(acl_text))
        }
        Request::Multi(multi) => (multi.parts.iter().map(describe_part).collect(), None),
        _ => (change("reconfig", None), None),
    }
}

fn describe_part(part: &SubRequest<'_>) -> Change {
    let (operation, mode) = match part {
        // Java looks the mode up by the requested path, so it has none for sequential nodes.
        SubRequest::Create(create) if create.op != OpCode::CreateTtl => {
            let mode = CreateMode::from_flags(create.flags).filter(|mode| !mode.is_sequential());
            ("create", mode.map(mode_text))
        }
        SubRequest::Create(_) => ("create", None),
        SubRequest::Delete { .. } => ("delete", None),
        SubRequest::SetData { .. } => ("setData", None),
        // Not a change.
        _ => ("", None),
    };
    Change { operation, path: part.path().map(str::to_owned), mode }
}

impl Trail {
    fn log(&self, asked: &PendingRequest, reply: &[u8], limits: Limits) {
        let mut reader = Reader::with_limits(reply, limits);
        let is_success = ReplyHeader::decode(&mut reader).is_ok_and(|header| header.err == 0);
        if asked.op == OpCode::Multi {
            self.log_multi(asked, is_success, &mut reader);
            return;
        }
        let Some(change) = asked.changes.first() else { return };
        // The name of a sequential node is in the reply.
        let created = (is_success && change.operation == "create")
            .then(|| reader.string().ok().flatten())
            .flatten();
        let path = created.as_deref().or(change.path.as_deref());
        let outcome = if is_success { Outcome::Success } else { Outcome::Failure };
        self.entry(asked, change, path).log(outcome);
    }

    /// A line for each node that a write of ClickHouse's dialect has changed.
    fn log_applied(&self, asked: &PendingRequest, txns: &[Txn]) {
        for txn in txns {
            let (operation, path, mode) = match txn {
                Txn::Create(create) => ("create", &create.path, Some(mode_of(create.kind))),
                Txn::Delete { path } => ("delete", path, None),
                Txn::SetData { path, .. } => ("setData", path, None),
                _ => continue,
            };
            let change = Change { operation, path: None, mode: mode.map(mode_text) };
            self.entry(asked, &change, Some(path)).log(Outcome::Success);
        }
    }

    /// A line for each part, or one for a multi that failed.
    fn log_multi(&self, asked: &PendingRequest, is_success: bool, reader: &mut Reader<'_>) {
        let paths = if is_success { created_paths(reader, &asked.changes) } else { None };
        let Some(created) = paths else {
            let whole = Change { operation: "multiOperation", path: None, mode: None };
            self.entry(asked, &whole, None).log(Outcome::Failure);
            return;
        };
        for (change, created) in asked.changes.iter().zip(&created) {
            if !change.operation.is_empty() {
                let path = created.as_deref().or(change.path.as_deref());
                self.entry(asked, change, path).log(Outcome::Success);
            }
        }
    }

    fn entry<'a>(
        &self,
        asked: &'a PendingRequest,
        change: &'a Change,
        path: Option<&'a str>,
    ) -> Entry<'a> {
        Entry {
            session: Some(self.session),
            user: Some(&*asked.user).filter(|user| !user.is_empty()),
            ip: Some(self.ip),
            operation: change.operation,
            znode: path,
            znode_type: change.mode,
            acl: asked.acl.as_deref(),
            change: None,
        }
    }
}

/// The created paths in a multi's reply, one entry per part; `None` if it failed.
fn created_paths(reader: &mut Reader<'_>, changes: &[Change]) -> Option<Vec<Option<String>>> {
    let mut paths = Vec::with_capacity(changes.len());
    for _ in changes {
        let header = MultiHeader::decode(reader).ok()?;
        paths.push(match OpCode::from_code(header.op)? {
            OpCode::Create => reader.string().ok()?.map(Into::into),
            OpCode::Create2 => {
                let path = reader.string().ok()?.map(Into::into);
                Stat::decode(reader).ok()?;
                path
            }
            OpCode::SetData => {
                Stat::decode(reader).ok()?;
                None
            }
            OpCode::Error => return None,
            _ => None,
        });
    }
    Some(paths)
}

fn mode_of(kind: CreateKind) -> CreateMode {
    match kind {
        CreateKind::Create { ephemeral: true } | CreateKind::Create2 { ephemeral: true } => {
            CreateMode::Ephemeral
        }
        CreateKind::Create { .. } | CreateKind::Create2 { .. } => CreateMode::Persistent,
        CreateKind::Container => CreateMode::Container,
        CreateKind::Ttl { .. } => CreateMode::PersistentWithTtl,
    }
}

fn mode_text(mode: CreateMode) -> &'static str {
    match mode {
        CreateMode::Persistent => "persistent",
        CreateMode::PersistentSequential => "persistent_sequential",
        CreateMode::Ephemeral => "ephemeral",
        CreateMode::EphemeralSequential => "ephemeral_sequential",
        CreateMode::Container => "container",
        CreateMode::PersistentWithTtl => "persistent_with_ttl",
        CreateMode::PersistentSequentialWithTtl => "persistent_sequential_with_ttl",
    }
}

/// `ZKUtil.aclToString`, which puts no separator between entries.
fn acl_text(acl: &AclList) -> String {
    let letters = [
        (perms::CREATE, 'c'),
        (perms::DELETE, 'd'),
        (perms::READ, 'r'),
        (perms::WRITE, 'w'),
        (perms::ADMIN, 'a'),
    ];
    let entry = |entry: &proto::Acl| {
        let given = letters.iter().filter(|(perm, _)| entry.perms & perm != 0);
        let perms: String = given.map(|(_, letter)| letter).collect();
        format!("{}:{}:{perms}", entry.id.scheme(), entry.id.text())
    };
    acl.entries().iter().map(entry).collect()
}
