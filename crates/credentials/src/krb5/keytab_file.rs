use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use kerberos::{Keytab, Principal};
use thiserror::Error;
use tracing::warn;

/// Keys of Kerberos in a file. It is read anew when it has changed: keys are changed while servers
/// run.
#[derive(Debug)]
pub struct KeytabFile {
    path: PathBuf,
    last: Mutex<Reading>,
}

#[derive(Debug, Clone)]
struct Reading {
    stamp: Stamp,
    keytab: Arc<Keytab>,
}

/// When a file was written, and how long it is; `None` when it is not there.
type Stamp = Option<(SystemTime, u64)>;

/// Why a keytab cannot be used.
#[derive(Debug, Error)]
pub enum KeytabError {
    /// It cannot be read.
    #[error("the keytab {path} cannot be read: {why}", path = .path.display())]
    Unreadable {
        /// Which one.
        path: PathBuf,
        /// What is wrong.
        why: String,
    },
    /// It holds the keys of others.
    #[error("the keytab {path} has no key of {principal}; it has keys of {known}", path = .path.display())]
    NoKey {
        /// Which one.
        path: PathBuf,
        /// Who is missing.
        principal: Principal,
        /// Who is there.
        known: String,
    },
}

impl KeytabFile {
    /// Reads the keys of `principal`, or of anybody.
    ///
    /// # Errors
    /// [`KeytabError`]
    pub fn open(path: &Path, principal: Option<&Principal>) -> Result<Self, KeytabError> {
        let path = path.to_owned();
        let reading = match read(&path) {
            Ok(reading) => reading,
            Err(why) => return Err(KeytabError::Unreadable { path, why }),
        };
        let known = reading.keytab.principals();
        if let Some(principal) =
            principal.filter(|principal| reading.keytab.keys(principal).is_empty())
        {
            let known: Vec<String> = known.into_iter().map(Principal::to_string).collect();
            let (principal, known) = (principal.clone(), known.join(", "));
            return Err(KeytabError::NoKey { path, principal, known });
        }
        Ok(KeytabFile { path, last: Mutex::new(reading) })
    }

    /// The keys as they are now, or as they were while the file could be read.
    pub fn current(&self) -> Arc<Keytab> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let stamp = stamp(&self.path);
        if stamp != last.stamp {
            match read(&self.path) {
                Ok(reading) => *last = reading,
                // Somebody may be writing it. It is read again when it has changed again.
                Err(why) => {
                    last.stamp = stamp;
                    let path = self.path.display();
                    warn!(
                        "the keytab {path} cannot be read: {why}; the keys from before still count"
                    );
                }
            }
        }
        Arc::clone(&last.keytab)
    }
}

fn read(path: &Path) -> Result<Reading, String> {
    // The time comes first: what is written in between is read again.
    let stamp = stamp(path);
    let bytes = fs::read(path).map_err(|error| error.to_string())?;
    let keytab = Keytab::parse(&bytes).map_err(|error| error.to_string())?;
    Ok(Reading { stamp, keytab: Arc::new(keytab) })
}

fn stamp(path: &Path) -> Stamp {
    let file = fs::metadata(path).ok()?;
    Some((file.modified().ok()?, file.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_anew_and_outlive_a_file_that_is_none() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("keytab");
        assert!(KeytabFile::open(&path, None).is_err());
        fs::write(&path, [5, 2]).unwrap();
        let file = KeytabFile::open(&path, None).unwrap();
        let count = || file.current().principals().len();
        assert_eq!(count(), 0);
        // One key of type 17 for a@B.
        let entry = b"\0\0\0\x25\0\x01\0\x01B\0\x01a\0\0\0\x01\0\0\0\0\x01\0\x11\0\x10";
        fs::write(&path, [&[5, 2], &entry[..], &[7; 16]].concat()).unwrap();
        assert_eq!(count(), 1);
        fs::write(&path, "no keytab").unwrap();
        assert_eq!(count(), 1);
        fs::remove_file(&path).unwrap();
        assert_eq!(count(), 1);
        fs::write(&path, [5, 2]).unwrap();
        assert_eq!(count(), 0);
    }
}
