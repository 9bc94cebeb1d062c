//! Reads, answered wherever the tree can be read (`FinalRequestProcessor`).
//!
//! The caller holds the tree still for the whole call, so that setting a watch is one step with
//! the read that sets it, and the reply's zxid is the state that was read.

mod children_page;
pub(crate) mod fence;
pub(crate) mod linearizable;
pub(crate) mod reply_body;
pub(crate) mod set_watches_slices;

use std::ops::DerefMut;

use proto::clickhouse::Dialect;
use proto::jute::{Limits, Put, Reader};
use proto::{
    Acl, AclList, ErrorCode, EventKind, Id, MultiHeader, OpCode, Request, SessionId, SetWatches,
    SubRequest, WatcherKind, Zxid, perms, xid,
};
use tree::{DataTree, NodeId, NodeRef, Watches};

use crate::auth::{GrantCache, Rules};
use crate::read::reply_body::Sharing;
use crate::{ConnId, Frame, OUT_OF_MEMORY, Splice};

/// The maximum reply to a multi read, as a multiple of `jute.maxbuffer`. A small request could
/// otherwise exhaust memory.
const MULTI_REPLY_BUFFERS: usize = 256;
/// The most of a multi read's reply that is copied while the tree is locked, as a multiple of
/// `jute.maxbuffer`.
pub(crate) const MULTI_COPIED_BUFFERS: usize = 16;
/// The absolute limit: the length of a frame has 31 bits.
const MULTI_REPLY_MAX_BYTES: usize = 1 << 30;
/// Java keeps a watch on a null path, and lists it under this name. No znode has it.
const NULL_WATCH_PATH: &str = "null";

/// How a read gets at the watch tables; they are asked for only when it sets or removes one.
pub trait WatchAccess {
    /// A guard for the tables.
    type Guard<'a>: DerefMut<Target = Watches>
    where
        Self: 'a;

    /// Acquires the tables.
    fn watches(&mut self) -> Self::Guard<'_>;
}

/// For a caller with exclusive access to the tables.
impl WatchAccess for &mut Watches {
    type Guard<'a>
        = &'a mut Watches
    where
        Self: 'a;

    fn watches(&mut self) -> &mut Watches {
        self
    }
}

/// The client that reads.
#[derive(Debug, Clone, Copy)]
pub struct Client<'a> {
    /// The connection, which also receives the events.
    pub conn: ConnId,
    /// Its session.
    pub session: SessionId,
    /// Its identities.
    pub ids: &'a [Id],
    /// The server's rules.
    pub rules: &'a Rules,
    /// The cached grant of `ids`, while users and roles are active. It only affects speed.
    pub grant_cache: Option<&'a GrantCache>,
    /// Bounds for the request's fields.
    pub limits: Limits,
    /// The server's dialect.
    pub dialect: Dialect,
    /// Whether the connection has asked for the dialect, see [`crate::reads_features`]. Every
    /// multiRead is then answered as ClickHouse expects it, and sets watches.
    pub has_read_features: bool,
}

impl Client<'_> {
    #[inline]
    fn check(&self, path: &str, acl: &AclList, wanted: i32) -> Result<(), ErrorCode> {
        let cache = self.grant_cache.filter(|_| wanted & perms::READ != 0 && acl.is_open());
        if cache.is_some_and(|cache| cache.allows_read(&self.rules.access, path)) {
            Ok(())
        } else {
            self.rules.check(path, acl, wanted, self.ids)
        }
    }
}

/// The result of a read.
#[derive(Debug, Clone)]
pub struct Served {
    /// The zxid in the reply's header.
    pub zxid: Zxid,
    /// The result in the reply's header.
    pub err: ErrorCode,
    /// The parts of the reply that were not appended; their offsets count from the first byte that
    /// was.
    pub splices: Vec<Splice>,
}

/// Answers a read: appends the framed reply, and before it the events that setWatches finds due.
pub fn serve(
    tree: &DataTree,
    watches: &mut impl WatchAccess,
    client: &Client<'_>,
    xid: i32,
    op: OpCode,
    body: &[u8],
    out: &mut Vec<u8>,
) -> Served {
    serve_shared(tree, watches, client, (xid, op, body), usize::MAX, out)
}

/// As [`serve`], but data and child lists from `min_bytes` on are returned as splices, so that the
/// work does not grow with their size.
pub fn serve_shared(
    tree: &DataTree,
    watches: &mut impl WatchAccess,
    client: &Client<'_>,
    (xid, op, body): (i32, OpCode, &[u8]),
    min_bytes: usize,
    out: &mut Vec<u8>,
) -> Served {
    let zxid = tree.last_processed();
    let mut reader = Reader::with_limits(body, client.limits);
    let Ok(request) = Request::decode_in(client.dialect, op, &mut reader) else {
        return error(out, xid, zxid, ErrorCode::MarshallingError);
    };
    let sharing = Sharing::new(out.len(), min_bytes);
    let mut read = Read { real_tree: tree, tree, client, xid, sharing, visited: 0 };
    if let Request::SetWatches(request) = &request
        && let Err(err) = set_watches(tree, &mut watches.watches(), client, request, out)
    {
        return error(out, xid, zxid, err);
    }
    let xid = if op == OpCode::Ping { xid::PING } else { xid };
    let mut frame = Frame::reply(out, xid, zxid, ErrorCode::Ok);
    let err = match request {
        Request::MultiRead(multi) if !client.has_read_features && !multi.uses_clickhouse() => {
            // Java sends what it has so far, also when a part stops it.
            let err = read.multi(&multi.parts, frame.body());
            frame.set_error(err);
            err
        }
        request => match read.answer(watches, request, frame.body()) {
            Ok(()) => ErrorCode::Ok,
            Err(code) => {
                frame.fail(code);
                read.sharing.truncate(0);
                code
            }
        },
    };
    frame.end_with(read.sharing.bytes);
    Served { zxid, err, splices: read.sharing.splices }
}

/// Appends a reply that is only a header.
pub(crate) fn error(out: &mut Vec<u8>, xid: i32, zxid: Zxid, err: ErrorCode) -> Served {
    Frame::reply(out, xid, zxid, err).end();
    Served { zxid, err, splices: Vec::new() }
}

/// Restores a client's watches. Clients ignore an error of this request, so the driver closes the
/// connection on [`OUT_OF_MEMORY`].
fn set_watches(
    tree: &DataTree,
    watches: &mut Watches,
    client: &Client<'_>,
    request: &SetWatches<'_>,
    out: &mut Vec<u8>,
) -> Result<(), ErrorCode> {
    let SetWatches { data, exist, child, persistent, persistent_recursive, .. } = request;
    let paths = [data, exist, child, persistent, persistent_recursive].into_iter().flatten();
    if !watches.admit(paths.map(|path| &**path), client.conn.watcher()) {
        return Err(OUT_OF_MEMORY);
    }
    let mut events = Vec::new();
    watches.set_watches(tree, request, client.conn.watcher(), &mut events);
    for event in &events {
        // Any client can tell that a node is missing, whatever its roles are.
        if event.kind == EventKind::NodeDeleted
            || client.rules.may_read(&event.path, &event.acl, client.ids)
        {
            Frame::event(out, event.zxid, event.kind, &event.path);
        }
    }
    if client.rules.access.is_enabled() {
        fire_refused_watches(tree, watches, client, request, out);
    }
    Ok(())
}

/// Fires the watches on nodes that roles hide from the client, so that it reads again and
/// gets NOAUTH. They fire whether or not the node has changed, which therefore stays secret.
///
/// A watch on a missing node does not fire: a read gives no NOAUTH there, and any event would be false.
fn fire_refused_watches(
    tree: &DataTree,
    watches: &mut Watches,
    client: &Client<'_>,
    request: &SetWatches<'_>,
    out: &mut Vec<u8>,
) {
    for (paths, one_time_kind, event) in [
        (&request.data, Some(WatcherKind::Data), EventKind::NodeDataChanged),
        (&request.exist, Some(WatcherKind::Data), EventKind::NodeCreated),
        (&request.child, Some(WatcherKind::Children), EventKind::NodeChildrenChanged),
        (&request.persistent, None, EventKind::NodeDataChanged),
        (&request.persistent_recursive, None, EventKind::NodeDataChanged),
    ] {
        for path in paths {
            let Some(acl) = tree.find(path).map(|id| tree.node(id).acl()) else { continue };
            if !client.rules.allows(path, acl, perms::READ, client.ids)
                && client.rules.acl_allows(acl, perms::READ, client.ids)
            {
                if let Some(kind) = one_time_kind {
                    watches.remove(path, kind, client.conn.watcher());
                }
                Frame::event(out, Zxid(-1), event, path);
            }
        }
    }
}

/// What a part of a multiRead counts against `multiRead.maxResponseBytes` in Java.
fn counted_bytes(op: OpCode, node: NodeRef<'_>) -> usize {
    match op {
        OpCode::GetData => node.data().len(),
        _ => node.children().map(|name| 4 + name.encode_utf16().count()).sum(),
    }
}

/// One request while it is answered.
pub(crate) struct Read<'a> {
    real_tree: &'a DataTree,
    /// See [`Read::select_tree`].
    pub(crate) tree: &'a DataTree,
    pub(crate) client: &'a Client<'a>,
    pub(crate) xid: i32,
    pub(crate) sharing: Sharing,
    /// How many nodes a list has looked at.
    pub(crate) visited: usize,
}

impl<'a> Read<'a> {
    fn answer(
        &mut self,
        watches: &mut impl WatchAccess,
        request: Request<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        let me = self.client.conn.watcher();
        let op = request.op();
        match request {
            Request::Ping | Request::SetWatches(_) => {}
            Request::Exists { path, watch }
            | Request::GetData { path, watch }
            | Request::GetChildren { path, watch }
            | Request::GetChildren2 { path, watch } => {
                let path = self.select_tree(path.as_deref())?;
                self.node(op, path, watch, watches, out)?;
            }
            Request::ClickHouse(operation) => self.clickhouse(&operation, watches, out)?,
            Request::MultiRead(multi) => self.clickhouse_multi(&multi.parts, watches, out)?,
            Request::GetChildrenPaginated(page) => {
                let path = self.select_tree(page.path.as_deref())?;
                let id = self.readable_id(path, perms::READ)?;
                if children_page::put(self.tree, id, &page, self.client.limits, out)? {
                    self.with_room_for(path, watches)?.add_child(path, me);
                }
            }
            Request::GetAcl { path } => {
                let path = self.select_tree(path.as_deref())?;
                self.acl(path, out)?;
            }
            Request::GetAllChildrenNumber { path } => {
                let path = self.select_tree(path.as_deref())?;
                self.readable(path, perms::READ)?;
                out.put_i32(self.tree.all_children_number(path) as i32);
            }
            Request::GetEphemerals { prefix } => self.ephemerals(prefix.as_deref(), out),
            Request::WhoAmI => self.who_am_i(out),
            Request::AddWatch { path, mode } => {
                let path = path.as_deref().unwrap_or(NULL_WATCH_PATH);
                self.with_room_for(path, watches)?.add(path, mode, me);
                out.put_i32(0);
            }
            Request::CheckWatches { path, kind } => {
                self.check_watch(path.as_deref(), kind, watches)?;
            }
            Request::RemoveWatches { path, kind } => {
                let path = path.as_deref().unwrap_or(NULL_WATCH_PATH);
                if !watches.watches().remove(path, kind, me) {
                    return Err(ErrorCode::NoWatcher);
                }
            }
            _ => return Err(ErrorCode::Unimplemented),
        }
        Ok(())
    }

    /// Makes [`Read::tree`] the tree that has `path`, which may be that of the virtual nodes. A null
    /// path makes Java fail while it works on the request.
    pub(crate) fn select_tree<'p>(&mut self, path: Option<&'p str>) -> Result<&'p str, ErrorCode> {
        let path = path.ok_or(ErrorCode::MarshallingError)?;
        if self.client.dialect == Dialect::ClickHouse {
            self.tree = crate::clickhouse::tree_for(self.real_tree, path);
        }
        Ok(path)
    }

    /// Answers exists, getData, getChildren or getChildren2.
    #[inline]
    pub(crate) fn node(
        &mut self,
        op: OpCode,
        path: &str,
        watch: bool,
        watches: &mut impl WatchAccess,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        match op {
            OpCode::Exists => self.exists(path, watch, watches)?.stat().encode(out),
            OpCode::GetData => {
                let node = self.readable(path, perms::READ)?;
                if watch {
                    self.with_room_for(path, watches)?.add_data(path, self.client.conn.watcher());
                }
                self.put_data(node, out);
            }
            _ => {
                let node = self.children(path, watch, watches, out)?;
                if op == OpCode::GetChildren2 {
                    node.stat().encode(out);
                }
            }
        }
        Ok(())
    }

    /// `count` times `jute.maxbuffer`, in bytes, within the limit of a frame.
    pub(crate) fn buffers(&self, count: usize) -> usize {
        self.client.limits.max_buffer_bytes.saturating_mul(count).min(MULTI_REPLY_MAX_BYTES)
    }

    pub(crate) fn check_reply_size(&self, out: &[u8]) -> Result<(), ErrorCode> {
        let fits = self.sharing.reply_bytes(out) <= self.buffers(MULTI_REPLY_BUFFERS);
        if fits { Ok(()) } else { Err(ErrorCode::MarshallingError) }
    }

    fn exists(
        &self,
        path: &str,
        watch: bool,
        watches: &mut impl WatchAccess,
    ) -> Result<NodeRef<'a>, ErrorCode> {
        if path.contains('\0') {
            return Err(ErrorCode::BadArguments);
        }
        let node = self.tree.find(path).map(|id| self.tree.node(id));
        if let Some(node) = &node {
            self.client.check(path, node.acl(), perms::READ)?;
        }
        // The watch is set on a node that is not there, too.
        if watch {
            self.with_room_for(path, watches)?.add_data(path, self.client.conn.watcher());
        }
        node.ok_or(ErrorCode::NoNode)
    }

    pub(crate) fn children(
        &mut self,
        path: &str,
        watch: bool,
        watches: &mut impl WatchAccess,
        out: &mut Vec<u8>,
    ) -> Result<NodeRef<'a>, ErrorCode> {
        let id = self.readable_id(path, perms::READ)?;
        if watch {
            self.with_room_for(path, watches)?.add_child(path, self.client.conn.watcher());
        }
        self.sharing.put_children(self.tree, id, out);
        Ok(self.tree.node(id))
    }

    fn put_data(&mut self, node: NodeRef<'_>, out: &mut Vec<u8>) {
        self.sharing.put_data(node.data(), out);
        node.stat().encode(out);
    }

    /// The watch tables, if the client may add a watch on `path`.
    pub(crate) fn with_room_for<'w, W: WatchAccess>(
        &self,
        path: &str,
        watches: &'w mut W,
    ) -> Result<W::Guard<'w>, ErrorCode> {
        let mut watches = watches.watches();
        let has_room = watches.admit(std::iter::once(path), self.client.conn.watcher());
        if has_room { Ok(watches) } else { Err(OUT_OF_MEMORY) }
    }

    pub(crate) fn readable(&self, path: &str, wanted: i32) -> Result<NodeRef<'a>, ErrorCode> {
        self.readable_id(path, wanted).map(|id| self.tree.node(id))
    }

    pub(crate) fn readable_id(&self, path: &str, wanted: i32) -> Result<NodeId, ErrorCode> {
        let id = self.tree.find(path).ok_or(ErrorCode::NoNode)?;
        self.client.check(path, self.tree.node(id).acl(), wanted)?;
        Ok(id)
    }

    fn acl(&self, path: &str, out: &mut Vec<u8>) -> Result<(), ErrorCode> {
        let node = self.readable(path, perms::READ | perms::ADMIN)?;
        if self.client.rules.allows(path, node.acl(), perms::ADMIN, self.client.ids) {
            node.acl().encode(out)
        } else {
            masked(node.acl()).encode(out)
        }
        node.stat().encode(out);
        Ok(())
    }

    fn ephemerals(&self, prefix: Option<&str>, out: &mut Vec<u8>) {
        let prefix = match prefix {
            Some(prefix) if !matches!(java_trim(prefix), "" | "/") => prefix,
            _ => "",
        };
        // Writes wait meanwhile, so the paths are not sorted. Java's are not either.
        let (start, mut count) = (out.len(), 0);
        out.put_count(None);
        self.tree.each_ephemeral(self.client.session, |path, _| {
            if path.starts_with(prefix) {
                out.put_string(Some(path));
                count += 1;
            }
        });
        out[start..start + 4].copy_from_slice(&i32::to_be_bytes(count));
    }

    fn who_am_i(&self, out: &mut Vec<u8>) {
        let ids = Vec::from_iter(crate::auth::primary_ids(self.client.ids));
        out.put_count(Some(ids.len()));
        for id in ids {
            out.put_string(id.scheme.as_deref());
            out.put_string(Some(self.client.rules.user_name(id)));
        }
    }

    /// Appends the results of the parts; a part that cannot be understood ends them.
    fn multi(&mut self, parts: &[SubRequest<'_>], out: &mut Vec<u8>) -> ErrorCode {
        let rules = self.client.rules;
        if rules.multi_read_max_ops.is_some_and(|max| parts.len() > max as usize) {
            return ErrorCode::BadArguments;
        }
        if !crate::auth::admits_multi(parts.len(), self.client.ids) {
            return ErrorCode::MarshallingError;
        }
        let mut err = ErrorCode::Ok;
        let start = out.len();
        let max_bytes = self.buffers(MULTI_REPLY_BUFFERS);
        let copied_max = self.buffers(MULTI_COPIED_BUFFERS);
        let mut bytes_left = rules.multi_read_max_bytes;
        for part in parts {
            let result = self.part(part, &mut bytes_left, out);
            let copied = out.len() - start;
            match result {
                Ok(()) if copied > copied_max || copied + self.sharing.bytes > max_bytes => {
                    out.truncate(start);
                    self.sharing.truncate(0);
                    return ErrorCode::MarshallingError;
                }
                Ok(()) => {}
                Err(code @ (ErrorCode::MarshallingError | ErrorCode::BadArguments)) => {
                    err = code;
                    break;
                }
                Err(code) => put_multi_error(code.code(), out),
            }
        }
        MultiHeader::END.encode(out);
        err
    }

    fn part(
        &mut self,
        part: &SubRequest<'_>,
        bytes_left: &mut Option<u64>,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        let (op, path) = match part {
            SubRequest::GetChildren { path, .. } => (OpCode::GetChildren, path),
            SubRequest::GetData { path, .. } => (OpCode::GetData, path),
            _ => return Err(ErrorCode::MarshallingError),
        };
        let path = self.select_tree(path.as_deref())?;
        let id = self.readable_id(path, perms::READ)?;
        if let Some(left) = bytes_left {
            let bytes = counted_bytes(op, self.tree.node(id)) as u64;
            *left = left.checked_sub(bytes).ok_or(ErrorCode::BadArguments)?;
        }
        MultiHeader { op: op.code(), done: false, err: 0 }.encode(out);
        match op {
            OpCode::GetData => self.put_data(self.tree.node(id), out),
            _ => self.sharing.put_children(self.tree, id, out),
        }
        Ok(())
    }

    fn check_watch(
        &self,
        path: Option<&str>,
        kind: WatcherKind,
        watches: &mut impl WatchAccess,
    ) -> Result<(), ErrorCode> {
        let path = path.unwrap_or(NULL_WATCH_PATH);
        let found = watches.watches().contains(path, kind, self.client.conn.watcher());
        if found { Ok(()) } else { Err(ErrorCode::NoWatcher) }
    }
}

/// `String.trim`: everything up to the blank counts as white space.
fn java_trim(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

/// Appends the result of a failed part of a multi.
pub(crate) fn put_multi_error(code: i32, out: &mut Vec<u8>) {
    MultiHeader { op: OpCode::Error.code(), done: false, err: code }.encode(out);
    out.put_i32(code);
}

/// The list without the secrets of digest ids: what follows the first colon becomes `x`.
pub fn masked(acl: &AclList) -> AclList {
    let mask = |entry: &Acl| match (entry.id.scheme(), entry.id.text().split_once(':')) {
        ("digest", Some((user, _))) => {
            Acl { perms: entry.perms, id: Id::new("digest", &format!("{user}:x")) }
        }
        _ => entry.clone(),
    };
    AclList::from(acl.entries().iter().map(mask).collect::<Vec<_>>())
}
