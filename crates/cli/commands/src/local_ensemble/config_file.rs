//! The configuration of one local server. It is written once, and then belongs to the user.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use atomic_file::Readers;
use bounded::Limit;
use config::{Membership, Properties, parse_properties};
use diagnosis::edit::{self, Change};

pub(super) struct ConfigFile {
    pub path: PathBuf,
    /// Empty without a file.
    pub settings: Properties,
}

impl ConfigFile {
    pub fn read(path: PathBuf) -> io::Result<Self> {
        let bytes = if path.exists() {
            bounded::read(&path, Limit::Config).map_err(at(&path))?
        } else {
            Vec::new()
        };
        let settings =
            parse_properties(&bytes).map_err(|error| at(&path)(io::Error::other(error)))?;
        Ok(ConfigFile { path, settings })
    }

    pub fn value(&self, key: &str) -> Option<&str> {
        self.settings.find(key).map(|entry| entry.value.as_str())
    }

    /// `None` if the file with its server list is gone.
    pub fn server_list(&self) -> io::Result<Option<Membership>> {
        let path = self.value("dynamicConfigFile").map_or(&*self.path, Path::new);
        if !path.exists() {
            return Ok(None);
        }
        let list = config::read_members(&bounded::read(path, Limit::Config).map_err(at(path))?);
        let mut list = list.map_err(|error| at(path)(io::Error::other(error)))?;
        list.version = config::config_version_of_name(path).unwrap_or(list.version);
        Ok(Some(list))
    }

    /// Leaves a file alone that has these values.
    pub fn change(&self, mut changes: Vec<Change>) -> io::Result<()> {
        changes.retain(|(key, value)| self.value(key) != value.as_deref());
        if changes.is_empty() {
            return Ok(());
        }
        // A new file need not wait for the disk, which would delay the start of a temporary server.
        if !self.path.exists() {
            let heading = b"# A server of an ensemble on one machine.\n".to_vec();
            return fs::write(&self.path, edit::changed(heading, &changes)?)
                .map_err(at(&self.path));
        }
        let text = edit::changed(bounded::read(&self.path, Limit::Config)?, &changes)?;
        atomic_file::replace(&self.path, &text, Readers::Usual).map(drop).map_err(at(&self.path))
    }
}

pub(super) fn set(key: &str, value: impl ToString) -> Change {
    (key.to_owned(), Some(value.to_string()))
}

/// Adds the file to an error.
pub(super) fn at(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("{}: {error}", path.display()))
}
