use proto::Zxid;

/// What a disk was given and has not confirmed (`SyncLimitCheck`).
#[derive(Debug, Clone, Default)]
pub(crate) struct Unacked {
    /// The oldest proposal, and when it was sent.
    oldest: Option<(Zxid, i64)>,
    /// The newest one, if it is not the same.
    newest: Option<(Zxid, i64)>,
}

impl Unacked {
    /// Records a proposal handed to the disk.
    pub(crate) fn sent(&mut self, zxid: Zxid, now_ms: i64) {
        match self.oldest {
            None => self.oldest = Some((zxid, now_ms)),
            Some(_) => self.newest = Some((zxid, now_ms)),
        }
    }

    /// The disk has everything up to `zxid`.
    pub(crate) fn acked(&mut self, zxid: Zxid) {
        if self.oldest.is_some_and(|(oldest, _)| oldest <= zxid) {
            self.oldest = self.newest.take().filter(|(newest, _)| *newest > zxid);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.oldest.is_none()
    }

    /// The time so far does not count.
    pub(crate) fn restart(&mut self, now_ms: i64) {
        self.oldest.iter_mut().chain(&mut self.newest).for_each(|(_, sent_ms)| *sent_ms = now_ms);
    }

    /// How long the oldest proposal has waited, ms.
    pub(crate) fn lag_ms(&self, now_ms: i64) -> i64 {
        self.oldest.map_or(0, |(_, sent_ms)| now_ms - sent_ms)
    }

    /// The proposal that has waited for more than `timeout_ms`.
    pub(crate) fn overdue(&self, now_ms: i64, timeout_ms: i64) -> Option<Zxid> {
        let (zxid, sent_ms) = self.oldest?;
        (now_ms - sent_ms > timeout_ms).then_some(zxid)
    }
}
