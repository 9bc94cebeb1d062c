//! `oxkeeper accept-data-loss`: continue with the readable part of a damaged history.

use std::path::PathBuf;

use peer::Snapshot;
use proto::Zxid;
use storage::{RecoveryError, Salvage, State};
use zab::Epoch;
use zab::history::Position;
use zab::integrity::{Integrity, Recovered};

use crate::open::{damage_text, ensemble, epoch};
use crate::state::StateStore;
use crate::{Files, Loaded, MemberOptions, OpenError, Scope, SnapshotJob};

const SNAPSHOT_STEP_NODES: usize = 4096;

/// The result of accepting the loss.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Accepted {
    /// What was wrong.
    pub cause: String,
    /// Where the history ends now.
    pub last: Zxid,
    /// How far it had reached at least.
    pub recorded: Zxid,
    /// The files that were truncated or removed; each is kept in the `set-aside` folder beside it.
    pub kept: Vec<PathBuf>,
}

impl Files {
    /// Truncates the history to its readable prefix and marks the server intact. Returns `None` and
    /// changes nothing if it is intact already. The directories must be locked.
    ///
    /// # Errors
    /// When the files are inaccessible.
    pub fn accept_data_loss(&self, is_member: bool) -> Result<Option<Accepted>, OpenError> {
        let Some(cause) = self.damage(is_member) else { return Ok(None) };
        let mut files = self.clone();
        files.recovery.db_autocreate = true;
        let mut store = StateStore::open(&files)?;
        let recorded = store.valid().map_or(Zxid::ZERO, |state| {
            state.lost.map_or(state.durable, |(_, zxid)| zxid.max(state.durable))
        });
        if is_member {
            // If this is interrupted, the half-repaired history must not count as intact.
            store.incomplete.set()?;
        }
        store.lower(Zxid::ZERO)?;
        let mut salvage = Salvage::new(&*files.vfs, &files.dirs);
        let mut loaded = loop {
            match files.load(Scope::Everything) {
                Ok(loaded) => break loaded,
                Err(refusal) => salvage.cut(refusal)?,
            }
        };
        let last = loaded.restored.last_zxid;
        if loaded.tree.digest_differs() || loaded.recovered.last_zxid < Zxid::ZERO {
            files.write_snapshot(&mut loaded, &mut salvage)?;
        }
        let state = State { durable: last, ..store.state() };
        if is_member {
            // With its former epoch, what is left would win against a longer history.
            let current = Epoch::of(last);
            let accepted = epoch(store.epoch_files.promise(state.epochs)).max(current);
            let position = Position { accepted, current, last, committed: Zxid::ZERO };
            let member = Recovered {
                position,
                integrity: Integrity::Intact,
                ensemble: ensemble(state),
                copy_of: state.copy_of,
                was_opposed: false,
                disputed_at: None,
            };
            store.write_member(member, state)?;
        } else {
            store.write(state)?;
        }
        Ok(Some(Accepted { cause, last, recorded, kept: salvage.kept() }))
    }

    /// What keeps the server from starting or from voting.
    fn damage(&self, is_member: bool) -> Option<String> {
        if !is_member {
            return self.load(Scope::Everything).err().map(|error| error.cause());
        }
        match self.open_member(MemberOptions { is_only_voter: true, ..Default::default() }) {
            Err(error) => Some(damage_text(&error)),
            Ok(opened) if opened.recovered.integrity != Integrity::Intact => {
                Some("this server is new or restored, has only run standalone, or its log has lost its end".to_owned())
            }
            Ok(opened) if opened.loaded.tree.digest_differs() => {
                Some("the tree does not have the digest that its files state".to_owned())
            }
            Ok(_) => None,
        }
    }

    /// The tree as it is becomes the start of the history.
    pub(crate) fn write_snapshot(
        &self,
        loaded: &mut Loaded,
        salvage: &mut Salvage<'_>,
    ) -> Result<(), RecoveryError> {
        let plan = loaded.tree.begin_snapshot();
        for file in storage::snapshots(&*self.vfs, &self.dirs.snap_dir())? {
            if file.zxid == plan.zxid {
                salvage.keep_copy(&file.path, "accept-data-loss: digest mismatch")?;
            }
        }
        let snapshot = Snapshot { plan, sessions: loaded.restored.sessions.clone() };
        let mut job = SnapshotJob::begin(self, &snapshot)?;
        loop {
            job.collect(&loaded.tree, SNAPSHOT_STEP_NODES);
            if job.write()? {
                return Ok(job.finish().map(drop)?);
            }
        }
    }
}
