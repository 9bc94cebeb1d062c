//! The end of the last log after a power cut.

use std::path::Path;
use std::sync::Arc;

use proto::Zxid;
use storage::StateFile;
use storage::vfs::OsVfs;

use crate::rng::Rng;
use crate::{Error, files};

/// Truncates or zeroes the last log somewhere after the record with the zxid `kept`; its header
/// too, when the log only has later records. Returns whether anything was lost.
pub(super) fn damage(data_dir: &Path, kept: Zxid, rng: &mut Rng) -> Result<bool, Error> {
    let Some(log) = files::logs(data_dir)?.pop() else { return Ok(false) };
    let records = files::records(&log.path)?;
    let Some(end) = records.last().map(|record| record.end) else { return Ok(false) };
    // A power cut takes nothing that was synced, answered or not.
    let state = StateFile::open(Arc::new(OsVfs), &data_dir.join("version-2"))
        .ok()
        .and_then(|(_, state)| state);
    let kept = state.map_or(kept, |state| state.durable.max(kept));
    let floor = records.iter().take_while(|record| record.zxid <= kept).last();
    let from = floor.map_or(0, |record| record.end);
    let offset = from + rng.below((end - from) as usize + 1) as u64;
    match rng.below(2) {
        0 => files::cut(&log.path, offset)?,
        _ => files::zero_from(&log.path, offset)?,
    }
    Ok(offset < end)
}

/// Takes the record with the zxid `acknowledged` away, what follows, and the server's means to
/// notice it.
pub(super) fn lose_acknowledged(data_dir: &Path, acknowledged: Zxid) -> Result<(), Error> {
    let state_file = data_dir.join("version-2").join(storage::STATE_FILE);
    std::fs::remove_file(&state_file).map_err(Error::file(&state_file))?;
    for snapshot in files::snapshots(data_dir)? {
        if snapshot.zxid >= acknowledged {
            let path = snapshot.path;
            std::fs::remove_file(&path).map_err(Error::file(&path))?;
        }
    }
    for log in files::logs(data_dir)?.into_iter().rev() {
        let records = files::records(&log.path)?;
        if let Some(record) = records.iter().find(|record| record.zxid == acknowledged) {
            return files::cut(&log.path, record.start);
        }
        std::fs::remove_file(&log.path).map_err(Error::file(&log.path))?;
    }
    Ok(())
}
