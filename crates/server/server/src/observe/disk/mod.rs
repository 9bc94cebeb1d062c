//! The server's use of its disks, for the purge thread and the metrics.

mod readers;
mod usage;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use storage::DataDirs;

pub(crate) use self::readers::Readers;
pub(crate) use self::usage::{Budget, DiskUsage};

/// What the threads that read and write files tell the purge thread.
#[derive(Debug, Default)]
pub(crate) struct DiskStatus {
    pub(crate) readers: Readers,
    /// What was logged since the last snapshot began. A log's length also counts its padding.
    logged_bytes: AtomicU64,
    /// The purge thread is woken each time that this much more is logged; 0 for never.
    wake_bytes: AtomicU64,
    was_full: AtomicBool,
    is_woken: Mutex<bool>,
    woken: Condvar,
    removal: Mutex<()>,
}

impl DiskStatus {
    /// Call this before a write to the log, which may create a file that is all padding.
    pub(crate) fn logging(&self) {
        self.logged_bytes.fetch_max(1, Relaxed);
    }

    pub(crate) fn logged(&self, bytes: u64) {
        let before = self.logged_bytes.fetch_add(bytes, Relaxed);
        let step = self.wake_bytes.load(Relaxed);
        if before.checked_rem(step).is_some_and(|rest| rest + bytes >= step) {
            self.wake();
        }
    }

    /// The log has ended for a snapshot.
    pub(crate) fn rolled(&self) {
        self.logged_bytes.store(0, Relaxed);
    }

    /// Lists the files.
    pub(crate) fn usage(&self, dirs: &DataDirs) -> Result<DiskUsage, storage::Error> {
        let before = self.logged_bytes.load(Relaxed);
        let mut usage = DiskUsage::read(dirs)?;
        usage.logged_bytes = self.logged_bytes.load(Relaxed);
        // A log may have begun or ended meanwhile.
        let current_bytes = before.max(usage.logged_bytes);
        if let Some(current) = usage.logs.last_mut().filter(|_| current_bytes > 0) {
            current.len = current.len.min(current_bytes);
        }
        Ok(usage)
    }

    /// A write has failed for lack of space. Under a quota, the free space does not show that.
    pub(crate) fn report_full(&self) {
        self.was_full.store(true, Relaxed);
        self.wake();
    }

    /// Whether [`DiskStatus::report_full`] was called since the last time.
    pub(crate) fn take_full(&self) -> bool {
        self.was_full.swap(false, Relaxed)
    }

    pub(crate) fn wake(&self) {
        *lock(&self.is_woken) = true;
        self.woken.notify_one();
    }

    pub(crate) fn wake_every(&self, logged_bytes: u64) {
        self.wake_bytes.store(logged_bytes, Relaxed);
    }

    /// Returns after [`DiskStatus::wake`] or the timeout.
    pub(crate) fn wait(&self, timeout: Duration) {
        let waited =
            self.woken.wait_timeout_while(lock(&self.is_woken), timeout, |is_woken| !*is_woken);
        *waited.unwrap_or_else(PoisonError::into_inner).0 = false;
    }

    /// Held while files are purged, and while the history is truncated or replaced.
    pub(crate) fn lock_removal(&self) -> MutexGuard<'_, ()> {
        lock(&self.removal)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
