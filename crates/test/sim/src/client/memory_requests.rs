//! Requests that fill the tree, and that try to get it past the memory limit.

use proto::jute::Put;
use proto::{AclList, CreateMode, MultiHeader, OpCode};

use super::ClientRequest;
use super::requests::{any, create_for, string};
use crate::rng::Rng;

impl ClientRequest {
    /// `value` is unique to this write.
    pub(crate) fn filling_memory(rng: &mut Rng, value: &str) -> Self {
        let small = format!("{value:1000}");
        let create =
            |path: &str, value: &str, mode| create_for(&AclList::open(), path, value, mode);
        let claim = format!("/claim{}", rng.between(0, 2));
        let (op, body) = match rng.between(0, 9) {
            0..2 => {
                let large = format!("{value:12000}");
                (OpCode::Create, create("/large-", &large, CreateMode::PersistentSequential))
            }
            2 => (OpCode::Create, create("/held-", &small, CreateMode::EphemeralSequential)),
            3 => (OpCode::CreateContainer, create(&any(rng), "", CreateMode::Container)),
            4..7 => (OpCode::Create, create(&claim, &small, CreateMode::Ephemeral)),
            _ => {
                let mut delete = string(&claim);
                delete.put_i32(-1);
                let result = create("/done-", &small, CreateMode::PersistentSequential);
                let mut body = Vec::new();
                for (op, part) in [(OpCode::Delete, delete), (OpCode::Create, result)] {
                    MultiHeader { op: op.code(), done: false, err: -1 }.encode(&mut body);
                    body.extend(part);
                }
                MultiHeader::END.encode(&mut body);
                (OpCode::Multi, body)
            }
        };
        ClientRequest::plain(op, body)
    }
}
