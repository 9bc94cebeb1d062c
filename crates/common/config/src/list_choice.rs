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
    // A recovered list without `reconfigEnabled` can grow only by an edit, which may reuse its ids.
    let may_reuse_ids = stored.is_recovered() && !read.reconfig_enabled;
    // Replaced voters could elect a second leader, whatever else was edited.
    let has_replaced_voters = stored.replaces_voters_of(&configured)
        || (!may_reuse_ids && stored.replaces_voter_ids_of(&configured));
    if has_replaced_voters && !read.reconfig_enabled && !stored.is_recovered() {
        return Err(replaced_voters(&stored, &path));
    }
    if !is_unedited && !has_replaced_voters {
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
             Update the configuration; to force its list instead, stop all servers and delete that \
             file on each"
        )));
    }
    let last_seen = stored.pending.as_ref().unwrap_or(&stored.committed).version;
    stored.pending = pending.filter(|pending| pending.version > last_seen).or(stored.pending);
    Ok(stored)
}

/// Servers without `reconfigEnabled` do not agree on a list, so the stored one cannot stand in.
fn replaced_voters(stored: &StoredList, path: &str) -> Error {
    let lines = stored.committed.to_lines();
    let update = if stored.pending.is_some() {
        "Start with reconfigEnabled=true to finish the last change".to_owned()
    } else {
        format!("Write the current lines into the configuration: {}", lines.join(" "))
    };
    let reason = format!(
        "The configuration has an outdated server list: a reconfiguration has replaced its \
         voters. {update}. To force its list instead, stop all servers and delete {path} on each"
    );
    Error::Datadir { reason }
}

/// Whether `member recover` has changed the list in the data directory.
pub fn is_recovered(read: &StaticFile) -> bool {
    let stored = read.data_dir.as_deref().and_then(|dir| StoredList::read(dir, None).ok()?);
    stored.is_some_and(|stored| stored.is_recovered())
}
