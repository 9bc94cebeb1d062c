//! What a server finds when it starts.

use disk::{Disk, Loaded, Scope, Standing};
use proto::Zxid;
use storage::log::LogChain;
use storage::{EpochError, RecoveryError};

use super::Drive;
use crate::entry::{self, Entry};
use crate::rng::Rng;

/// What a server starts with.
pub(crate) struct Found {
    pub(crate) loaded: Loaded,
    pub(crate) standing: Standing,
}

/// Why a server does not start.
pub(crate) enum Refused {
    /// There is no room on the disk.
    Full,
    /// The server says that its files cannot be used.
    Broken(String),
    /// It would start with something else than what was durable.
    Wrong(String),
}

impl Drive {
    /// Reads the files as a server does, and compares them with what was durable.
    pub(crate) fn start(&mut self) -> Result<Found, Refused> {
        let (found, disk) = self.open()?;
        self.disk = Some(disk);
        let Found { loaded, standing } = &found;
        let snapshot = loaded.recovered.snapshot_zxid;
        let logged = self.logged(snapshot.unwrap_or_default())?;
        self.record.found(snapshot, logged).map_err(Refused::Wrong)?;
        self.record.stands(standing).map_err(Refused::Wrong)?;
        self.is_damaged = false;
        Ok(found)
    }

    /// A start that is cut short; another one has to cope with what it leaves.
    pub(crate) fn start_and_stop(&mut self, rng: &mut Rng) {
        self.stop_soon(rng);
        // Whether it got to its end or not, nobody hears of it.
        let _ = self.open();
        match rng.chance(500) {
            true => self.kill(rng),
            false => self.lose_power(rng),
        }
    }

    fn open(&self) -> Result<(Found, Disk), Refused> {
        let loaded = self.files.load(Scope::Everything)?;
        let disk = Disk::new(self.files.clone());
        let standing = disk.standing(loaded.recovered.last_zxid)?;
        Ok((Found { loaded, standing }, disk))
    }

    fn logged(&self, after: Zxid) -> storage::Result<Vec<Entry>> {
        let (dir, limits) = (self.files.dirs.log_dir(), self.files.recovery.limits);
        let mut chain = LogChain::open(&self.vfs, &dir, after, limits)?;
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
        match error.is_disk_full() {
            true => Refused::Full,
            false => Refused::Broken(error.to_string()),
        }
    }
}

impl From<RecoveryError> for Refused {
    fn from(error: RecoveryError) -> Self {
        match error {
            RecoveryError::Storage(error) => error.into(),
            error => Refused::Broken(error.to_string()),
        }
    }
}

impl From<EpochError> for Refused {
    fn from(error: EpochError) -> Self {
        match error {
            EpochError::Storage(error) => error.into(),
            error => Refused::Broken(error.to_string()),
        }
    }
}
