//! Stores the server list: in the data directory, which must succeed, and then in the configuration
//! files, where Java and earlier releases look for it.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use config::{Config, StoredList};
use membership::View;
use proto::ServerId;
use tracing::warn;
use zab::Recovery;

use super::dynamic_config::DynamicConfigFiles;

/// The places of the server list.
#[derive(Debug)]
pub(crate) struct ViewStore {
    me: Option<ServerId>,
    data_dir: PathBuf,
    list: StoredList,
    config_files: Option<DynamicConfigFiles>,
}

impl ViewStore {
    /// Brings both places in line with the view that a member starts with; it has none without
    /// `reconfigEnabled`. No failure is fatal here, since the next start finds the same view.
    pub(crate) fn open(config: &Config, view: Option<&View>) -> Option<Self> {
        let ensemble = &config.ensemble;
        let data_dir = config.data_dir.clone();
        let path = StoredList::path(&data_dir);
        let Some(list) = ensemble.stored_list.clone() else {
            // The stored list would be outdated when reconfiguration is enabled again.
            if let Err(error) = fs::remove_file(&path)
                && error.kind() != ErrorKind::NotFound
            {
                warn!(
                    "Cannot remove the unused server list {}: {error}. Delete it",
                    path.display()
                );
            }
            return None;
        };
        if let Err(error) = list.write(&data_dir) {
            warn!("Cannot write {}: {error}. Check the disk and its permissions", path.display());
        }
        let view = view?;
        let mut config_files = DynamicConfigFiles::of(config);
        // A server cannot start from files that lack its own line.
        if let Some(files) = config_files.as_mut().filter(|_| ensemble.unlisted_self.is_none()) {
            files.update(view);
        }
        let me = ensemble.own_member().map(|member| member.id);
        Some(ViewStore { me, data_dir, list, config_files })
    }

    /// Stores the list. After a failure the server must acknowledge nothing until a repetition
    /// succeeds.
    pub(crate) fn write(&mut self, view: &View) -> Result<(), storage::Error> {
        let pending = view.pending().map(|pending| pending.list().clone());
        let committed = view.committed().list();
        if self.me.is_some_and(|me| Recovery::has_kept(me, committed)) {
            self.list.note_recovery(committed);
        }
        self.list.advance(committed.clone(), pending);
        let path = StoredList::path(&self.data_dir);
        self.list.write(&self.data_dir).map_err(storage::Error::write("write", &path, 0))?;
        if let Some(files) = &mut self.config_files {
            files.update(view);
        }
        Ok(())
    }
}
