//! What `swap` notes before it stops Java, for a later run and for `rollback`.

use std::fs::OpenOptions;
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use bounded::Limit;
use command_line::Failure;
use serde::{Deserialize, Serialize};

use crate::launch::Launch;
use crate::process::Kind;

const NAME: &str = "oxkeeper.migration";
const VERSION: u32 = 1;

/// Lines for `sh`. Without them, or if they are empty, a server gets SIGTERM and is started directly.
#[derive(Debug, Clone, Default, clap::Args, Serialize, Deserialize)]
#[command(next_help_heading = "Under a supervisor")]
pub(crate) struct Commands {
    /// Such as: systemctl disable --now zookeeper
    #[arg(long, value_name = "COMMAND")]
    stop_java: Option<String>,
    /// Such as: systemctl enable --now oxkeeper
    #[arg(long, value_name = "COMMAND")]
    start_oxkeeper: Option<String>,
    /// Such as: systemctl disable --now oxkeeper
    #[arg(long, value_name = "COMMAND")]
    stop_oxkeeper: Option<String>,
    /// Such as: systemctl enable --now zookeeper
    #[arg(long, value_name = "COMMAND")]
    start_java: Option<String>,
}

impl Commands {
    pub fn start(&self, kind: Kind) -> Option<&str> {
        if kind == Kind::Java { &self.start_java } else { &self.start_oxkeeper }
            .as_deref()
            .filter(|line| !line.is_empty())
    }

    pub fn stop(&self, kind: Kind) -> Option<&str> {
        if kind == Kind::Java { &self.stop_java } else { &self.stop_oxkeeper }
            .as_deref()
            .filter(|line| !line.is_empty())
    }

    pub fn are_complete(&self) -> bool {
        [Kind::Java, Kind::Oxkeeper]
            .iter()
            .all(|kind| self.start(*kind).and(self.stop(*kind)).is_some())
    }

    pub fn or(self, earlier: Commands) -> Self {
        Commands {
            stop_java: self.stop_java.or(earlier.stop_java),
            start_oxkeeper: self.start_oxkeeper.or(earlier.start_oxkeeper),
            stop_oxkeeper: self.stop_oxkeeper.or(earlier.stop_oxkeeper),
            start_java: self.start_java.or(earlier.start_java),
        }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    version: u32,
    pub java: Launch,
    pub commands: Commands,
}

impl Record {
    pub fn new(java: Launch, commands: Commands) -> Self {
        Record { version: VERSION, java, commands }
    }

    fn path(data_dir: &Path) -> PathBuf {
        data_dir.join(NAME)
    }

    /// Its commands are run, so a file that another user could have written is refused.
    pub fn read(data_dir: &Path) -> Result<Option<Self>, Failure> {
        let path = Self::path(data_dir);
        let read = || -> io::Result<Record> {
            let flags = nix::libc::O_NOFOLLOW | nix::libc::O_NONBLOCK;
            let file = OpenOptions::new().read(true).custom_flags(flags).open(&path)?;
            let meta = file.metadata()?;
            if meta.uid() != nix::unistd::geteuid().as_raw() || meta.mode() & 0o022 != 0 {
                let text = format!(
                    "it belongs to user {}, or others may write it; run this as the user who ran the swap",
                    meta.uid()
                );
                return Err(io::Error::other(text));
            }
            let record = serde_json::from_slice(&bounded::read_all(file, Limit::Manifest)?).ok();
            record.filter(|record: &Record| record.version == VERSION).ok_or_else(|| {
                io::Error::other(
                    "it is damaged or of a later release; remove it, and pass --start-java",
                )
            })
        };
        match read() {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            record => record.map(Some).map_err(|error| Failure::file("use", &path, &error)),
        }
    }

    /// Only its owner can read it, because Java's flags and variables may hold passwords.
    pub fn write(&self, data_dir: &Path) -> Result<(), Failure> {
        let path = Self::path(data_dir);
        let write = || -> io::Result<()> {
            atomic_file::replace(&path, &serde_json::to_vec(self)?, atomic_file::Readers::Owner)
                .map(drop)
        };
        write().map_err(|error| Failure::file("write", &path, &error))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn format_1_opens_unless_others_may_write_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = Record::path(dir.path());
        let fixture = include_bytes!("../tests/fixtures/oxkeeper.migration.1");
        fs::write(&path, fixture).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o660)).unwrap();
        assert!(Record::read(dir.path()).is_err());
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        let record = Record::read(dir.path()).unwrap().unwrap();
        assert_eq!(record.java.arguments, ["java", "-Da=b"]);
        assert_eq!(record.commands.start(Kind::Java), Some("zkServer.sh start"));
    }
}
