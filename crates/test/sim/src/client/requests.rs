//! Random client requests on a few contended nodes.

use proto::jute::Put;
use proto::{AclList, CreateMode, MultiHeader, OpCode, Stat, guard};

use super::WatchKind;
use crate::rng::Rng;

/// A request of a simulated client.
#[derive(Debug, Clone)]
pub(crate) struct ClientRequest {
    pub(crate) op: OpCode,
    pub(crate) body: Vec<u8>,
    pub(crate) watch: Option<WatchKind>,
    /// The path whose watches are removed.
    pub(crate) unwatch: Option<String>,
}

impl ClientRequest {
    /// `value` is unique to this write.
    pub(crate) fn draw(rng: &mut Rng, value: &str, only_reads: bool) -> Self {
        match rng.between(if only_reads { 60 } else { 0 }, 99) {
            0..20 => ClientRequest::plain(OpCode::SetData, set_data(rng, value)),
            20..42 => create(rng, value),
            42..52 => ClientRequest::plain(OpCode::Delete, delete(rng)),
            52..60 => {
                ClientRequest::plain(OpCode::Multi, multi_of(rng, |rng| multi_part(rng, value)))
            }
            60..66 => ClientRequest::sync(),
            66..67 => ClientRequest::plain(OpCode::GetEphemerals, string("/")),
            67..69 => add_watch(rng),
            _ => read(rng),
        }
    }

    pub(crate) fn plain(op: OpCode, body: Vec<u8>) -> Self {
        ClientRequest { op, body, watch: None, unwatch: None }
    }

    pub(crate) fn create(path: &str, mode: CreateMode) -> Self {
        ClientRequest::plain(OpCode::Create, create_body(path, "", mode))
    }

    pub(crate) fn sync() -> Self {
        ClientRequest::plain(OpCode::Sync, string("/"))
    }
}

pub(super) fn top(rng: &mut Rng) -> String {
    format!("/n{}", rng.between(0, 3))
}

pub(super) fn any(rng: &mut Rng) -> String {
    let top = top(rng);
    if rng.chance(300) { top } else { format!("{top}/c{}", rng.between(0, 3)) }
}

pub(super) fn string(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    out.put_string(Some(text));
    out
}

/// Any version, or one that is probably wrong.
pub(super) fn version(rng: &mut Rng) -> i32 {
    if rng.chance(800) { -1 } else { rng.between(0, 3) as i32 }
}

fn set_data(rng: &mut Rng, value: &str) -> Vec<u8> {
    let mut out = string(&any(rng));
    out.put_buffer(Some(value.as_bytes()));
    out.put_i32(version(rng));
    out
}

fn delete(rng: &mut Rng) -> Vec<u8> {
    let mut out = string(&any(rng));
    out.put_i32(version(rng));
    out
}

/// A check of a version, or of a guard. Only the root keeps an mzxid that these clients know.
fn check(rng: &mut Rng) -> Vec<u8> {
    let path = any(rng);
    let (path, version) = match version(rng) {
        2 => (path, guard::PROBE),
        3 => {
            let stat = Stat { cversion: 2 * rng.between(0, 6) as i32, ..Stat::default() };
            ("/".to_owned(), guard::of_whole(&stat))
        }
        version => (path, version),
    };
    let mut out = string(&path);
    out.put_i32(version);
    out
}

fn create(rng: &mut Rng, value: &str) -> ClientRequest {
    if rng.chance(150) {
        return short_lived(rng, value);
    }
    let modes = [
        CreateMode::Persistent,
        CreateMode::Persistent,
        CreateMode::Ephemeral,
        CreateMode::Ephemeral,
        CreateMode::PersistentSequential,
        CreateMode::EphemeralSequential,
    ];
    let mode = rng.one_of(&modes);
    let path = if mode.is_sequential() { format!("{}/s-", top(rng)) } else { any(rng) };
    let op = rng.one_of(&[OpCode::Create, OpCode::Create2]);
    ClientRequest::plain(op, create_body(&path, value, mode))
}

/// A node that is deleted when it has had children, or when nothing was written to it for a while.
fn short_lived(rng: &mut Rng, value: &str) -> ClientRequest {
    let path = any(rng);
    if rng.chance(500) {
        let body = create_body(&path, value, CreateMode::Container);
        return ClientRequest::plain(OpCode::CreateContainer, body);
    }
    let mut body = create_body(&path, value, CreateMode::PersistentWithTtl);
    body.put_i64(rng.between(1, 2000));
    ClientRequest::plain(OpCode::CreateTtl, body)
}

fn create_body(path: &str, value: &str, mode: CreateMode) -> Vec<u8> {
    create_for(&AclList::open(), path, value, mode)
}

pub(super) fn create_for(acl: &AclList, path: &str, value: &str, mode: CreateMode) -> Vec<u8> {
    let mut out = string(path);
    out.put_buffer(Some(value.as_bytes()));
    acl.encode(&mut out);
    out.put_i32(mode as i32);
    out
}

pub(super) fn multi_of(rng: &mut Rng, part: impl Fn(&mut Rng) -> (OpCode, Vec<u8>)) -> Vec<u8> {
    let mut out = Vec::new();
    for _ in 0..rng.between(1, 4) {
        let (op, body) = part(rng);
        MultiHeader { op: op.code(), done: false, err: -1 }.encode(&mut out);
        out.extend_from_slice(&body);
    }
    MultiHeader::END.encode(&mut out);
    out
}

pub(super) fn multi_part(rng: &mut Rng, value: &str) -> (OpCode, Vec<u8>) {
    match rng.between(0, 3) {
        0 => (OpCode::SetData, set_data(rng, value)),
        1 => (OpCode::Delete, delete(rng)),
        2 => (OpCode::Check, check(rng)),
        _ => {
            let request_spec = create(rng, value);
            (request_spec.op, request_spec.body)
        }
    }
}

fn add_watch(rng: &mut Rng) -> ClientRequest {
    let path = any(rng);
    let recursive = rng.chance(500);
    let mut body = string(&path);
    body.put_i32(recursive.into());
    let watch = if recursive { WatchKind::Recursive(path) } else { WatchKind::Persistent(path) };
    ClientRequest { watch: Some(watch), ..ClientRequest::plain(OpCode::AddWatch, body) }
}

fn read(rng: &mut Rng) -> ClientRequest {
    let ops = [OpCode::GetData, OpCode::Exists, OpCode::GetChildren2, OpCode::GetChildren];
    let op = rng.one_of(&ops);
    let path = any(rng);
    let watches = rng.chance(500);
    let mut body = string(&path);
    body.put_bool(watches);
    let watch = match op {
        OpCode::GetData => WatchKind::Data(path),
        OpCode::Exists => WatchKind::Exist(path),
        _ => WatchKind::Child(path),
    };
    ClientRequest { watch: watches.then_some(watch), ..ClientRequest::plain(op, body) }
}
