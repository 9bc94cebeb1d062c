//! Measures the file system of a directory, and how long an fsync takes there.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use crate::system::{self, FreeSpace};

/// The most fsync probes; one fast probe is enough to clear the disk.
const TRIES: usize = 8;
/// An fsync up to this duration counts as fast. Every write waits for one.
pub(crate) const FSYNC_FAST: Duration = Duration::from_millis(50);

/// The file system below a directory.
#[derive(Debug, Default)]
pub struct Disk {
    /// Free bytes.
    pub free_bytes: Option<u64>,
    /// Free inodes; `None` on file systems without such a limit.
    pub free_files: Option<u64>,
    /// The latency of fsync after a small write.
    pub sync: Option<SyncTimes>,
}

/// The latency of fsync after a small write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SyncTimes {
    /// The shortest.
    pub shortest: Duration,
    /// The median.
    pub median: Duration,
}

impl Disk {
    /// Reads the free space and measures fsync with a temporary file.
    pub(super) fn measure(dir: &Path, may_write: bool, until: Instant) -> Self {
        let FreeSpace { free_bytes, free_files } = system::free_space(dir);
        Disk {
            free_bytes,
            free_files,
            sync: may_write.then(|| measure_sync(dir, until).ok()).flatten(),
        }
    }
}

fn measure_sync(dir: &Path, until: Instant) -> io::Result<SyncTimes> {
    let path = dir.join(format!(".doctor-probe.{}", std::process::id()));
    let file = File::create_new(&path)?;
    // Unlinked at once, so nothing is left even if this process is killed.
    fs::remove_file(&path)?;
    time_syncs(file, until)
}

fn time_syncs(mut file: File, until: Instant) -> io::Result<SyncTimes> {
    let mut took = Vec::new();
    let is_fast = |took: &Vec<Duration>| took.last().is_some_and(|last| *last <= FSYNC_FAST);
    while took.len() < TRIES && !is_fast(&took) && (took.is_empty() || Instant::now() < until) {
        let start = Instant::now();
        file.write_all(&[1; 4096])?;
        file.sync_data()?;
        took.push(start.elapsed());
    }
    took.sort_unstable();
    Ok(SyncTimes { shortest: took[0], median: took[took.len() / 2] })
}
