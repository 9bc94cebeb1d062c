//! Finds where the last changes begin, without reading more of the history than needed.

use std::collections::VecDeque;
use std::time::Duration;

use history::{DeleteRole, Error, Position, Recording, RecursiveDeletes, Reservation};
use peer::changes::Change;
use proto::Zxid;

use super::filter::Consumer;
use crate::http::stream::StreamWriter;

/// How many transactions are searched, one after the other, before the whole history is.
const DISTANCES: [u32; 2] = [4000, 200_000];
/// How long a search waits for a log that lags behind the quorum.
const LOG_WAIT: Duration = Duration::from_millis(500);

/// A search of the history up to `applied`.
pub(super) struct Search<'a> {
    pub(super) consumer: Consumer<'a>,
    pub(super) recording: &'a Recording,
    pub(super) applied: Zxid,
    pub(super) out: &'a StreamWriter,
}

/// Where the last lines begin, and the recursive deletes among them if they are to be grouped.
pub(super) struct Page {
    pub(super) start: Position,
    pub(super) deletes: RecursiveDeletes,
    memory: Reservation,
}

impl Page {
    /// All changes after `start`, each on its own line.
    pub(super) fn after(start: Position, consumer: Consumer<'_>) -> Self {
        Page { start, deletes: RecursiveDeletes::default(), memory: consumer.account.empty() }
    }
}

impl Search<'_> {
    /// The last `count` lines between `since` and `end`.
    pub(super) fn page(&self, since: Position, end: Zxid, count: usize) -> Result<Page, Error> {
        let back = |distance| Some(Zxid::new(end.epoch(), end.counter().checked_sub(distance)?));
        let nearer = DISTANCES.into_iter().filter_map(back).filter(|zxid| *zxid > since.start());
        for from in nearer.filter(|zxid| zxid.counter() > 0) {
            if let (page, true) = self.page_after(from.into(), end, count)? {
                return Ok(page);
            }
        }
        Ok(self.page_after(since, end, count)?.0)
    }

    /// The last `count` lines after `from`, and whether older changes make no difference to it.
    fn page_after(&self, from: Position, end: Zxid, count: usize) -> Result<(Page, bool), Error> {
        let mut page = Page::after(from, self.consumer);
        if self.consumer.options.groups_deletes && self.consumer.options.is_recursive {
            let mut filter = self.consumer.filter(from.start())?;
            // A recursive delete that ends after this page is on a newer one.
            self.read(from, self.applied, &mut |change| {
                if filter.may_read(change)? {
                    page.deletes.observe(change);
                }
                Ok(page.memory.cover(page.deletes.memory_bytes())?)
            })?;
        }
        let mut filter = self.consumer.filter(from.start())?;
        let mut latest = VecDeque::new();
        self.read(from, end, &mut |change| {
            let role = page.deletes.role_of(change);
            if role != DeleteRole::Below && filter.shows(from, change)? {
                latest.push_back((Position::after(change), role));
                if latest.len() > count
                    && let Some((position, _)) = latest.pop_front()
                {
                    page.start = position;
                }
            }
            Ok(())
        })?;
        let is_cut = latest
            .iter()
            .any(|(_, role)| matches!(role, DeleteRole::Top { may_begin_earlier: true, .. }));
        let is_final = page.start != from && !is_cut;
        Ok((page, is_final))
    }

    fn read(
        &self,
        from: Position,
        end: Zxid,
        mut each: &mut dyn FnMut(&Change) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let Consumer { server, options, account, .. } = self.consumer;
        let mut reader = self.recording.changes(from.start(), &options.path)?.counted_in(account);
        while reader.position() < end {
            let mut noted = Ok(());
            let has_read = reader.read(self.applied, &mut |mut changes| {
                noted = Iterator::try_for_each(&mut changes, &mut each);
            })?;
            noted?;
            if self.out.is_closed() || server.status().is_stopping() {
                return Err(Error::NotServing);
            }
            if !has_read {
                reader.wait(LOG_WAIT);
            }
        }
        Ok(())
    }
}
