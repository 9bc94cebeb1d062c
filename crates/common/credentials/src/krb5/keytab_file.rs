use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use bounded::Limit;
use kerberos::{Keytab, Principal};
use thiserror::Error;
use tracing::warn;

/// A keytab file that is reloaded when it changes, because keys are rotated while servers run.
#[derive(Debug)]
pub struct KeytabFile {
    path: PathBuf,
    last: Mutex<Loaded>,
}

#[derive(Debug, Clone)]
struct Loaded {
    stamp: Stamp,
    keytab: Arc<Keytab>,
}

/// A file's modification time and size; `None` if it is missing.
type Stamp = Option<(SystemTime, u64)>;

/// Why a keytab cannot be used.
#[derive(Debug, Error)]
pub enum KeytabError {
    /// The file cannot be read or parsed.
    #[error("the keytab {path} cannot be read: {why}", path = .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The cause.
        why: String,
    },
    /// The file has no key for the principal.
    #[error("the keytab {path} has no key for {principal}; it has keys for {known}", path = .path.display())]
    NoKey {
        /// The file.
        path: PathBuf,
        /// The principal without a key.
        principal: Principal,
        /// The principals that have keys.
        known: String,
    },
}

impl KeytabFile {
    /// Loads a keytab and checks that it has a key for `principal`, if one is given.
    ///
    /// # Errors
    /// [`KeytabError`]
    pub fn open(path: &Path, principal: Option<&Principal>) -> Result<Self, KeytabError> {
        let path = path.to_owned();
        let loaded = match read(&path) {
            Ok(loaded) => loaded,
            Err(why) => return Err(KeytabError::Unreadable { path, why }),
        };
        let known = loaded.keytab.principals();
        if let Some(principal) =
            principal.filter(|principal| loaded.keytab.keys(principal).is_empty())
        {
            let known: Vec<String> = known.into_iter().map(Principal::to_string).collect();
            let (principal, known) = (principal.clone(), known.join(", "));
            return Err(KeytabError::NoKey { path, principal, known });
        }
        Ok(KeytabFile { path, last: Mutex::new(loaded) })
    }

    /// The current keys, or the last ones that could be loaded.
    pub fn current(&self) -> Arc<Keytab> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let stamp = stamp(&self.path);
        if stamp != last.stamp {
            match read(&self.path) {
                Ok(loaded) => *last = loaded,
                // The file may be half written. The next change triggers another attempt.
                Err(why) => {
                    last.stamp = stamp;
                    let path = self.path.display();
                    warn!(
                        "the keytab {path} cannot be read: {why}; the previously loaded keys stay \
                         in use"
                    );
                }
            }
        }
        Arc::clone(&last.keytab)
    }
}

fn read(path: &Path) -> Result<Loaded, String> {
    // The stamp is taken first, so that a concurrent write causes another reload.
    let stamp = stamp(path);
    let bytes = bounded::read(path, Limit::Credentials).map_err(|error| error.to_string())?;
    let keytab = Keytab::parse(&bytes).map_err(|error| error.to_string())?;
    Ok(Loaded { stamp, keytab: Arc::new(keytab) })
}

fn stamp(path: &Path) -> Stamp {
    let file = fs::metadata(path).ok()?;
    Some((file.modified().ok()?, file.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_reloaded_and_survive_a_broken_file() {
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
