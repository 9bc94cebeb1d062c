//! What a backup can restore, according to its manifest.

use proto::Zxid;

use crate::error::Result;
use crate::manifest::{Manifest, Range};
use crate::source::Archive;
use crate::store;

#[derive(Debug)]
pub struct Contents {
    /// The ensemble id, if the servers have one.
    pub ensemble: Option<String>,
    /// Oldest first, with a gap between any two.
    pub ranges: Vec<RestorableRange>,
}

/// A stretch of history in which every point can be restored.
#[derive(Debug)]
pub struct RestorableRange {
    pub first: Zxid,
    pub last: Zxid,
    pub from_ms: i64,
    pub until_ms: i64,
    pub snapshots: Vec<Zxid>,
    pub files: usize,
    pub bytes: u64,
}

/// Reads the manifest at `location`, and checks that its files are there.
pub fn list(location: &str) -> Result<Contents> {
    let archive = Archive::open(store::open(location)?)?;
    archive.check_listing()?;
    Ok(Contents::of(&archive.manifest))
}

impl Contents {
    pub(crate) fn of(manifest: &Manifest) -> Self {
        Contents {
            ensemble: manifest.ensemble.clone(),
            ranges: manifest.ranges.iter().map(RestorableRange::of).collect(),
        }
    }
}

impl RestorableRange {
    fn of(range: &Range) -> Self {
        RestorableRange {
            first: range.first().zxid,
            last: range.last,
            from_ms: range.first().time_ms,
            until_ms: range.until_ms,
            snapshots: range.snapshots.iter().map(|snapshot| snapshot.zxid).collect(),
            files: range.files().count(),
            bytes: range.files().map(|file| file.bytes).sum(),
        }
    }
}
