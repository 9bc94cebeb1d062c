//! Proves a backup by replaying all of it in memory.

use command_line::Output;

use crate::error::{Error, Result, refuse};
use crate::manifest::Range;
use crate::replay::State;
use crate::source::{Archive, Source};

#[derive(Debug, Default)]
pub(crate) struct Verified {
    pub txns: u64,
    /// Of the newest state.
    pub nodes: usize,
}

pub(crate) fn verify(archive: &Archive, output: Output) -> Result<Verified> {
    archive.check_files(output)?;
    let mut verified = Verified::default();
    for range in &archive.manifest.ranges {
        verify_range(archive, range, &mut verified, output)?;
    }
    Ok(verified)
}

/// Each snapshot must equal the one before it plus the transactions between them.
fn verify_range(
    archive: &Archive,
    range: &Range,
    verified: &mut Verified,
    output: Output,
) -> Result<()> {
    let mut expected = None;
    for (index, snapshot) in range.snapshots.iter().enumerate() {
        let mut state = State::load(archive, snapshot.zxid, None, output)?;
        if expected.is_some_and(|digest| digest != state.tree.digest()) {
            let problem = "differs from the tree that the snapshot and the log before it give";
            return Err(Error::damaged(archive.place(&snapshot.file), problem));
        }
        let end = range.snapshots.get(index + 1).map_or(range.last, |next| next.zxid);
        state.advance(archive, end, output)?;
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
