//! Recovery at startup, compared with what was durable.

use persistence::{Loaded, OpenError, Opened, Scope};
use proto::Zxid;
use storage::log::LogChain;
use storage::vfs::Vfs;
use storage::{Keep, SET_ASIDE_FOLDERS};
use tree::DataTree;
use zab::integrity::Recovered;

use super::Drive;
use crate::entry::{self, Entry};
use crate::rng::Rng;

/// What a server starts with.
pub(crate) struct Found {
    pub(crate) loaded: Loaded,
    pub(crate) recovered: Recovered,
}

/// Why a server does not start.
pub(crate) enum Refused {
    /// There is no room on the disk.
    Full,
    /// The server reports that its files cannot be used.
    Broken(String),
    /// It would start with something else than what was durable.
    Wrong(String),
}

impl Drive {
    /// Reads the files as a server does, and compares them with what was durable.
    pub(crate) fn start(&mut self) -> Result<Found, Refused> {
        let Opened { loaded, disk, recovered, .. } = self.open()?;
        self.disk = Some(disk);
        let is_damaged = std::mem::take(&mut self.is_damaged);
        let is_copy = std::mem::take(&mut self.is_copy);
        if is_copy && recovered.integrity.has_usable_history() {
            // It may have lost nothing, and then counts as a whole disk from here on.
            let snapshot = loaded.recovered.snapshot_zxid;
            let logged = self.logged(snapshot.unwrap_or_default())?;
            self.record.found(snapshot, logged).map_err(Refused::Wrong)?;
        }
        self.record.check_recovered(recovered, is_damaged).map_err(Refused::Wrong)?;
        if is_copy && !recovered.integrity.has_usable_history() {
            return Err(Refused::Wrong(format!("a copy is taken for {:?}", recovered.integrity)));
        }
        if recovered.integrity.has_usable_history() {
            let snapshot = loaded.recovered.snapshot_zxid;
            let logged = self.logged(snapshot.unwrap_or_default())?;
            self.record.found(snapshot, logged).map_err(Refused::Wrong)?;
        } else {
            self.record.lose_history();
            self.record.check_recovered(recovered, true).map_err(Refused::Wrong)?;
        }
        Ok(Found { loaded, recovered })
    }

    /// A start that is cut short; another one has to cope with what it leaves.
    pub(crate) fn start_and_stop(&mut self, rng: &mut Rng) {
        self.stop_soon(rng);
        // The result is discarded, whether the start completes or not.
        let _ = self.open();
        if rng.chance(500) { self.kill(rng) } else { self.lose_power(rng) }
    }

    /// The trees that an operator would get from the files that were set aside or replaced, up to `zxid`.
    pub(crate) fn trees_set_aside(&self, zxid: Zxid) -> impl Iterator<Item = DataTree> {
        SET_ASIDE_FOLDERS.into_iter().chain([Keep::UntilPurged.folder()]).filter_map(
            move |folder| {
                let dirs = &self.files.dirs;
                let copy = Drive::empty(dirs.clone(), self.files.log, true);
                for dir in [dirs.snap_dir(), dirs.log_dir()] {
                    for file in self.vfs.list(&dir.join(folder)).ok()? {
                        let bytes = self.vfs.read(dir.join(folder).join(&file.name)).ok()?;
                        copy.vfs.put(dir.join(&file.name), &bytes);
                    }
                }
                Some(copy.files.load(Scope::UpTo(zxid)).ok()?.tree)
            },
        )
    }

    fn open(&self) -> Result<Opened, OpenError> {
        self.files.open_member(self.options)
    }

    fn logged(&self, after: Zxid) -> storage::Result<Vec<Entry>> {
        let dir = self.files.dirs.log_dir();
        let mut chain = LogChain::open(&self.vfs, &dir, after)?;
        let mut entries = Vec::new();
        while let Some((_, record)) = chain.next()? {
            if record.zxid > after {
                entry::append(&mut entries, record.zxid, record.txn.to_vec().into());
            }
        }
        Ok(entries)
    }
}

impl From<storage::Error> for Refused {
    fn from(error: storage::Error) -> Self {
        if error.is_disk_full() { Refused::Full } else { Refused::Broken(error.to_string()) }
    }
}

impl From<OpenError> for Refused {
    fn from(error: OpenError) -> Self {
        if error.is_disk_full() { Refused::Full } else { Refused::Broken(error.to_string()) }
    }
}
