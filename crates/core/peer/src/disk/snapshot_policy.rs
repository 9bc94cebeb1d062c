use crate::Settings;
use crate::disk::repair_backoff::RepairBackoff;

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
    pub(crate) now_ms: i64,
    started_ms: i64,
    cooldown_until_ms: i64,
    running: bool,
    pub(crate) ended: bool,
    pub(crate) wanted: bool,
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
            ended: false,
            wanted: false,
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

    pub(crate) fn logged(&mut self, bytes: usize) {
        self.txns += 1;
        self.bytes += bytes as u64;
    }

    /// One is needed in place of files that cannot be read.
    pub(crate) fn want_repair(&mut self) {
        if !self.running && !self.wanted {
            self.wanted = self.repair_backoff.admit(self.now_ms);
        }
    }

    /// Whether there is something to do about snapshots.
    pub(crate) fn due(&self) -> bool {
        self.ended || (!self.running && self.wants_start())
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

    /// The snapshot that was being taken is finished or given up.
    pub(crate) fn finish(&mut self) {
        self.running = false;
        let took_ms = self.now_ms - self.started_ms;
        self.cooldown_until_ms = self.now_ms + 9 * took_ms;
    }

    /// Whether to start one now; then the counts begin anew.
    pub(crate) fn start(&mut self) -> bool {
        if self.running || !self.wants_start() {
            return false;
        }
        self.running = true;
        self.started_ms = self.now_ms;
        self.wanted = false;
        self.txns = 0;
        self.bytes = 0;
        self.draw();
        true
    }

    /// Half of the limit and a random half of it, so that servers do not snapshot at once.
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
