//! From files to the state they stand for (`FileTxnSnapLog.restore`), or a named refusal.
//!
//! | newest snapshot | logs | result |
//! |---|---|---|
//! | loads | continue it | the snapshot and what follows |
//! | loads | do not continue it | refused: [`RecoveryError::Gap`] |
//! | does not load | reach it from an older one | the older one, reported |
//! | does not load | do not reach it | refused: [`RecoveryError::LogsDoNotReach`] |
//! | cannot be opened | do not reach it from an older one of its epoch | refused: the error of the read |
//! | none loads | | refused: [`RecoveryError::NoSnapshotLoads`] |
//! | there is none | have records | refused unless `snapshot.trust.empty` |
//! | there is none | none | empty: zxid 0 with `initialize` or `db.autocreate`, else -1 |
//!
//! The result must reach as far as the [state file](crate::State) records, or it is refused:
//! [`RecoveryError::EndIsMissing`]. That does not hold for a [copy](Provenance) of a running server.

mod cleanup;
mod error;
mod first_snapshot;
mod load_snapshot;
mod options;
mod outcome;
mod replay;
mod sink;

use std::sync::Arc;

use proto::Zxid;

use crate::log::LogChain;
use crate::vfs::Vfs;
use crate::{DataDirs, EpochStore, Error, Provenance, State, StateFile, names, set_aside};
use load_snapshot::{check_reach, check_unreadable};

pub use error::RecoveryError;
pub(crate) use first_snapshot::write_first_snapshot;
pub use options::RecoveryOptions;
pub use outcome::{Note, Recovered};
pub use sink::{Progress, RecoverySink};

const PROGRESS_EVERY: u64 = 100_000;
const INITIALIZE: &str = "initialize";

/// Whether an operator has marked this server as new (`zkServer-initialize.sh`). The next
/// [`recover`] removes the mark.
pub fn is_marked_new(vfs: &dyn Vfs, dirs: &DataDirs) -> bool {
    vfs.metadata(&dirs.data_log_dir.join(INITIALIZE)).is_ok()
}

/// Reads the directories into `sink` and repairs what a crash left: a torn tail is truncated,
/// staged and unfinished files are removed, an empty directory gets its `snapshot.0`.
///
/// The directories must be locked ([`DataDirs::lock`]).
pub fn recover(
    vfs: &Arc<dyn Vfs>,
    dirs: &DataDirs,
    options: &RecoveryOptions,
    sink: &mut dyn RecoverySink,
) -> Result<Recovered, RecoveryError> {
    Recovery {
        vfs,
        dirs,
        options,
        sink,
        recorded: State::default(),
        provenance: Provenance::Original,
        notes: Vec::new(),
    }
    .run()
}

struct Recovery<'a> {
    vfs: &'a Arc<dyn Vfs>,
    dirs: &'a DataDirs,
    options: &'a RecoveryOptions,
    sink: &'a mut dyn RecoverySink,
    /// The history as recorded in the state file.
    recorded: State,
    provenance: Provenance,
    notes: Vec<Note>,
}

impl Recovery<'_> {
    fn run(mut self) -> Result<Recovered, RecoveryError> {
        self.sync_names()?;
        self.finish_replacement()?;
        self.remove_staged()?;
        self.read_state()?;
        let copies = names::copies(&**self.vfs, self.dirs)?;
        self.notes.extend(copies.into_iter().map(|path| Note::IgnoredCopy { path }));
        let (loaded, mut skipped) = self.load_snapshot()?;
        let replayed = match loaded {
            Some(zxid) => {
                let replayed = self.replay(Some(zxid));
                // Only within one epoch do the zxids prove that the logs lack nothing.
                check_unreadable(&mut skipped, |newer| {
                    newer.epoch() == zxid.epoch()
                        && replayed.as_ref().is_ok_and(|replayed| replayed.last >= newer)
                })?;
                replayed?
            }
            None if !self.has_log_records()? => return self.start_empty(),
            None if self.options.trust_empty => {
                self.notes.push(Note::TrustedEmpty);
                self.replay(None)?
            }
            None => {
                return Err(RecoveryError::LogsWithoutSnapshot { dir: self.dirs.snap_dir() });
            }
        };
        if let Some(loaded) = loaded {
            check_reach(loaded, replayed.last, skipped)?;
        }
        self.check_end(replayed.last)?;
        self.repair_logs(replayed.torn, replayed.unfinished)?;
        self.consume_initialize()?;
        Ok(Recovered {
            last_zxid: replayed.last,
            snapshot_zxid: loaded,
            txns_replayed: replayed.txns,
            notes: self.notes,
        })
    }

    fn read_state(&mut self) -> Result<(), Error> {
        let dir = self.dirs.snap_dir();
        let (file, Some(state)) = StateFile::open(Arc::clone(self.vfs), &dir)? else {
            return Ok(());
        };
        let epochs = EpochStore::new(Arc::clone(self.vfs), &dir).files()?;
        self.provenance = file.provenance(self.dirs, &state, &epochs)?;
        // If Java has gone on to a later epoch, its leader may have truncated the history.
        if !self.provenance.is_foreign_to(&state) && !state.is_outdated_by(&epochs) {
            self.recorded = state;
        }
        Ok(())
    }

    /// Runs before any truncation: what looks like a torn write may be damage.
    fn check_end(&self, reached: Zxid) -> Result<(), RecoveryError> {
        let (dir, recorded) = (self.dirs.log_dir(), self.recorded.durable);
        if reached >= recorded
            || self.options.may_end_early
            || self.provenance == Provenance::Uncertain
        {
            return Ok(());
        }
        let has_logs = !names::logs(&**self.vfs, &dir)?.is_empty();
        Err(RecoveryError::EndIsMissing { dir, has_logs, reached, recorded })
    }

    fn has_log_records(&mut self) -> Result<bool, RecoveryError> {
        let dir = self.dirs.log_dir();
        let mut chain = LogChain::open(&**self.vfs, &dir, Zxid::ZERO)?;
        if chain.next()?.is_some() {
            return Ok(true);
        }
        let (torn, unfinished) = (chain.torn_tails(), chain.unfinished().to_vec());
        self.check_end(Zxid::ZERO)?;
        self.repair_logs(torn, unfinished)?;
        Ok(false)
    }

    fn start_empty(mut self) -> Result<Recovered, RecoveryError> {
        let marked = is_marked_new(&**self.vfs, self.dirs);
        let damaged = set_aside::folder(&**self.vfs, self.dirs);
        let trusted = marked || (self.options.db_autocreate && damaged.is_none());
        if trusted {
            let dir = self.dirs.snap_dir();
            let file = write_first_snapshot(self.vfs, &dir, self.options)?;
            self.read_snapshot(&file)
                .map_err(|reason| RecoveryError::NoSnapshotLoads { dir, reason })?;
        } else if let Some(folder) = damaged {
            self.notes.push(Note::SetAside { folder });
        }
        // Only now: a crash in between must not turn a trusted start into an untrusted one.
        self.consume_initialize()?;
        Ok(Recovered {
            last_zxid: if trusted { Zxid::ZERO } else { Zxid(-1) },
            snapshot_zxid: trusted.then_some(Zxid::ZERO),
            txns_replayed: 0,
            notes: self.notes,
        })
    }

    fn consume_initialize(&mut self) -> Result<(), RecoveryError> {
        let dir = &self.dirs.data_log_dir;
        let path = dir.join(INITIALIZE);
        if self.vfs.metadata(&path).is_err() {
            return Ok(());
        }
        self.notes.push(Note::Initialized);
        self.remove_all(&[path], dir)
    }
}
