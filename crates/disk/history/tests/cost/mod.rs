//! What readers cost, counted in file operations and bytes.

mod counting_vfs;
mod files;
mod snapshots;

use std::sync::Arc;

use history::{History, LogFiles};

use self::counting_vfs::{CountingVfs, Counts};
use crate::Server;

impl Server {
    /// Goes on with a history that knows nothing of the files, and counts what it does.
    fn restart(&mut self, memory_bytes: usize) -> Arc<Counts> {
        let applied = self.history.applied().unwrap();
        let counts = Arc::new(Counts::default());
        let vfs = CountingVfs { inner: self.vfs.clone(), counts: counts.clone() };
        let files = LogFiles::new(Arc::new(vfs), self.dirs.clone(), 0);
        self.history = Arc::new(History::new(files, memory_bytes, false));
        self.publish(applied, applied);
        counts
    }
}
