//! `oxkeeper member recover` and `oxkeeper accept-data-loss`. Both change only the files of a stopped
//! server, so access to those files is the permission.

mod clock;
mod plan;
mod survivor;

use std::sync::Arc;

use config::{Config, StoredList};
use persistence::{Accepted, Files};
use proto::ServerId;
use storage::vfs::{OsVfs, Vfs};
use storage::{DirsError, DirsLock};
use zab::Epoch;

pub use self::plan::{Plan, Refusal, Source};
pub use self::survivor::{NoStatus, Survivor};
use crate::ensemble::Topology;
use crate::pipeline::recovery;
use crate::settings;
use crate::start::StartError;

/// Lets a stopped server continue with its remaining history; `None` if nothing is damaged.
///
/// # Errors
/// When the server is running, or its files are inaccessible.
pub fn accept_data_loss(config: &Config) -> Result<Option<Accepted>, StartError> {
    let (files, _lock) = lock_files(config)?;
    Ok(files.accept_data_loss(config.is_distributed())?)
}

fn lock_files(config: &Config) -> Result<(Files, DirsLock), DirsError> {
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    let dirs = settings::data_dirs(config);
    dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
    let lock = dirs.lock(&vfs)?;
    let dirs = dirs.deduplicated(&*vfs);
    Ok((recovery::files(config, vfs, dirs, 0), lock))
}

/// What is left of an ensemble, as one member's host sees it.
pub struct Survey<'a> {
    config: &'a Config,
    /// The member's files and their lock; `None` while the server runs.
    locked: Option<(Files, DirsLock)>,
    /// The member on this host.
    pub me: ServerId,
    /// The member on this host and the others that accept a connection, by id.
    pub survivors: Vec<Survivor>,
}

impl<'a> Survey<'a> {
    /// Reads this member's files and asks the others. A stopped server stays locked.
    ///
    /// # Errors
    /// When the configuration or the files cannot be used.
    pub fn take(config: &'a Config) -> Result<Self, StartError> {
        let mut election = Topology::new(config)?.election(config);
        let me = election.me;
        election.members.retain(|id, _| config.ensemble.membership.members.contains_key(id));
        let locked = match lock_files(config) {
            Err(DirsError::InUse { .. }) => None,
            locked => Some(locked?),
        };
        let mut survivors = Vec::new();
        if let Some((files, _)) = &locked {
            survivors.push(Survivor::stopped(me, files.member_status()?));
        } else {
            election.members.insert(me, election.addresses.clone());
        }
        survivors.extend(Survivor::ask_all(&election));
        survivors.sort_by_key(|survivor| survivor.id);
        Ok(Survey { config, locked, me, survivors })
    }

    /// Whether this member runs, so that no plan can be carried out.
    pub fn is_running(&self) -> bool {
        self.locked.is_none()
    }

    /// What a recovery would do; `None` if it has been done. `used_epoch` is one that the operator
    /// knows to have been used, or 0.
    ///
    /// # Errors
    /// When none is needed, or not on this server.
    pub fn plan(&self, used_epoch: u32) -> Result<Option<Plan>, Refusal> {
        plan::choose(&self.config.ensemble, self.me, &self.survivors, Epoch(used_epoch))
    }

    /// Carries out the plan. The list is written last, because with the old epoch it would let a
    /// minority lead.
    ///
    /// # Errors
    /// When the server is running, or a file cannot be written. The command can be repeated.
    pub fn apply(self, plan: &Plan) -> Result<(), StartError> {
        let (files, _lock) = self.locked.map_or_else(|| lock_files(self.config), Ok)?;
        match plan.source {
            Source::ThisServer => {
                let count = self.config.ensemble.membership.members.len();
                clock::wait_for(plan.recovery.epoch(), count);
                files.lead_recovery(plan.recovery)?;
            }
            Source::Recovered(server) => files.join_recovery(server, plan.recovery)?,
        }
        let Config { ensemble, data_dir, .. } = self.config;
        let written = StoredList::recovered(ensemble, plan.list.clone()).write(data_dir);
        Ok(written.map_err(storage::Error::write("write", &StoredList::path(data_dir), 0))?)
    }
}
