use std::io;
use std::path::PathBuf;

use proto::Zxid;
use thiserror::Error;

use crate::log::LogChain;
use crate::names;
use crate::vfs::Vfs;
use crate::{DataDirs, Error, RecoveryOptions, Result};

/// Why the logs could not be replayed for another server.
#[derive(Debug, Error)]
pub enum EntriesError {
    /// A log cannot be used.
    #[error(transparent)]
    Storage(#[from] Error),
    /// The logs begin later; what is older was purged or came as a snapshot. Another server gets
    /// it as a snapshot only.
    #[error("the logs in {} do not begin right after {after}", dir.display())]
    BeginningMissing {
        /// The log directory.
        dir: PathBuf,
        /// Where they should.
        after: Zxid,
    },
    /// A transaction is missing within the logs, or at their end.
    #[error("the logs in {} end at {last}, but are needed up to {upto}", dir.display())]
    Incomplete {
        /// The log directory.
        dir: PathBuf,
        /// The last transaction before the hole.
        last: Zxid,
        /// Where they should end.
        upto: Zxid,
    },
    /// The receiver of the entries failed.
    #[error("cannot send the transactions: {0}")]
    Sink(#[source] io::Error),
}

/// Passes `each` every transaction after `after` up to the last of `ends`, in order and as it was
/// logged.
///
/// Logs do not record where an epoch ends, so `ends` has the last transaction of each epoch. Logs
/// in which an epoch ends elsewhere are refused.
///
/// The transactions must be durable. Another thread may append after them meanwhile; those records
/// are never read. A purge may run as well: [`EntriesError::BeginningMissing`] if it removed a
/// needed log.
pub fn entries(
    vfs: &dyn Vfs,
    dirs: &DataDirs,
    after: Zxid,
    ends: &[Zxid],
    options: &RecoveryOptions,
    each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
) -> Result<(), EntriesError> {
    let dir = dirs.log_dir();
    let purged = |error| match error {
        Error::Io { source, .. } if source.kind() == io::ErrorKind::NotFound => {
            EntriesError::BeginningMissing { dir: dir.clone(), after }
        }
        error => error.into(),
    };
    let mut chain = LogChain::open(vfs, &dir, after).map_err(purged)?;
    // Only now: the logs after a snapshot are kept as long as the snapshot is.
    let mut last = after;
    let mut has_beginning = holds_snapshot(vfs, dirs, after)?;
    for &upto in ends {
        while last < upto {
            let Some((_, record)) = chain.next().map_err(purged)? else {
                return Err(EntriesError::Incomplete { dir, last, upto });
            };
            if record.zxid <= after {
                has_beginning = true;
                continue;
            }
            if !has_beginning && record.zxid != after.next() {
                return Err(EntriesError::BeginningMissing { dir, after });
            }
            let is_in_epoch = record.zxid.epoch() == upto.epoch() && record.zxid <= upto;
            if !record.zxid.follows(last, options.initial_counter) || !is_in_epoch {
                return Err(EntriesError::Incomplete { dir, last, upto });
            }
            each(record.zxid, record.txn).map_err(EntriesError::Sink)?;
            (last, has_beginning) = (record.zxid, true);
        }
    }
    Ok(())
}

fn holds_snapshot(vfs: &dyn Vfs, dirs: &DataDirs, zxid: Zxid) -> Result<bool> {
    Ok(names::snapshots(vfs, &dirs.snap_dir())?.iter().any(|snapshot| snapshot.zxid == zxid))
}
