//! Remembers which entries of a directory a pull has written, so that it deletes or replaces only
//! those, and whether `--exec` is still due. The record is kept in the user's state directory, where
//! programs that read DIR do not see it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use bounded::Limit;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::staging::stage;

/// What a pull knows about an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Known {
    /// A pull has written this file, with content of this digest.
    Written { written: String },
    /// Somebody else has written this file, and a pull has found it equal to its znode.
    Matched { matched: String },
    /// A pull has created a directory (true), or a file whose digest it did not record (false).
    Created(bool),
}

impl Known {
    pub const DIRECTORY: Known = Known::Created(true);

    pub fn is_directory(&self) -> bool {
        *self == Known::DIRECTORY
    }
}

pub(super) fn digest(content: &[u8]) -> String {
    hex::encode(Sha256::digest(content))
}

/// By relative path; `None` for an entry that is no longer there.
type Updates = BTreeMap<String, Option<Known>>;

/// The file is a sequence of JSON objects, each of which updates those before it.
pub(super) struct Manifest {
    entries: BTreeMap<String, Known>,
    unsaved: Updates,
    /// How many updates may be appended before the file is written anew.
    room: usize,
    file: Option<PathBuf>,
}

impl Manifest {
    /// What is missing or damaged in the record is not deleted.
    pub fn load(dir: &Path, subtree: &str) -> Self {
        let key = [dir.as_os_str().as_encoded_bytes(), subtree.as_bytes()].join(&0);
        let name = digest(&key);
        let file = command_line::state_dir().map(|state| state.join("pulled").join(name));
        let json = file
            .as_ref()
            .and_then(|file| bounded::read(file, Limit::Manifest).ok())
            .unwrap_or_default();
        let mut manifest =
            Manifest { entries: BTreeMap::new(), unsaved: Updates::new(), room: 0, file };
        let records = serde_json::Deserializer::from_slice(&json).into_iter::<Updates>();
        for (relative, known) in records.map_while(Result::ok).flatten() {
            manifest.set(&relative, known);
        }
        manifest.unsaved.clear();
        manifest
    }

    /// By relative path.
    pub fn entries(&self) -> &BTreeMap<String, Known> {
        &self.entries
    }

    pub fn set(&mut self, relative: &str, known: Option<Known>) {
        let previous = match known.clone() {
            Some(known) => self.entries.insert(relative.to_owned(), known),
            None => self.entries.remove(relative),
        };
        if previous != known {
            self.unsaved.insert(relative.to_owned(), known);
        }
    }

    pub fn save(&mut self) -> io::Result<()> {
        if self.unsaved.is_empty() {
            return Ok(());
        }
        let file = self.file.as_ref().ok_or_else(|| io::Error::other("no home directory"))?;
        // After a failure the file may end in part of an update.
        match std::mem::take(&mut self.room).checked_sub(self.unsaved.len()) {
            Some(room) if file.exists() => {
                let mut file = File::options().append(true).open(file)?;
                file.write_all(&serde_json::to_vec(&self.unsaved)?)?;
                file.sync_data()?;
                self.room = room;
            }
            _ => {
                file.parent().map_or(Ok(()), fs::create_dir_all)?;
                stage(file, &serde_json::to_vec(&self.entries)?, true)?.persist(file)?;
                self.room = self.entries.len();
            }
        }
        self.unsaved.clear();
        Ok(())
    }

    pub fn exec_marker(&self) -> ExecMarker {
        ExecMarker(self.file.as_ref().map(|file| file.with_extension("exec")))
    }
}

/// A file that exists from a change until `--exec` has succeeded, so that a later run makes up
/// for a command that has failed or was interrupted.
#[derive(Clone)]
pub(super) struct ExecMarker(Option<PathBuf>);

impl ExecMarker {
    pub fn is_set(&self) -> bool {
        self.0.as_ref().is_some_and(|file| file.exists())
    }

    /// A state directory that cannot be written is reported for the manifest.
    pub fn set(&self) {
        if let Some(file) = &self.0 {
            let _ =
                file.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| File::create(file));
        }
    }

    pub fn clear(&self) {
        // If it stays, the command runs once more.
        let _ = self.0.as_ref().map(fs::remove_file);
    }
}
