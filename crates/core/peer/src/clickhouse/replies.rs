//! The replies to writes of the dialect.
//!
//! A transaction does not say which operations it came from, so the client's server remembers them
//! until it answers.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::Arc;

use proto::jute::Put;
use proto::{ErrorCode, MultiHeader, OpCode, Request, SubRequest, Txn, TxnRecord};
use tree::Applied;

use crate::output::results::{put_multi_result, put_multi_results};
use crate::write::pending::Origin;

/// What a driver cannot tell from a write of the dialect and its reply.
#[derive(Debug)]
pub enum Effects {
    /// The write succeeded.
    Applied {
        /// The transaction, or its parts.
        txns: Vec<Txn>,
        /// The nodes that were deleted although the request did not name them.
        descendants: Vec<Arc<str>>,
    },
    /// The leader could not read the write, because it lacks the dialect.
    LeaderLacksDialect,
}

/// The reply to a write of the dialect.
pub(crate) struct Reply {
    pub(crate) err: ErrorCode,
    pub(crate) body: Vec<u8>,
    pub(crate) effects: Option<Effects>,
}

/// Identifies an entry of [`Plans`].
pub(crate) type PlanId = NonZeroU64;

/// The operations of the unanswered writes that use the dialect.
#[derive(Debug, Default)]
pub(crate) struct Plans {
    by_id: BTreeMap<PlanId, Vec<Step>>,
    count: u64,
}

/// One operation of a write.
#[derive(Debug)]
pub(crate) enum Step {
    ZooKeeper,
    ClickHouse { op: OpCode, path: Box<str> },
}

impl Plans {
    /// Remembers a write; `None` unless it uses the dialect.
    pub(crate) fn add(&mut self, request: &Request<'_>) -> Option<PlanId> {
        if !request.is_clickhouse_write() {
            return None;
        }
        let step = |part: &SubRequest<'_>| match part {
            SubRequest::ClickHouse(operation) => {
                Step::ClickHouse { op: operation.op(), path: operation.path().into() }
            }
            _ => Step::ZooKeeper,
        };
        let steps = match request {
            Request::ClickHouse(operation) => {
                vec![Step::ClickHouse { op: operation.op(), path: operation.path().into() }]
            }
            Request::Multi(multi) => multi.parts.iter().map(step).collect(),
            _ => return None,
        };
        self.count += 1;
        let id = PlanId::new(self.count).expect("the count was just raised");
        self.by_id.insert(id, steps);
        Some(id)
    }

    /// Makes the reply to a write of the dialect whose transaction had the result `err`.
    pub(crate) fn reply(
        &mut self,
        origin: &Origin,
        record: &TxnRecord,
        applied: &Applied,
        mut err: ErrorCode,
    ) -> Reply {
        let steps = self.remove(origin).unwrap_or_default();
        let mut body = Vec::new();
        let effects = match err {
            // Only a leader without the dialect gives this error, see `Prepared::unreadable_error`.
            ErrorCode::MarshallingError => {
                err = ErrorCode::Unimplemented;
                Some(Effects::LeaderLacksDialect)
            }
            ErrorCode::Ok if applied.err == 0 => {
                Some(put_results(origin.op, &steps, &record.txn, applied, &mut body))
            }
            // A failed multi has one part for each operation.
            ErrorCode::Ok => {
                put_multi_results(applied, &mut body);
                None
            }
            _ => None,
        };
        Reply { err, body, effects }
    }

    /// Forgets the request of `origin`, which is being answered.
    pub(crate) fn remove(&mut self, origin: &Origin) -> Option<Vec<Step>> {
        self.by_id.remove(&origin.plan?)
    }
}

/// Appends the body of the reply to the request `op`, which has succeeded.
fn put_results(
    op: OpCode,
    steps: &[Step],
    txn: &Txn,
    applied: &Applied,
    out: &mut Vec<u8>,
) -> Effects {
    let (txns, results) = match txn {
        Txn::Multi(parts) => (parts.clone(), &applied.parts[..]),
        single => (vec![single.clone()], std::slice::from_ref(applied)),
    };
    let mut results = results.iter().peekable();
    let mut descendants = Vec::new();
    for step in steps {
        if let Step::ClickHouse { op: OpCode::RemoveRecursive, path: top } = step {
            let is_descendant = |result: &&Applied| {
                result.op == OpCode::Delete.code() && result.path.as_deref() != Some(top)
            };
            while let Some(deleted) = results.next_if(is_descendant) {
                descendants.extend(deleted.path.clone());
            }
        }
        let Some(result) = results.next() else { break };
        let Step::ClickHouse { op: step_op, path: asked } = step else {
            put_multi_result(result, out);
            continue;
        };
        if op == OpCode::Multi {
            MultiHeader { op: step_op.code(), done: false, err: 0 }.encode(out);
        }
        if *step_op == OpCode::CreateIfNotExists {
            let created = result.path.as_deref().filter(|_| result.op != OpCode::Check.code());
            out.put_string(Some(created.unwrap_or(asked)));
        }
    }
    if op == OpCode::Multi {
        MultiHeader::END.encode(out);
    }
    Effects::Applied { txns, descendants }
}
