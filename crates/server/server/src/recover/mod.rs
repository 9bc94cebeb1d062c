//! `oxkeeper member recover` and `oxkeeper accept-data-loss`. Both change only the files of a stopped
//! server, so access to those files is the permission.
//!
//! Reading a history repairs what a crash has left, so plans are made on an overlay of the files.

mod plan;
mod survivor;

use std::sync::Arc;

use config::{Config, StoredList};
use persistence::{Accepted, Files};
use proto::ServerId;
use storage::vfs::{OsVfs, OverlayVfs, Vfs};
use storage::{DirsError, DirsLock};
use zab::Epoch;

pub use self::plan::{Plan, Refusal, Source};
pub use self::survivor::Survivor;
use crate::ensemble::Topology;
use crate::epoch_clock;
use crate::observe::event_file::EventFile;
use crate::pipeline::recovery;
use crate::settings;
use crate::start::StartError;

/// What it takes to let a stopped server continue with its remaining history. The server cannot start
/// while this exists.
pub struct DataLoss<'a> {
    config: &'a Config,
    lock: DirsLock,
    /// What [`DataLoss::accept`] will do.
    pub plan: Accepted,
}

impl<'a> DataLoss<'a> {
    /// Changes no file. `None` if nothing is damaged.
    ///
    /// # Errors
    /// When the server is running, or its files are inaccessible.
    pub fn plan(config: &'a Config) -> Result<Option<Self>, StartError> {
        let (files, lock) = lock_files(config, Arc::new(OverlayVfs::default()))?;
        let plan = files.accept_data_loss(config.is_distributed())?;
        Ok(plan.map(|plan| DataLoss { config, lock, plan }))
    }

    /// Carries out the plan. `None` if the files have been mended meanwhile.
    ///
    /// # Errors
    /// When a file cannot be written. The command can be repeated.
    pub fn accept(self) -> Result<Option<Accepted>, StartError> {
        drop(self.lock);
        let (files, _lock) = lock_for_writing(self.config)?;
        let accepted = files.accept_data_loss(self.config.is_distributed())?;
        if let Some(Accepted { last, cause, .. }) = &accepted {
            record(self.config, &format!("A loss of data was accepted, after {last}: {cause}"));
        }
        Ok(accepted)
    }
}

/// Adds to the timeline of the stopped server.
fn record(config: &Config, message: &str) {
    let id = config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0);
    EventFile::record_offline(&settings::data_dirs(config).snap_dir(), id, message);
}

fn lock_for_writing(config: &Config) -> Result<(Files, DirsLock), DirsError> {
    // This creates missing directories with the mode of a start. `lock_files` reports what is wrong.
    let _ = config::preflight::data_directories(config);
    lock_files(config, Arc::new(OsVfs))
}

fn lock_files(config: &Config, vfs: Arc<dyn Vfs>) -> Result<(Files, DirsLock), DirsError> {
    let dirs = settings::data_dirs(config);
    dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
    let lock = dirs.lock(&vfs)?;
    let dirs = dirs.deduplicated(&*vfs);
    Ok((recovery::files(config, vfs, dirs, 0), lock))
}

/// What is left of an ensemble, as one member's host sees it.
pub struct Survey<'a> {
    config: &'a Config,
    /// `None` while the server runs.
    lock: Option<DirsLock>,
    /// The member on this host.
    pub me: ServerId,
    /// The member on this host and the others that answer, by id.
    pub survivors: Vec<Survivor>,
    /// The addresses that accept a connection and send no vote, as a proxy before a lost server does.
    pub unanswered: Vec<(ServerId, std::io::Error)>,
}

impl<'a> Survey<'a> {
    /// Reads this member's files and asks the others. It changes no file, and a stopped server stays locked.
    ///
    /// # Errors
    /// When the configuration or the files cannot be used.
    pub fn take(config: &'a Config) -> Result<Self, StartError> {
        let mut election = Topology::new(config)?.election(config);
        let me = election.me;
        election.members.retain(|id, _| config.ensemble.membership.members.contains_key(id));
        let mut survivors = Vec::new();
        let lock = match lock_files(config, Arc::new(OverlayVfs::default())) {
            Ok((files, lock)) => {
                survivors.push(Survivor::stopped(me, files.member_status()?));
                Some(lock)
            }
            Err(DirsError::InUse { .. }) => {
                election.members.insert(me, election.addresses.clone());
                None
            }
            Err(error) => return Err(error.into()),
        };
        let mut unanswered = Vec::new();
        for (id, answer) in Survivor::ask_all(&election) {
            match answer {
                Ok(survivor) => survivors.extend(survivor),
                Err(error) => unanswered.push((id, error)),
            }
        }
        survivors.sort_by_key(|survivor| survivor.id);
        Ok(Survey { config, lock, me, survivors, unanswered })
    }

    /// Whether this member runs, so that no plan can be carried out.
    pub fn is_running(&self) -> bool {
        self.lock.is_none()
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
        drop(self.lock);
        let (files, _lock) = lock_for_writing(self.config)?;
        match plan.source {
            Source::ThisServer => {
                let count = self.config.ensemble.membership.members.len();
                epoch_clock::wait_for(plan.recovery.epoch(), count);
                files.lead_recovery(plan.recovery)?;
            }
            Source::Recovered(server) => files.join_recovery(server, plan.recovery)?,
        }
        let Config { ensemble, data_dir, .. } = self.config;
        let written = StoredList::recovered(ensemble, plan.list.clone()).write(data_dir);
        written.map_err(storage::Error::write("write", &StoredList::path(data_dir), 0))?;
        let source = match plan.source {
            Source::ThisServer => self.me,
            Source::Recovered(server) => server,
        };
        let voters =
            Vec::from_iter(plan.list.voters().map(|voter| voter.id.to_string())).join(", ");
        let message = format!(
            "The ensemble was recovered with the history of server {source}, in epoch {}. The voters \
             are {voters}",
            plan.recovery.epoch()
        );
        record(self.config, &message);
        Ok(())
    }
}
