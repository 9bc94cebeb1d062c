//! Random writes of ClickHouse's dialect.

use proto::clickhouse::ANY_STAT;
use proto::jute::Put;
use proto::{AclList, CreateMode, OpCode, Stat};

use super::ClientRequest;
use super::requests::{any, create_for, multi_of, multi_part, string, top, version};
use crate::rng::Rng;

impl ClientRequest {
    /// `value` is unique to this write.
    pub(crate) fn of_clickhouse(rng: &mut Rng, value: &str) -> Self {
        if rng.chance(500) {
            let (op, body) = write(rng, value);
            return ClientRequest::plain(op, body);
        }
        let part = |rng: &mut Rng| match rng.between(0, 9) {
            0..6 => write(rng, value),
            6..8 => check(rng),
            _ => multi_part(rng, value),
        };
        ClientRequest::plain(OpCode::Multi, multi_of(rng, part))
    }
}

/// Some are a level deeper than those of the other requests.
fn path(rng: &mut Rng) -> String {
    let path = any(rng);
    if rng.chance(300) { format!("{path}/d{}", rng.between(0, 1)) } else { path }
}

fn write(rng: &mut Rng, value: &str) -> (OpCode, Vec<u8>) {
    match rng.between(0, 9) {
        0..6 => {
            let others = [CreateMode::Ephemeral, CreateMode::PersistentSequential];
            let mode = if rng.chance(700) { CreateMode::Persistent } else { rng.one_of(&others) };
            (OpCode::CreateIfNotExists, create_for(&AclList::open(), &path(rng), value, mode))
        }
        6..8 => (OpCode::TryRemove, path_and_version(rng)),
        _ => {
            let mut body = string(&if rng.chance(500) { top(rng) } else { any(rng) });
            body.put_i32(rng.one_of(&[1, 3, 1000, 1000]));
            (OpCode::RemoveRecursive, body)
        }
    }
}

fn check(rng: &mut Rng) -> (OpCode, Vec<u8>) {
    let mut body = path_and_version(rng);
    if rng.chance(500) {
        return (OpCode::CheckNotExists, body);
    }
    Stat { num_children: version(rng), cversion: version(rng), ..ANY_STAT }.encode(&mut body);
    (OpCode::CheckStat, body)
}

fn path_and_version(rng: &mut Rng) -> Vec<u8> {
    let mut body = string(&path(rng));
    body.put_i32(version(rng));
    body
}
