//! The server list, from the main file or a dynamic file.

use std::path::{Path, PathBuf};

use membership::{Entry, Membership, MembershipError, Properties, ReadOptions};

use crate::static_file::is_member_key;
use crate::{Error, Note, Origin, values};

/// How a list is to be read.
pub struct ListReader<'a> {
    /// The file, for messages.
    pub path: &'a Path,
    /// Whether several addresses per server are switched on.
    pub several_addresses: bool,
    /// The oracle of two voters; with it groups do not count.
    pub oracle: Option<PathBuf>,
    /// Whether one voter may run without election.
    pub standalone_enabled: bool,
}

impl ListReader<'_> {
    /// The list among the entries of the main file.
    pub fn of_static_file(
        &self,
        file: &Properties,
        notes: &mut Vec<Note>,
    ) -> Result<Membership, Error> {
        let membership = self.read(file)?;
        self.check_shape(&membership, notes)?;
        Ok(membership)
    }

    /// The list of a dynamic file, its version taken from the file's name.
    pub fn of_dynamic_file(
        &self,
        file: &Properties,
        notes: &mut Vec<Note>,
    ) -> Result<Membership, Error> {
        for entry in file.iter() {
            let key = values::trim(&entry.key);
            if key == "version" {
                return Err(self.refuse(
                    entry,
                    "dynamic file shouldn't have version inside. It is the suffix of the name",
                ));
            }
            if !is_member_key(key) {
                return Err(self.refuse(
                    entry,
                    format!(
                        "Unrecognised parameter: {key}. Only server.N, group.N and weight.N belong here"
                    ),
                ));
            }
        }
        let mut membership = self.read(file)?;
        membership.version = version_of_name(self.path).unwrap_or(0);
        self.check_shape(&membership, notes)?;
        Ok(membership)
    }

    /// A proposed list, its version among the entries.
    pub fn of_pending_file(&self, file: &Properties) -> Result<Membership, Error> {
        self.read(file)
    }

    fn read(&self, file: &Properties) -> Result<Membership, Error> {
        let options =
            ReadOptions { several_addresses: self.several_addresses, oracle: self.oracle.clone() };
        Membership::read(file, &options).map_err(|flaw| match flaw {
            MembershipError::Entry { entry, reason, .. } => self.refuse(&entry, reason),
            MembershipError::Whole(reason) => self.whole(reason),
        })
    }

    fn check_shape(&self, membership: &Membership, notes: &mut Vec<Note>) -> Result<(), Error> {
        let voters = membership.voters().count();
        let observers = membership.observers().count();
        if voters == 0 && !self.standalone_enabled {
            return Err(self.whole(
                "standaloneEnabled = false then number of participants should be >0. Add a line \
                 server.1=host:2888:3888",
            ));
        }
        if voters == 0 && observers > 0 {
            return Err(self.whole(
                "Observers w/o participants is an invalid configuration. Give at least one \
                 server the role participant",
            ));
        }
        if voters == 1 && self.standalone_enabled {
            if observers > 0 {
                return Err(self.whole(
                    "Observers w/o quorum is an invalid configuration. Add voters, or set \
                     standaloneEnabled=false",
                ));
            }
            notes.push(Note::Ensemble(
                "Invalid configuration, only one server specified (ignoring): it runs standalone"
                    .to_owned(),
            ));
        } else if (1..=2).contains(&voters) {
            notes.push(Note::Ensemble(
                "No server failure will be tolerated. You need at least 3 servers.".to_owned(),
            ));
        } else if voters > 0 && voters.is_multiple_of(2) {
            notes.push(Note::Ensemble(
                "Non-optimal configuration, consider an odd number of servers.".to_owned(),
            ));
        }
        Ok(())
    }

    fn refuse(&self, entry: &Entry, reason: impl Into<String>) -> Error {
        Error::Value {
            origin: Origin::File { path: self.path.to_owned(), line: entry.line },
            key: entry.key.clone(),
            value: entry.value.clone(),
            reason: reason.into(),
        }
    }

    fn whole(&self, reason: impl Into<String>) -> Error {
        Error::Whole { path: self.path.display().to_string(), reason: reason.into() }
    }
}

/// Extracts the server list from a configuration file or a `conf` response, without checking that a
/// server could start with it.
///
/// # Errors
/// When the text is not a properties file or its list is invalid.
pub fn read_members(text: &[u8]) -> Result<Membership, Error> {
    let path = Path::new("the server list");
    let file = crate::parse_properties(text)
        .map_err(|source| Error::Syntax { path: path.display().to_string(), source })?;
    let reader =
        ListReader { path, several_addresses: true, oracle: None, standalone_enabled: true };
    reader.of_pending_file(&file)
}

/// The version a dynamic file has by its suffix: `zoo.cfg.dynamic.1001` is 0x1001.
pub fn version_of_name(path: &Path) -> Option<i64> {
    let name = path.to_str()?;
    let (_, suffix) = name.rsplit_once('.')?;
    i64::from_str_radix(suffix, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_the_suffix_in_hex() {
        assert_eq!(version_of_name(Path::new("/c/zoo.cfg.dynamic.1001")), Some(0x1001));
        assert_eq!(version_of_name(Path::new("zoo.cfg.dynamic")), None);
        assert_eq!(version_of_name(Path::new("zoo")), None);
    }
}
