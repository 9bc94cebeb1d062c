//! When the disk records how far its history reaches, so that a later loss of its end is noticed.

use proto::Zxid;

/// The delay between a write and its checkpoint, and the shortest interval between two.
const CHECKPOINT_DELAY_MS: i64 = 500;

/// Schedules a checkpoint after the history has grown.
#[derive(Debug, Default)]
pub(crate) struct Checkpoints {
    /// The last zxid that the disk has reported durable since the start.
    durable: Zxid,
    /// The position at the last checkpoint.
    recorded: Position,
    due_ms: Option<i64>,
    is_due: bool,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Position {
    durable: Zxid,
    committed: Zxid,
}

impl Checkpoints {
    pub(crate) fn log_durable(&mut self, upto: Zxid) {
        self.durable = upto;
    }

    /// Makes a checkpoint due if its time has come, or schedules one if the position has changed.
    pub(crate) fn update(&mut self, now_ms: i64, committed: Zxid) {
        let position = Position { durable: self.durable, committed };
        if self.due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some() {
            self.recorded = position;
            self.is_due = true;
        } else if position != self.recorded {
            self.due_ms.get_or_insert(now_ms + CHECKPOINT_DELAY_MS);
        }
    }

    /// Returns true once for each checkpoint that the driver has to write.
    pub(crate) fn take_due(&mut self) -> bool {
        std::mem::take(&mut self.is_due)
    }

    /// When [`Checkpoints::update`] has to be called at the latest.
    pub(crate) fn due_ms(&self) -> Option<i64> {
        self.due_ms
    }
}
