//! Injects damage into the files of a stopped server.

use std::path::{Path, PathBuf};

use proto::Zxid;
use storage::log::LogChain;
use storage::vfs::{Crash, MemVfs, Vfs};
use storage::{EpochEnds, STATE_FILE, StateFile};

use super::{Drive, Record};
use crate::rng::Rng;

/// A kind of damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Damage {
    /// A bit changes in the newest snapshot.
    SnapshotBit,
    /// A bit changes in a record of a log.
    LogBit,
    /// The newest log is zeros from one of its records on.
    LogTail,
    /// Garbage follows the last record.
    Garbage,
    /// One log is deleted, and the snapshots that could stand in for it.
    LogAndSnapshots,
    /// One log is deleted.
    Log,
    /// The volume of the logs comes back empty.
    LogVolume,
    /// `currentEpoch` holds 0.
    CurrentEpoch,
    /// One of the epoch files holds garbage or another number, or is gone.
    EpochFile,
    /// The state file holds garbage.
    StateFile,
}

impl Damage {
    /// All kinds, with their names in schedules.
    pub(crate) const ALL: [(&str, Damage); 10] = [
        ("snapshot", Damage::SnapshotBit),
        ("log-bit", Damage::LogBit),
        ("log-tail", Damage::LogTail),
        ("garbage", Damage::Garbage),
        ("log-and-snapshots", Damage::LogAndSnapshots),
        ("log", Damage::Log),
        ("log-volume", Damage::LogVolume),
        ("current-epoch", Damage::CurrentEpoch),
        ("epoch-file", Damage::EpochFile),
        ("state-file", Damage::StateFile),
    ];
}

/// A whole disk as it was.
pub(crate) struct Image {
    vfs: MemVfs,
    record: Record,
}

impl Drive {
    /// Damages the files; `None` if there is no such file.
    pub(crate) fn damage(&mut self, damage: Damage, rng: &mut Rng) -> Option<PathBuf> {
        let (snap_dir, log_dir) = (self.files.dirs.snap_dir(), self.files.dirs.log_dir());
        let mut logs = storage::logs(&self.vfs, &log_dir).ok()?;
        let mut snapshots = storage::snapshots(&self.vfs, &snap_dir).ok()?;
        let path = match damage {
            Damage::SnapshotBit => self.edit(&snapshots.pop()?.path, |bytes| {
                let middle = bytes.len() / 2;
                bytes[middle] ^= 4;
            })?,
            Damage::LogBit | Damage::LogTail | Damage::Garbage => self.damage_log(damage, rng)?,
            Damage::Log | Damage::LogAndSnapshots => {
                // A later log may belong to another epoch: nothing in it shows that one is missing. The
                // state file does, for the latest epochs.
                let latest = logs.last()?.zxid.epoch();
                logs.retain(|log| ((latest - log.zxid.epoch()) as usize) < EpochEnds::COUNT);
                let log = logs.get(rng.index(logs.len().saturating_sub(1).max(1)))?;
                snapshots.retain(|it| damage == Damage::LogAndSnapshots && it.zxid >= log.zxid);
                snapshots.iter().try_for_each(|snapshot| self.delete(&snapshot.path).map(drop))?;
                self.delete(&log.path)?
            }
            Damage::LogVolume => {
                let last = logs.pop()?;
                logs.iter().try_for_each(|log| self.delete(&log.path).map(drop))?;
                self.delete(&last.path)?
            }
            Damage::CurrentEpoch => {
                self.edit(&snap_dir.join("currentEpoch"), |it| *it = b"0".into())?
            }
            Damage::EpochFile => {
                let path = snap_dir.join(rng.one_of(&["acceptedEpoch", "currentEpoch"]));
                match rng.between(0, 2) {
                    0 => self.delete(&path)?,
                    1 => self.edit(&path, |bytes| bytes.fill(0))?,
                    _ => self.edit(&path, |bytes| bytes[0] ^= 1 << rng.between(0, 7))?,
                }
            }
            Damage::StateFile => self.edit(&snap_dir.join(STATE_FILE), |bytes| bytes.fill(0x55))?,
        };
        self.is_damaged = true;
        self.record.may_have_lost_id |= damage == Damage::StateFile;
        Some(path)
    }

    /// Only records that were acknowledged: the loss of others is no damage.
    fn damage_log(&self, damage: Damage, rng: &mut Rng) -> Option<PathBuf> {
        let dir = self.files.dirs.log_dir();
        let mut chain = LogChain::open(&self.vfs, &dir, Zxid::ZERO).ok()?;
        let mut records = Vec::new();
        while let Ok(Some((path, record))) = chain.next() {
            if record.zxid <= self.record.end() {
                records.push((path.to_path_buf(), record.offset as usize, record.txn.len()));
            }
        }
        let newest = records.last()?.0.clone();
        records.retain(|(path, ..)| damage == Damage::LogBit || *path == newest);
        let (path, offset, len) = records.swap_remove(rng.index(records.len()));
        self.edit(&path, |bytes| match damage {
            Damage::LogBit => bytes[offset + rng.index(len)] ^= 1 << rng.between(0, 7),
            Damage::LogTail => bytes[offset + rng.index(len / 2)..].fill(0),
            _ => {
                bytes
                    .truncate(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
                bytes.extend((0..64).map(|_| rng.next() as u8));
            }
        })
    }

    fn edit(&self, path: &Path, change: impl FnOnce(&mut Vec<u8>)) -> Option<PathBuf> {
        let mut bytes = self.vfs.read(path).ok().filter(|bytes| !bytes.is_empty())?;
        change(&mut bytes);
        self.vfs.put(path, &bytes);
        Some(path.to_path_buf())
    }

    fn delete(&self, path: &Path) -> Option<PathBuf> {
        self.vfs
            .remove(path)
            .and_then(|()| self.vfs.sync_dir(path.parent().unwrap_or(path)))
            .ok()?;
        Some(path.to_path_buf())
    }

    /// The files are those of a server of another ensemble, with a later epoch.
    pub(crate) fn make_foreign(&mut self) -> Option<()> {
        let dir = self.files.dirs.snap_dir();
        let (mut file, state) = StateFile::open(self.files.vfs.clone(), &dir).ok()?;
        let mut state = state.filter(|state| state.is_confirmed)?;
        let epoch = state.epochs?.accepted + 5;
        state.ensemble = !state.ensemble;
        state.epochs = Some(storage::Epochs { accepted: epoch, current: epoch });
        file.write(&state).ok()?;
        self.record.is_foreign = true;
        self.record.wiped = true;
        Some(())
    }

    /// An operator accepts the loss.
    pub(crate) fn accept_data_loss(&mut self) -> Result<(), String> {
        self.files.accept_data_loss(true).map_err(|error| error.to_string())?;
        self.record.lose_all_but_snapshots();
        Ok(())
    }

    /// An operator chooses this history.
    pub(crate) fn recover(&mut self) -> Result<(), String> {
        let status = self.files.member_status().map_err(|error| error.to_string())?;
        let recovery = zab::Recovery::after(status.ensemble, status.accepted, 0);
        let recovery = recovery.ok_or("no epoch is left")?;
        self.files.lead_recovery(recovery).map_err(|error| error.to_string())?;
        // It may have written a snapshot.
        self.record.has_snapshot(self.record.end(), self.record.durable.as_slice().into());
        Ok(())
    }

    /// Keeps the disk of a server that has just started, to go back to.
    pub(crate) fn keep_image(&mut self) {
        if self.is_whole() {
            self.image =
                Some(Image { vfs: self.vfs.crash(Crash::KeepAll), record: self.record.clone() });
        }
    }

    /// The whole disk is as it was at an earlier start; false if there was none.
    pub(crate) fn roll_back(&mut self) -> bool {
        let Some(Image { vfs, mut record }) = self.image.take() else { return false };
        record.may_have_lost_id |= self.record.has_ensemble_id();
        self.replace_files(vfs);
        self.record = record;
        true
    }

    /// Copies the directories of a running server.
    pub(crate) fn back_up(&mut self) {
        if self.is_whole() && self.record.has_ensemble_id() {
            self.backup =
                Some(Image { vfs: self.vfs.crash(Crash::KeepAll), record: self.record.clone() });
        }
    }

    /// Replaces the directories with that copy; `None` if there is none. A program that copies in
    /// the order of the names reads the state file later than the logs.
    pub(crate) fn restore_backup(&mut self, has_later_state: bool) -> Option<()> {
        let Image { vfs, record } = self.backup.take()?;
        let path = self.files.dirs.snap_dir().join(STATE_FILE);
        let source = if has_later_state { &self.vfs } else { &vfs };
        let state = source.read(&path).ok()?;
        self.replace_files(vfs);
        self.delete(&path)?;
        self.vfs.put(&path, &state);
        self.record = record;
        self.record.lose_history();
        self.record.is_loss_accepted = true;
        self.is_copy = true;
        Some(())
    }

    /// The last write is long enough ago for the state file to know it.
    pub(crate) fn checkpoint_now(&mut self) -> bool {
        let is_quiet =
            self.is_idle() && self.capacity_bytes.is_none() && self.record.staged().is_none();
        if let Some(disk) = self.disk.as_mut().filter(|_| is_quiet) {
            disk.checkpoint(Zxid::ZERO);
        }
        is_quiet && self.disk.is_some()
    }
}
