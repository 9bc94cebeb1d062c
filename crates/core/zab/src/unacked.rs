//! Measures how long proposals have waited for a disk, so that a stuck disk is noticed.

use proto::Zxid;

/// What a disk was given and has not confirmed (`SyncLimitCheck`).
#[derive(Debug, Clone, Default)]
pub(crate) struct Unacked {
    /// The oldest proposal, and when it was sent.
    oldest: Option<Sent>,
    /// The newest proposal, unless only one is waiting.
    newest: Option<Sent>,
}

#[derive(Debug, Clone, Copy)]
struct Sent {
    zxid: Zxid,
    at_ms: i64,
}

impl Unacked {
    /// Records a proposal handed to the disk.
    pub(crate) fn sent(&mut self, zxid: Zxid, now_ms: i64) {
        match self.oldest {
            None => self.oldest = Some(Sent { zxid, at_ms: now_ms }),
            Some(_) => self.newest = Some(Sent { zxid, at_ms: now_ms }),
        }
    }

    /// The disk has everything up to `zxid`.
    pub(crate) fn acked(&mut self, zxid: Zxid) {
        if self.oldest.is_some_and(|oldest| oldest.zxid <= zxid) {
            self.oldest = self.newest.take().filter(|newest| newest.zxid > zxid);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.oldest.is_none()
    }

    /// Counts the waiting time of all proposals from `now_ms` again.
    pub(crate) fn restart(&mut self, now_ms: i64) {
        for sent in self.oldest.iter_mut().chain(&mut self.newest) {
            sent.at_ms = now_ms;
        }
    }

    /// How long the oldest proposal has waited, ms.
    pub(crate) fn lag_ms(&self, now_ms: i64) -> i64 {
        self.oldest.map_or(0, |oldest| now_ms - oldest.at_ms)
    }

    /// The proposal that has waited for more than `timeout_ms`.
    pub(crate) fn overdue(&self, now_ms: i64, timeout_ms: i64) -> Option<Zxid> {
        let oldest = self.oldest?;
        (now_ms - oldest.at_ms > timeout_ms).then_some(oldest.zxid)
    }
}
