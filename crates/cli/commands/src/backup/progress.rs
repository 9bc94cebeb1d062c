//! What an account remembers of each subtree that it has begun to restore, so that a run can finish
//! what an earlier one has begun, or know that it was finished.

use std::fs;
use std::path::PathBuf;

use admin_types::token::random_secret;
use atomic_file::Readers;
use backup::Subtree;
use bounded::Limit;
use command_line::{Failure, state_dir};
use proto::Zxid;
use serde::{Deserialize, Serialize};

const FOLDER: &str = "restores";

#[derive(Serialize, Deserialize)]
pub(super) struct Progress {
    /// See [`backup::WriteOptions::secret`].
    pub(super) secret: String,
    /// The servers on which a run has finished, and its [`backup::WriteOptions::finished_upto`].
    finished: Option<(String, i64)>,
}

impl Progress {
    /// What is stored for `subtree`, or else a new secret.
    pub(super) fn of(subtree: &Subtree) -> Result<Self, Failure> {
        let bytes = file(subtree).and_then(|file| bounded::read(file, Limit::Value).ok());
        if let Some(stored) = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()) {
            return Ok(stored);
        }
        let secret = random_secret()
            .map_err(|error| Failure::new(format!("cannot make a secret: {error}")))?;
        Ok(Progress { secret, finished: None })
    }

    /// The zxids of other servers prove nothing.
    pub(super) fn finished_upto(&self, servers: &str) -> Zxid {
        let finished = self.finished.as_ref().filter(|(finished_on, _)| finished_on == servers);
        finished.map_or(Zxid::ZERO, |(_, upto)| Zxid(*upto))
    }

    pub(super) fn finish(&mut self, servers: &str, upto: Zxid) {
        self.finished = Some((servers.to_owned(), upto.0));
    }

    /// Without a place for it, the next run says what it cannot check.
    pub(super) fn store(&self, subtree: &Subtree) {
        let (Some(file), Ok(bytes)) = (file(subtree), serde_json::to_vec(self)) else { return };
        let _ = file.parent().map(fs::create_dir_all);
        let _ = atomic_file::replace(&file, &bytes, Readers::Owner);
    }
}

fn file(subtree: &Subtree) -> Option<PathBuf> {
    Some(state_dir()?.join(FOLDER).join(format!("{}.json", subtree.id())))
}
