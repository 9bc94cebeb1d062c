//! Proves to a server that a caller can write to its data directory, and so could replace its users.
//!
//! The caller creates an empty file there that is named after the hash of a random secret, and sends
//! the secret. Those who can only list the directory learn nothing.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::Failure;

/// The route that takes an [`InitRequest`].
pub const INIT_ROUTE: &str = "/access_init";

/// Asks for an administrator to be created.
#[derive(Serialize, Deserialize)]
pub struct InitRequest {
    pub name: String,
    pub password: String,
    /// The secret of a [`Proof`].
    pub proof: String,
}

/// The file, which is removed when this is dropped.
pub struct Proof {
    pub secret: String,
    file: PathBuf,
}

impl Proof {
    pub fn create(data_dir: &Path) -> Result<Self, Failure> {
        let mut random = [0; 32];
        getrandom::fill(&mut random)
            .map_err(|error| Failure::new(format!("no random bytes: {error}")))?;
        let secret = BASE64_URL_SAFE_NO_PAD.encode(random);
        let snap_dir = data_dir.join("version-2");
        let file = file_of(&snap_dir, &secret);
        File::create_new(&file).map_err(|error| {
            Failure::new(format!(
                "cannot write to {}: {error}. Name the server's dataDir, and run this as root or as \
                 the server's user",
                snap_dir.display()
            ))
        })?;
        Ok(Proof { secret, file })
    }

    /// Whether `snap_dir` has the file of this secret. It is removed, so each secret counts once.
    pub fn redeem(snap_dir: &Path, secret: &str) -> bool {
        fs::remove_file(file_of(snap_dir, secret)).is_ok()
    }
}

impl Drop for Proof {
    fn drop(&mut self) {
        // A server that has accepted it has removed it.
        let _ = fs::remove_file(&self.file);
    }
}

fn file_of(snap_dir: &Path, secret: &str) -> PathBuf {
    snap_dir
        .join(format!("oxkeeper.proof-{}", BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(secret))))
}
