//! Remembers which entries of a directory came from a subtree, so that a pull deletes only those.
//! The record is kept in the user's state directory, where programs that read DIR do not see it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use sha2::{Digest, Sha256};

use super::directory::replace;

pub(super) struct Manifest {
    /// Whether each relative path is a directory.
    pub entries: BTreeMap<String, bool>,
    file: Option<PathBuf>,
}

impl Manifest {
    /// A missing or damaged record is empty, which deletes nothing.
    pub fn load(dir: &Path, subtree: &str) -> Self {
        let key = [dir.as_os_str().as_encoded_bytes(), subtree.as_bytes()].join(&0);
        let name: String = Sha256::digest(key).iter().map(|byte| format!("{byte:02x}")).collect();
        let file = cli::state_dir().map(|state| state.join("pulled").join(name));
        let json = file.as_ref().and_then(|file| fs::read(file).ok()).unwrap_or_default();
        Manifest { entries: serde_json::from_slice(&json).unwrap_or_default(), file }
    }

    pub fn save(&self) -> io::Result<()> {
        let file = self.file.as_ref().ok_or_else(|| io::Error::other("no home directory"))?;
        file.parent().map_or(Ok(()), fs::create_dir_all)?;
        replace(file, &serde_json::to_vec(&self.entries)?, None)
    }
}
