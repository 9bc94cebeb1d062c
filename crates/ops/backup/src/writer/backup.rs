//! The steps of one run of a backup: name its place, lock it, and write to it.

use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use ops::admin_port::AdminClient;

use super::{Consent, Destination, Options, Removed};
use crate::admin::Admin;
use crate::contents::Contents;
use crate::error::Result;
use crate::observer::Observer;
use crate::store::{self, Store};

/// A valid place for a backup. Nothing has been read or created there yet.
pub struct Location {
    store: Arc<dyn Store>,
    new_dir: Option<PathBuf>,
}

/// A backup that this process may write.
pub struct Backup {
    destination: Destination,
    new_dir: Option<PathBuf>,
}

/// The result of one run.
pub struct BackedUp {
    pub contents: Contents,
    pub removed: Removed,
    /// The absolute path of the backup, if this run has created it from a relative one.
    pub new_dir: Option<PathBuf>,
}

impl Location {
    /// Accepts a directory, or `s3://BUCKET/PREFIX`.
    pub fn new(location: &str) -> Result<Self> {
        store::check_destination(location)?;
        let store = store::open(location)?;
        let dir = store::local_path(location).map(Path::new);
        let new_dir = dir.filter(|dir| dir.is_relative() && !dir.exists());
        Ok(Location { store, new_dir: new_dir.and_then(|dir| path::absolute(dir).ok()) })
    }
}

impl Backup {
    /// Refuses anything but an empty place or a backup that nobody writes.
    pub fn open(location: Location, observer: Arc<dyn Observer>) -> Result<Self> {
        let destination = Destination::open(location.store, observer)?;
        Ok(Backup { destination, new_dir: location.new_dir })
    }

    /// Adds what is new, once or until [`request_stop`](crate::request_stop).
    ///
    /// If `keep` would give up most of the backup, `agree` gets that plan before anything is written.
    /// The plan depends on a server's clock, so it is known only once a server has answered.
    pub fn run(
        mut self,
        servers: &AdminClient,
        options: Options,
        agree: &dyn Fn(&str) -> Consent,
    ) -> Result<BackedUp> {
        let written = super::run(&Admin::all(servers), &mut self.destination, options, agree);
        let released = self.destination.release();
        written.and(released)?;
        let contents = Contents::of(self.destination.manifest());
        Ok(BackedUp { contents, removed: self.destination.removed, new_dir: self.new_dir })
    }
}
