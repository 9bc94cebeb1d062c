//! When the disk records how far its history reaches, so that a later loss of its end is noticed.

use proto::Zxid;

/// The delay between a write and its checkpoint, and the shortest interval between two.
const CHECKPOINT_DELAY_MS: i64 = 500;

#[derive(Debug, Default)]
pub(crate) struct Checkpoints {
    /// The last zxid that the disk has reported durable since the start.
    pub(crate) durable: Zxid,
    /// What was durable and committed at the last one.
    recorded: (Zxid, Zxid),
    due_ms: Option<i64>,
}

impl Checkpoints {
    pub(crate) fn due_ms(&self) -> Option<i64> {
        self.due_ms
    }

    /// Whether one is to be made now.
    pub(crate) fn poll(&mut self, now_ms: i64, committed: Zxid) -> bool {
        let position = (self.durable, committed);
        if self.due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some() {
            self.recorded = position;
            return true;
        }
        if position != self.recorded {
            self.due_ms.get_or_insert(now_ms + CHECKPOINT_DELAY_MS);
        }
        false
    }
}
