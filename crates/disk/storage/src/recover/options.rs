use proto::Zxid;

use crate::snapshot::{SnapshotOptions, SnapshotTail, ZxidDigest};

/// How files are turned into state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecoveryOptions {
    /// `zookeeper.snapshot.trust.empty`: logs alone are enough.
    pub trust_empty: bool,
    /// `zookeeper.db.autocreate`: no files at all mean an empty tree, not a lost one.
    pub db_autocreate: bool,
    /// Whether the logs may end before what the state file has recorded, because other voters can
    /// supply the rest.
    pub may_end_early: bool,
    /// `zookeeper.testingonly.initialZxid`: an epoch may begin after this counter.
    pub initial_counter: u32,
    /// How snapshots are written: `snapshot.0` for an empty tree, and one from a leader.
    pub snapshot: SnapshotOptions,
    /// `zookeeper.digest.enabled`, for those snapshots.
    pub digest_enabled: bool,
    /// `zookeeper.serializeLastProcessedZxid.enabled`, for those snapshots.
    pub last_zxid_enabled: bool,
}

impl Default for RecoveryOptions {
    fn default() -> Self {
        RecoveryOptions {
            trust_empty: false,
            db_autocreate: true,
            may_end_early: false,
            initial_counter: 0,
            snapshot: SnapshotOptions::default(),
            digest_enabled: true,
            last_zxid_enabled: true,
        }
    }
}

impl RecoveryOptions {
    /// The last sections of a snapshot that no tree of ours was written to.
    pub(crate) fn snapshot_tail(&self, zxid: Zxid, digest: Option<ZxidDigest>) -> SnapshotTail {
        SnapshotTail {
            digest: self.digest_enabled.then(|| digest.unwrap_or(ZxidDigest::EMPTY)),
            last_zxid: self.last_zxid_enabled.then_some(zxid),
        }
    }
}
