//! The latest records of the log, in memory and as the log has them.
//!
//! A backup that follows a server reads them. That costs the core one copy of their bytes, where a
//! recording of changes would look up each node, and the files would be read behind direct writes.

use std::collections::VecDeque;
use std::sync::Arc;

use proto::Zxid;

/// The memory of a run that its records do not account for.
const RUN_OVERHEAD_BYTES: usize = 128;

/// Records whose zxids follow each other without a gap, up to a limit of memory. A reader crosses a
/// change of epoch in the files, which can tell whether something is missing there.
#[derive(Debug, Default)]
pub(crate) struct LogTail {
    runs: VecDeque<Arc<Run>>,
    bytes: usize,
}

/// Records that went to the log together.
#[derive(Debug)]
pub(crate) struct Run {
    first: Zxid,
    records: Vec<u8>,
    lengths: Vec<usize>,
}

impl Run {
    /// Copies `records`, from the last gap between their zxids on. `None` if there are none.
    pub(crate) fn new<'a>(records: impl Iterator<Item = (Zxid, &'a [u8])>) -> Option<Self> {
        let all = Vec::from_iter(records);
        let run = all.chunk_by(|(one, _), (next, _)| one.next() == *next).next_back()?;
        let lengths = Vec::from_iter(run.iter().map(|(_, record)| record.len()));
        let mut records = Vec::with_capacity(lengths.iter().sum());
        run.iter().for_each(|(_, record)| records.extend_from_slice(record));
        Some(Run { first: run[0].0, records, lengths })
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = (Zxid, &[u8])> {
        let mut rest = &self.records[..];
        (self.first.0..).zip(&self.lengths).map(move |(zxid, len)| {
            let (record, behind) = rest.split_at(*len);
            rest = behind;
            (Zxid(zxid), record)
        })
    }

    fn last(&self) -> Zxid {
        Zxid(self.first.0 + self.lengths.len() as i64 - 1)
    }

    fn memory_bytes(&self) -> usize {
        RUN_OVERHEAD_BYTES + self.records.len() + size_of_val(&self.lengths[..])
    }
}

impl LogTail {
    /// Appends a run, and forgets the oldest ones until the rest fits. A gap forgets all of them.
    pub(crate) fn push(&mut self, run: Run, max_bytes: usize) {
        if self.runs.back().is_some_and(|before| before.last().next() != run.first) {
            self.clear();
        }
        self.bytes += run.memory_bytes();
        self.runs.push_back(Arc::new(run));
        while self.bytes > max_bytes
            && let Some(oldest) = self.runs.pop_front()
        {
            self.bytes -= oldest.memory_bytes();
        }
    }

    pub(crate) fn clear(&mut self) {
        *self = LogTail::default();
    }

    /// About `max_bytes` of the runs with the records after `position`. `None` unless the tail has
    /// all of them up to `upto`.
    pub(crate) fn after(
        &self,
        position: Zxid,
        upto: Zxid,
        max_bytes: usize,
    ) -> Option<Vec<Arc<Run>>> {
        if position.next() < self.runs.front()?.first || self.runs.back()?.last() < upto {
            return None;
        }
        let first = self.runs.partition_point(|run| run.last() <= position);
        let mut bytes = 0;
        let fitting = self.runs.range(first..).take_while(|run| {
            let fits = bytes < max_bytes;
            bytes += run.records.len();
            fits
        });
        Some(fitting.cloned().collect())
    }
}
