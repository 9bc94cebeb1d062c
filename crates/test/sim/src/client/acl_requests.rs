//! Random requests of authenticated clients: ACLs, quotas and rare operations.

use std::sync::Arc;

use peer::auth::{Digest, Rules};
use proto::jute::Put;
use proto::{Acl, AclList, CreateMode, Id, MultiHeader, OpCode, WatcherKind, perms};

use super::ClientRequest;
use super::requests::{any, create_for, string, top, version};
use crate::rng::Rng;

/// The servers' authentication rules.
pub(crate) fn rules() -> Rules {
    Rules { digest: Some(Digest::default()), ..Rules::default() }
}

/// Clients share two names.
pub(crate) fn user(client: usize) -> Arc<[Id]> {
    [Id::new("digest", &format!("user{}:secret", client % 2))].into()
}

impl ClientRequest {
    /// `value` is unique to this write.
    pub(crate) fn with_acls(rng: &mut Rng, value: &str, only_reads: bool) -> Self {
        match rng.between(if only_reads { 50 } else { 0 }, 99) {
            0..25 => ClientRequest::plain(OpCode::SetAcl, set_acl(rng)),
            25..45 => {
                let mode = rng.one_of(&[CreateMode::Persistent, CreateMode::Ephemeral]);
                ClientRequest::plain(OpCode::Create2, create_for(&acl(rng), &any(rng), value, mode))
            }
            45..50 => quota(rng),
            50..60 => ClientRequest::plain(OpCode::GetAcl, string(&any(rng))),
            60..75 => remove_watches(rng),
            75..80 => ClientRequest::plain(OpCode::CheckWatches, watcher(&any(rng), rng)),
            80..85 => ClientRequest::plain(OpCode::GetAllChildrenNumber, string("/")),
            85..90 => ClientRequest::plain(OpCode::WhoAmI, Vec::new()),
            _ => ClientRequest::plain(OpCode::MultiRead, multi_read(rng)),
        }
    }
}

/// Permissions go to all, some or none.
fn acl(rng: &mut Rng) -> AclList {
    let world = |perms| Acl { perms, id: Id::new("world", "anyone") };
    let user = |number| Acl { perms: perms::ALL, id: user(number)[0].clone() };
    match rng.between(0, 5) {
        0 => vec![world(perms::READ), user(0)].into(),
        1 => vec![world(perms::READ | perms::CREATE), user(1)].into(),
        2 => vec![world(perms::READ | perms::ADMIN | perms::DELETE)].into(),
        3 => vec![world(perms::ALL & !perms::READ), user(rng.one_of(&[0, 1]))].into(),
        _ => AclList::open(),
    }
}

fn set_acl(rng: &mut Rng) -> Vec<u8> {
    let mut out = string(&any(rng));
    acl(rng).encode(&mut out);
    out.put_i32(version(rng));
    out
}

/// Sets a quota on a top node, or removes it: its statistics then change with every write below.
fn quota(rng: &mut Rng) -> ClientRequest {
    let top = format!("/zookeeper/quota{}", top(rng));
    let paths = [top.clone(), format!("{top}/zookeeper_limits"), format!("{top}/zookeeper_stats")];
    let texts = ["", "count=5,bytes=50", "count=0,bytes=0"];
    let is_new = rng.chance(500);
    let mut out = Vec::new();
    let mut part = |op: OpCode, body: &[u8]| {
        MultiHeader { op: op.code(), done: false, err: -1 }.encode(&mut out);
        out.extend_from_slice(body);
    };
    if is_new {
        for (path, text) in paths.iter().zip(texts) {
            part(OpCode::Create, &create_for(&AclList::open(), path, text, CreateMode::Persistent));
        }
    } else {
        for path in paths.iter().rev() {
            let mut body = string(path);
            body.put_i32(-1);
            part(OpCode::Delete, &body);
        }
    }
    MultiHeader::END.encode(&mut out);
    ClientRequest::plain(OpCode::Multi, out)
}

fn watcher(path: &str, rng: &mut Rng) -> Vec<u8> {
    let mut out = string(path);
    out.put_i32(rng.one_of(&[WatcherKind::Children, WatcherKind::Data, WatcherKind::Any]) as i32);
    out
}

fn remove_watches(rng: &mut Rng) -> ClientRequest {
    let path = any(rng);
    let mut body = string(&path);
    body.put_i32(WatcherKind::Any as i32);
    ClientRequest { unwatch: Some(path), ..ClientRequest::plain(OpCode::RemoveWatches, body) }
}

fn multi_read(rng: &mut Rng) -> Vec<u8> {
    let mut out = Vec::new();
    for _ in 0..rng.between(1, 4) {
        MultiHeader { op: OpCode::GetData.code(), done: false, err: -1 }.encode(&mut out);
        out.put_string(Some(&any(rng)));
        out.put_bool(false);
    }
    MultiHeader::END.encode(&mut out);
    out
}
