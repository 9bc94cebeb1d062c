//! The metrics of triggered watches.

use proto::EventKind;

use super::{Basic, Metrics};

impl Metrics {
    /// Records for each change how many watchers it has triggered.
    pub(crate) fn watches_triggered(&self, changes: &[(EventKind, usize)]) {
        for same in changes.chunk_by(|one, other| one == other) {
            let (kind, watchers) = same[0];
            let summary = match kind {
                EventKind::NodeCreated => Basic::NodeCreatedWatchCount,
                EventKind::NodeDeleted => Basic::NodeDeletedWatchCount,
                EventKind::NodeDataChanged => Basic::NodeChangedWatchCount,
                EventKind::NodeChildrenChanged => Basic::NodeChildrenWatchCount,
            };
            self.basic(summary).add_times(watchers as i64, same.len());
        }
    }
}
