//! Decides when a snapshot begins, and tracks the one that is being written.

use tree::DataTree;

use crate::disk::repair_backoff::RepairBackoff;
use crate::sessions::table::Sessions;
use crate::{Output, Settings, Snapshot};

/// The cooldown between snapshots ends after this many times `snapCount` transactions.
const COOLDOWN_FACTOR_MAX: u64 = 10;

/// When to take a snapshot, and whether one is being taken.
///
/// A large snapshot competes with the log for the disk. It may take a tenth of the time: after one
/// that took t, none is begun for 9t, unless the log has grown enough that a restart would become
/// slow.
#[derive(Debug)]
pub(crate) struct SnapshotPolicy {
    random: u64,
    now_ms: i64,
    started_ms: i64,
    cooldown_until_ms: i64,
    running: bool,
    /// Whether a snapshot is wanted, however little was logged.
    wanted: bool,
    /// The snapshot that the driver has yet to be told to write.
    to_write: Option<Snapshot>,
    repair_backoff: RepairBackoff,
    txns: u64,
    bytes: u64,
    txns_max: u64,
    bytes_max: Option<u64>,
    snap_count: u64,
    snap_size_bytes: Option<u64>,
}

impl SnapshotPolicy {
    pub(crate) fn new(settings: &Settings) -> Self {
        let mut policy = SnapshotPolicy {
            random: settings.seed | 1,
            now_ms: 0,
            started_ms: 0,
            cooldown_until_ms: i64::MIN,
            running: false,
            wanted: false,
            to_write: None,
            repair_backoff: RepairBackoff::new(),
            txns: 0,
            bytes: 0,
            txns_max: 0,
            bytes_max: None,
            snap_count: settings.snap_count.max(2),
            snap_size_bytes: settings.snap_size_bytes,
        };
        policy.draw();
        policy
    }

    pub(crate) fn set_time(&mut self, now_ms: i64) {
        self.now_ms = now_ms;
    }

    /// Asks for a snapshot as soon as none is running.
    pub(crate) fn want(&mut self) {
        self.wanted = true;
    }

    /// Notes that the driver has finished or given up the running snapshot, and begins the cooldown.
    pub(crate) fn writing_ended(&mut self) {
        self.running = false;
        let took_ms = self.now_ms - self.started_ms;
        self.cooldown_until_ms = self.now_ms + 9 * took_ms;
    }

    pub(crate) fn poll_output(&mut self) -> Option<Output> {
        self.to_write.take().map(Output::Snapshot)
    }

    /// Counts a logged transaction of this size.
    pub(crate) fn logged(&mut self, bytes: usize) {
        self.txns += 1;
        self.bytes += bytes as u64;
    }

    /// Asks for a snapshot in place of files that cannot be read, unless one was asked for too
    /// recently.
    pub(crate) fn want_repair(&mut self) {
        if !self.running && !self.wanted {
            self.wanted = self.repair_backoff.admit(self.now_ms);
        }
    }

    /// Whether [`SnapshotPolicy::start`] is due.
    pub(crate) fn is_due(&self) -> bool {
        !self.running && self.wants_start()
    }

    fn wants_start(&self) -> bool {
        let is_full = self.txns > self.txns_max
            || self.bytes_max.is_some_and(|bytes_max| self.bytes > bytes_max);
        self.wanted || (is_full && !self.is_cooling_down())
    }

    fn is_cooling_down(&self) -> bool {
        self.now_ms < self.cooldown_until_ms
            && self.txns < self.snap_count.saturating_mul(COOLDOWN_FACTOR_MAX)
    }

    /// Begins a snapshot of the tree and the sessions, and counts towards the next one anew.
    pub(crate) fn start(&mut self, tree: &DataTree, sessions: &Sessions) {
        assert!(!self.running, "one snapshot is written at a time");
        self.running = true;
        self.started_ms = self.now_ms;
        self.wanted = false;
        self.txns = 0;
        self.bytes = 0;
        self.draw();
        self.to_write =
            Some(Snapshot { plan: tree.begin_snapshot(), sessions: sessions.committed() });
    }

    /// Draws the next thresholds between half of the limit and all of it, so that servers do not
    /// take their snapshots at the same time.
    fn draw(&mut self) {
        self.txns_max = self.snap_count / 2 + self.next_random() % (self.snap_count / 2).max(1);
        self.bytes_max =
            self.snap_size_bytes.map(|size| size / 2 + self.next_random() % (size / 2).max(1));
    }

    /// xorshift64: the draw only has to differ between servers.
    fn next_random(&mut self) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random
    }
}
