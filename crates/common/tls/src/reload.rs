//! Keeps what was loaded from key and certificate files up to date with them.

use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use bounded::Limit;
use sha2::{Digest, Sha256};
use thiserror::Error;

use crate::store::is_truncated_pem;

type Load<T> = dyn Fn() -> Result<T, String> + Send + Sync;
/// Compares the value in use with a new one.
type Review<T> = dyn Fn(&T, &T) -> Result<(), Objection<T>> + Send + Sync;

/// Why a value that has loaded is not to be used.
pub(crate) struct Objection<T> {
    pub reason: String,
    /// The value in use with the harmless part of the change.
    pub instead: Option<T>,
}

/// A value that is loaded again when the content of its files has changed. Modification times are
/// no guide: copies and archives preserve them.
pub struct Reloadable<T> {
    paths: Vec<PathBuf>,
    load: Box<Load<T>>,
    review: Box<Review<T>>,
    last: Mutex<Attempt<T>>,
    current: RwLock<Arc<T>>,
}

/// The last attempt to load, so that each failure is reported once.
struct Attempt<T> {
    files: Vec<Option<Fingerprint>>,
    /// It is reviewed again, because the clock or a name server may have been the cause.
    refused: Option<T>,
}

#[derive(Debug, PartialEq, Eq)]
struct Fingerprint {
    hash: [u8; 32],
    is_truncated: bool,
}

/// Why changed files were not taken up.
#[derive(Debug, Error)]
#[error("Cannot reload the TLS files; keeping the old keys and certificates: {0}")]
pub struct ReloadError(String);

impl ReloadError {
    /// The loader's own error.
    pub fn cause(&self) -> &str {
        &self.0
    }
}

impl<T> Reloadable<T> {
    /// Calls `load`, which reads `paths`, for the first time.
    ///
    /// # Errors
    /// The error of `load`.
    pub fn new<E: fmt::Display>(
        paths: Vec<PathBuf>,
        load: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        let last = Mutex::new(Attempt { files: fingerprints(&paths), refused: None });
        let current = RwLock::new(Arc::new(load()?));
        let load = Box::new(move || load().map_err(|error| error.to_string()));
        Ok(Reloadable { paths, load, review: Box::new(|_, _| Ok(())), last, current })
    }

    /// Makes each later value pass `review` before it is used.
    pub(crate) fn reviewed_by(
        self,
        review: impl Fn(&T, &T) -> Result<(), Objection<T>> + Send + Sync + 'static,
    ) -> Self {
        Reloadable { review: Box::new(review), ..self }
    }

    /// The value of the last successful load. It never waits for a file.
    pub fn current(&self) -> Arc<T> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the files, and returns whether a new value was loaded.
    ///
    /// # Errors
    /// Once for each change that cannot be loaded, or that the review refuses in whole or in part.
    pub fn refresh(&self) -> Result<bool, ReloadError> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let before = fingerprints(&self.paths);
        if before == last.files {
            let passed = last.refused.take_if(|new| (self.review)(&self.current(), new).is_ok());
            let Some(passed) = passed else { return Ok(false) };
            self.set(passed);
            return Ok(true);
        }
        // The loader would skip the unfinished section, and with it a CA or an intermediate.
        let truncated = self
            .paths
            .iter()
            .zip(&before)
            .find(|(_, file)| file.as_ref().is_some_and(|file| file.is_truncated));
        let loaded = match truncated {
            Some((path, _)) => {
                Err(format!("{} ends within a PEM section; write it completely", path.display()))
            }
            None => (self.load)(),
        };
        // A writer is at work; the next call sees its result.
        if fingerprints(&self.paths) != before {
            return Ok(false);
        }
        *last = Attempt { files: before, refused: None };
        let loaded = loaded.map_err(ReloadError)?;
        let Err(objection) = (self.review)(&self.current(), &loaded) else {
            self.set(loaded);
            return Ok(true);
        };
        last.refused = Some(loaded);
        if let Some(instead) = objection.instead {
            self.set(instead);
        }
        Err(ReloadError(objection.reason))
    }

    fn set(&self, value: T) {
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(value);
    }
}

impl<T> fmt::Debug for Reloadable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloadable").field("paths", &self.paths).finish_non_exhaustive()
    }
}

/// `None` for a file that cannot be read, and for a pipe, which only the loader may read.
fn fingerprints(paths: &[PathBuf]) -> Vec<Option<Fingerprint>> {
    let of = |bytes: Vec<u8>| Fingerprint {
        hash: Sha256::digest(&bytes).into(),
        is_truncated: is_truncated_pem(&bytes),
    };
    let read =
        |path: &PathBuf| path.is_file().then(|| bounded::read(path, Limit::Credentials).ok())?;
    paths.iter().map(|path| read(path).map(of)).collect()
}
