use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::{IoBatch, IoItem};
use proto::{EventKind, Zxid};

use super::{Basic, Metrics};

/// The number of watchers that each change triggers. The events of one change can go to several I/O
/// threads, but are one sample.
#[derive(Debug, Default)]
pub(super) struct WatchEvents(Mutex<Changes>);

type Changes = HashMap<(Zxid, i32, Arc<str>), i64, RandomState>;

impl WatchEvents {
    fn changes(&self) -> MutexGuard<'_, Changes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Metrics {
    /// Counts the events that the core sends to an I/O thread.
    pub(crate) fn sending(&self, batch: &IoBatch) {
        let is_event = |item: &IoItem| matches!(item, IoItem::Event { .. });
        if !batch.items.iter().any(is_event) {
            return;
        }
        let mut changes = self.watch_events.changes();
        for item in &batch.items {
            if let IoItem::Event { kind, path, zxid, .. } = item {
                *changes.entry((*zxid, *kind as i32, path.clone())).or_default() += 1;
            }
        }
    }

    /// Records one sample per change, after all its events were sent.
    pub(super) fn flush_watch_events(&self) {
        let mut changes = self.watch_events.changes();
        if changes.is_empty() {
            return;
        }
        for ((_, kind, _), watchers) in changes.drain() {
            let summary = match EventKind::from_code(kind) {
                Some(EventKind::NodeCreated) => Basic::NodeCreatedWatchCount,
                Some(EventKind::NodeDeleted) => Basic::NodeDeletedWatchCount,
                Some(EventKind::NodeDataChanged) => Basic::NodeChangedWatchCount,
                Some(EventKind::NodeChildrenChanged) => Basic::NodeChildrenWatchCount,
                None => continue,
            };
            self.basic(summary).add(watchers);
        }
    }
}
