//! Proves a backup by replaying all of it in memory.

use crate::contents::Contents;
use crate::error::{Error, Result, refuse};
use crate::manifest::Range;
use crate::observer::Observer;
use crate::replay::State;
use crate::source::{Archive, Source, resolve};
use crate::store;

/// A backup that has passed, and how much was replayed for that.
#[derive(Debug)]
pub struct Verified {
    pub contents: Contents,
    pub txns: u64,
    /// Of the newest state.
    pub nodes: usize,
}

/// Checks every file, and replays the whole backup in memory.
pub fn verify(location: &str, allows_gaps: bool, observer: &dyn Observer) -> Result<Verified> {
    let archive = Archive::open(store::open(location)?)?;
    resolve(&archive, None, observer)?;
    archive.check_files(observer)?;
    let mut verified = Verified { contents: Contents::of(&archive.manifest), txns: 0, nodes: 0 };
    for range in &archive.manifest.ranges {
        verify_range(&archive, range, &mut verified, observer)?;
    }
    if !allows_gaps && archive.manifest.ranges.len() > 1 {
        let gap = |pair: &[Range]| format!("{} and {}", pair[0].last, pair[1].first().zxid);
        let gaps: Vec<_> = archive.manifest.ranges.windows(2).map(gap).collect();
        refuse!(
            "gap in {location}: nothing between {} can be restored. All else is verified; \
             --allow-gaps accepts that",
            gaps.join(", or between ")
        );
    }
    Ok(verified)
}

/// Each snapshot must equal the one before it plus the transactions between them.
fn verify_range(
    archive: &Archive,
    range: &Range,
    verified: &mut Verified,
    observer: &dyn Observer,
) -> Result<()> {
    let mut expected = None;
    for (index, snapshot) in range.snapshots.iter().enumerate() {
        let mut state = State::load(archive, snapshot.zxid, None, observer)?;
        if expected.is_some_and(|digest| digest != state.tree.digest()) {
            let problem = "differs from the tree that the snapshot and the log before it give";
            return Err(Error::damaged(archive.place(&snapshot.file), problem));
        }
        let end = range.snapshots.get(index + 1).map_or(range.last, |next| next.zxid);
        state.advance(archive, end, observer)?;
        if let Some(mismatch) = state.tree.first_digest_mismatch() {
            refuse!(
                "digest mismatch at {} in {}: from there on, the backup does not give the tree that \
                 the leader had. Earlier points can be restored; back up to a new --to",
                mismatch.zxid,
                archive.name()
            );
        }
        if state.zxid != end {
            refuse!("the log in {} leads to {} instead of {end}", archive.name(), state.zxid);
        }
        expected = Some(state.tree.digest());
        verified.txns += state.txns;
        verified.nodes = state.tree.all_children_number("");
    }
    Ok(())
}
