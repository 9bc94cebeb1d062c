//! This server's token, and the life of its file.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use admin_types::token::{FILE_NAME, Location, Token};
use tracing::warn;

/// The token of this run.
#[derive(Debug)]
pub(crate) struct OwnToken {
    pub(crate) token: Token,
    /// Set once the file is written, or has failed.
    location: OnceLock<Option<Location>>,
}

/// Removes the token's file when the server stops.
pub(crate) struct TokenFile(PathBuf);

impl OwnToken {
    pub(crate) fn new(token: Token) -> Self {
        OwnToken { token, location: OnceLock::new() }
    }

    /// Writes the file. Call it only when all ports are bound: a program that held one of them until then
    /// could have collected a proof for it.
    pub(crate) fn publish(&self, snap_dir: &Path) -> TokenFile {
        let path = snap_dir.join(FILE_NAME);
        let written = self.token.write(snap_dir).inspect_err(|error| {
            warn!(
                "Cannot write {}: {error}. Until the next start, administrators need a login on this \
                 host too",
                path.display()
            );
        });
        self.location.get_or_init(|| written.ok());
        TokenFile(path)
    }

    /// It waits for [`OwnToken::publish`], because the admin port opens a moment earlier.
    pub(crate) fn location(&self) -> Option<&Location> {
        self.location.wait().as_ref()
    }
}

impl Drop for TokenFile {
    fn drop(&mut self) {
        // A file that stays behind is worthless, because the next start makes a new token.
        let _ = fs::remove_file(&self.0);
    }
}
