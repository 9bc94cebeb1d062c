//! Chooses between the server list of the configuration files and that of the data directory.
//!
//! The stored list wins over one that it has replaced, because the files may be read-only or
//! generated. Any other list in the files is the operator's decision, or was committed while
//! another program ran.

use std::path::Path;

use crate::static_file::StaticFile;
use crate::{Error, Membership, Note, StoredList};

/// The lists to start with, given those of the configuration files.
pub fn choose(
    configured: Membership,
    pending: Option<Membership>,
    read: &StaticFile,
    notes: &mut Vec<Note>,
) -> Result<StoredList, Error> {
    let data_dir = read.data_dir.as_deref().unwrap_or(Path::new(""));
    let path = StoredList::path(data_dir).display().to_string();
    let mut stored = match StoredList::read(data_dir, read.oracle_path.clone()) {
        Ok(Some(stored)) => stored,
        Ok(None) => return Ok(StoredList::new(configured, pending)),
        // No ensemble has committed a list without a version, so it is no substitute.
        Err(reason) if configured.version == 0 && !configured.members.is_empty() => {
            let reason = format!(
                "Cannot read the server list in {path}: {reason}. Put the ensemble's current list \
                 into the configuration, then delete that file"
            );
            return Err(Error::Datadir { reason });
        }
        Err(reason) => {
            notes.push(Note::Ensemble(format!(
                "Cannot read the server list in {path}: {reason}. Using that of the configuration"
            )));
            return Ok(StoredList::new(configured, pending));
        }
    };
    if configured.version > stored.committed.version {
        stored.advance(configured, pending);
        return Ok(stored);
    }
    let lines = stored.committed.to_text().replace('\n', " ");
    let differs = !stored.has_servers_of(&configured);
    let may_override = read.reconfig_enabled || (stored.is_recovered() && differs);
    let is_unedited = may_override && stored.descends_from(&configured);
    // Replaced voters could elect a second leader, whatever else was edited.
    if !is_unedited && !stored.replaces_voters_of(&configured) {
        if differs {
            notes.push(Note::Ensemble(format!(
                "The server list of the configuration replaces the one in {path}: {lines}. If the \
                 ensemble still has those servers, put them into the configuration and restart"
            )));
        }
        return Ok(stored.replaced_by(configured, pending));
    }
    if differs {
        notes.push(Note::Ensemble(format!(
            "The server list of the configuration is outdated. Using the one in {path}: {lines}. \
             Update the configuration; to force its list instead, stop the server and delete that \
             file"
        )));
    }
    let last_seen = stored.pending.as_ref().unwrap_or(&stored.committed).version;
    stored.pending = pending.filter(|pending| pending.version > last_seen).or(stored.pending);
    Ok(stored)
}

/// Whether `member recover` has changed the list in the data directory.
pub fn is_recovered(read: &StaticFile) -> bool {
    let stored = read.data_dir.as_deref().and_then(|dir| StoredList::read(dir, None).ok()?);
    stored.is_some_and(|stored| stored.is_recovered())
}
