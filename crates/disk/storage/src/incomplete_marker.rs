use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::vfs::{OpenMode, Vfs};
use crate::{Error, Result};

/// Neither Java nor its scripts look at a file of this name.
const FILE: &str = "incomplete";

/// A marker file: the member's history is incomplete, even if the files look intact.
///
/// It is set before such a member takes the first piece from its leader, and removed when it has
/// everything. A member that stops in between must not vote with what it has so far, even if its
/// state file is lost too.
#[derive(Debug, Clone)]
pub struct IncompleteMarker {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
}

impl IncompleteMarker {
    /// The mark in `snap_dir`.
    pub fn new(vfs: Arc<dyn Vfs>, snap_dir: &Path) -> Self {
        IncompleteMarker { vfs, dir: snap_dir.to_path_buf() }
    }

    /// Whether the mark is there.
    pub fn is_set(&self) -> bool {
        self.vfs.metadata(&self.path()).is_ok()
    }

    /// Sets the mark, durably.
    pub fn set(&self) -> Result<()> {
        let path = self.path();
        let mut file =
            self.vfs.open(&path, OpenMode::Create).map_err(Error::io("create", &path))?;
        file.sync_data().map_err(Error::io("sync", &path))?;
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))
    }

    /// Removes the mark, durably.
    pub fn clear(&self) -> Result<()> {
        let path = self.path();
        match self.vfs.remove(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            removed => removed.map_err(Error::io("remove", &path))?,
        }
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))
    }

    fn path(&self) -> PathBuf {
        self.dir.join(FILE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::vfs::MemVfs;

    #[test]
    fn the_mark_is_set_and_cleared() {
        let vfs: Arc<dyn Vfs> = Arc::new(MemVfs::new());
        let dir = Path::new("/data/version-2");
        vfs.create_dir_all(dir).unwrap();
        let marker = IncompleteMarker::new(vfs, dir);
        assert!(!marker.is_set());
        marker.clear().unwrap();
        marker.set().unwrap();
        assert!(marker.is_set());
        marker.clear().unwrap();
        assert!(!marker.is_set());
    }
}
