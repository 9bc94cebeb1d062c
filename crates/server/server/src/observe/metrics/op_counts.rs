//! The `op_count_*` counters.

use proto::OpCode;

use super::{Counter, Metrics};

const FIRST: usize = Counter::OpCountAddWatch as usize;
const LEN: usize = Counter::OpCountWhoAmI as usize - FIRST + 1;

/// The requests that an I/O thread has answered.
#[derive(Debug, Default)]
pub(crate) struct OpCounts([i64; LEN]);

impl OpCounts {
    pub(crate) fn add(&mut self, op: OpCode) {
        if let Some(counter) = counter(op) {
            self.0[counter as usize - FIRST] += 1;
        }
    }

    /// Moves the counts of `later` here.
    pub(crate) fn append(&mut self, later: &mut OpCounts) {
        self.0.iter_mut().zip(&mut later.0).for_each(|(sum, more)| *sum += std::mem::take(more));
    }

    pub(crate) fn publish(self, metrics: &Metrics) {
        for (counter, count) in Counter::ALL[FIRST..].iter().zip(self.0) {
            metrics.count(*counter, count);
        }
    }
}

impl Metrics {
    /// The number of all operations. It is summed on demand, which saves the I/O threads a shared
    /// counter.
    pub(crate) fn op_count_total(&self) -> i64 {
        let counters = self.counters[FIRST..][..LEN].iter();
        counters.map(|count| count.load(std::sync::atomic::Ordering::Relaxed)).sum()
    }
}

/// Source: `FinalRequestProcessor`. ClickHouse's requests count as those that they extend.
fn counter(op: OpCode) -> Option<Counter> {
    Some(match op {
        OpCode::AddWatch => Counter::OpCountAddWatch,
        OpCode::Check | OpCode::CheckNotExists | OpCode::CheckStat => Counter::OpCountCheck,
        OpCode::CheckWatches => Counter::OpCountCheckWatches,
        OpCode::CloseSession => Counter::OpCountCloseSession,
        OpCode::Create
        | OpCode::Create2
        | OpCode::CreateContainer
        | OpCode::CreateTtl
        | OpCode::CreateIfNotExists => Counter::OpCountCreate,
        OpCode::CreateSession => Counter::OpCountCreateSession,
        OpCode::Delete | OpCode::DeleteContainer | OpCode::RemoveRecursive | OpCode::TryRemove => {
            Counter::OpCountDelete
        }
        OpCode::Exists => Counter::OpCountExists,
        OpCode::GetAcl => Counter::OpCountGetAcl,
        OpCode::GetAllChildrenNumber => Counter::OpCountGetAllChildrenNumber,
        OpCode::GetChildren
        | OpCode::GetChildren2
        | OpCode::FilteredList
        | OpCode::ListWithData
        | OpCode::ListRecursive
        | OpCode::ListWithOptions => Counter::OpCountGetChildren,
        OpCode::GetData => Counter::OpCountGetData,
        OpCode::GetEphemerals => Counter::OpCountGetEphemerals,
        OpCode::Multi => Counter::OpCountMulti,
        OpCode::MultiRead => Counter::OpCountMultiRead,
        OpCode::Ping => Counter::OpCountPing,
        OpCode::Reconfig => Counter::OpCountReconfig,
        OpCode::RemoveWatches => Counter::OpCountRemoveWatches,
        OpCode::SetAcl => Counter::OpCountSetAcl,
        OpCode::SetData => Counter::OpCountSetData,
        OpCode::SetWatches | OpCode::SetWatches2 => Counter::OpCountSetWatches,
        OpCode::Sync => Counter::OpCountSync,
        OpCode::WhoAmI => Counter::OpCountWhoAmI,
        _ => return None,
    })
}
