//! Restores from a backup or from the files of a server.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use ops::{Moment, counted, escape_controls, time_text};
use proto::Zxid;
use serde_json::json;
use storage::DataDirs;

use crate::error::{Error, Result, refuse};
use crate::observer::{Observer, Silent};
use crate::replay::{Point, State, rebuild};
use crate::source::{Archive, Files, Source, Span, resolve};
use crate::write_back::{Origin, Recovered, Subtree};
use crate::{data_dir, manifest, store};

/// Which state is restored. The fields are options of `oxkeeper restore`.
#[derive(Debug)]
pub struct RestoreOptions {
    pub from: String,
    pub from_log_dir: Option<PathBuf>,
    pub at: Option<Moment>,
    pub needed_files_only: bool,
    pub allow_unverified: bool,
}

/// Where and how a whole state is restored. The fields are options of `oxkeeper restore`.
#[derive(Debug)]
pub struct DataDirOptions {
    pub data_dir: PathBuf,
    pub data_log_dir: Option<PathBuf>,
    pub keep_sessions: bool,
    pub epoch: Option<u32>,
    pub dry_run: bool,
}

/// A checked source, and the point in it that is to be restored.
pub struct Restore<'a> {
    options: &'a RestoreOptions,
    source: Box<dyn Source + 'a>,
    zxid: Zxid,
    span: Span,
    observer: &'a dyn Observer,
}

/// A rebuilt and checked state that can be written as a data directory.
pub struct DataDirPlan {
    dirs: DataDirs,
    state: State,
    /// Whether there are users or roles at the end of the source, if that lies after the restored moment.
    has_later_users: bool,
    /// The zxid that `--at` has come to mean.
    pub requested: Zxid,
    /// The zxid at which servers start, in a new epoch.
    pub start: Zxid,
    /// Whether the history is an ensemble's, whose members must all get this state.
    pub is_of_ensemble: bool,
}

impl<'a> Restore<'a> {
    /// Checks the files of the source, and finds the point in it.
    pub fn open(options: &'a RestoreOptions, observer: &'a dyn Observer) -> Result<Self> {
        if let Some(dir) = as_data_dir(&options.from, options.from_log_dir.as_deref()) {
            let files = Files::open(dir, options.from_log_dir.as_deref(), observer)?;
            if options.at.is_none() {
                files.check_end()?;
            }
            let (zxid, span) =
                resolve(&files, options.at, observer).map_err(|error| files.explain(error))?;
            files.warn_if_uncommitted(zxid);
            return Ok(Restore { options, source: Box::new(files), zxid, span, observer });
        }
        let archive = Archive::open(store::open(&options.from)?)?;
        if !options.needed_files_only {
            archive.check_files(observer).map_err(|error| match error {
                Error::Damaged { .. } => Error::Refused(format!(
                    "{error}. Nothing was changed. Use another copy of the backup, or try \
                     --needed-files-only with an --at that does not need this file"
                )),
                error => error,
            })?;
        }
        let (zxid, span) = resolve(&archive, options.at, observer)?;
        Ok(Restore { options, source: Box::new(archive), zxid, span, observer })
    }

    /// Rebuilds the subtree at `path`, for a [`Plan`](crate::Plan).
    pub fn subtree(&self, path: &str) -> Result<Recovered> {
        extract(self.rebuild(Some(path))?, path)
    }

    fn rebuild(&self, scope: Option<&str>) -> Result<State> {
        let source = &*self.source;
        let next_epoch = match self.options.at {
            Some(Moment::Time(_) | Moment::Age(_)) => first_of_next_epoch(source, self.zxid)?,
            Some(Moment::Zxid(_)) | None => None,
        };
        // A missing end of the epoch may hold more writes from before that time.
        if let Some(next) = next_epoch {
            let mut later = rebuild(source, &self.span, self.zxid, scope, self.observer)?;
            later.advance(source, next, self.observer)?;
            self.check(&later)?;
        }
        let state = rebuild(source, &self.span, self.zxid, scope, self.observer)?;
        self.check(&state)?;
        Ok(state)
    }

    /// Whether the source ends with users or roles. An end that cannot be read is a reason to restore an
    /// earlier moment, and does not prevent it.
    fn ends_with_users(&self) -> bool {
        let source = &*self.source;
        let newest = resolve(source, None, &Silent)
            .and_then(|(zxid, span)| rebuild(source, &span, zxid, Some(rbac::NODE), &Silent));
        let document = newest.ok().and_then(|state| state.users_and_roles());
        document.is_some_and(|document| !document.users.is_empty() || !document.roles.is_empty())
    }

    fn check(&self, state: &State) -> Result<()> {
        if let Err(error) = state.check(&*self.source) {
            if !self.options.allow_unverified {
                refuse!("{error}. --allow-unverified restores it as it is");
            }
            self.observer.note(&format!("warning: {error}"));
        }
        Ok(())
    }
}

impl DataDirPlan {
    /// Checks the directories and rebuilds the state. It changes nothing.
    pub fn new(from: &RestoreOptions, to: DataDirOptions, observer: &dyn Observer) -> Result<Self> {
        let data_log_dir = to.data_log_dir.unwrap_or_else(|| to.data_dir.clone());
        let dirs = DataDirs { data_dir: to.data_dir, data_log_dir };
        data_dir::check(&dirs)?;
        let restore = Restore::open(from, observer)?;
        let zxid = restore.zxid;
        let known = restore.source.last_epoch();
        let is_member = known > 0 && dirs.data_dir.join("myid").exists();
        if is_member && matches!(from.at, Some(Moment::Age(_))) && !to.dry_run {
            refuse!(
                "an age is another moment on each member of an ensemble, and members with \
                 different data elect no leader. Pass --at {zxid} on every host"
            );
        }
        let epoch = to.epoch.unwrap_or_else(|| data_dir::new_epoch(known, zxid));
        if epoch <= known || epoch > data_dir::EPOCH_MAX {
            refuse!("--epoch must be above {known} and at most {}", data_dir::EPOCH_MAX);
        }
        let has_later_users = from.at.is_some() && restore.ends_with_users();
        let mut state = restore.rebuild(None)?;
        if !to.keep_sessions {
            state.close_sessions();
        }
        Ok(DataDirPlan {
            dirs,
            state,
            has_later_users,
            requested: zxid,
            start: Zxid::new(epoch, 0),
            is_of_ensemble: known > 0,
        })
    }

    /// Writes the directory, all of it or nothing.
    pub fn apply(&self, observer: &dyn Observer) -> Result<()> {
        data_dir::write(&self.dirs, &self.state, self.start, observer)
    }

    /// The last transaction in the state.
    pub fn point(&self) -> Point {
        self.state.point()
    }

    pub fn nodes(&self) -> usize {
        self.state.tree.all_children_number("")
    }

    pub fn sessions(&self) -> usize {
        self.state.sessions.len()
    }

    /// Says what becomes of users and roles, if there are or were any. They may have changed after
    /// the end of the source, so even its newest state can revive a password.
    pub fn access_change(&self) -> Option<String> {
        match self.state.users_and_roles() {
            Some(document) => Some(format!(
                "users, passwords and roles go back to that moment, when access control is {}, \
                 with {}. Passwords and grants that were revoked since WORK AGAIN, and later ones \
                 are gone",
                document.mode.name(),
                counted(document.users.len(), "user")
            )),
            None if self.has_later_users => Some(
                "that moment has no users and roles yet, so the later ones are gone. That ENDS \
                 access control, and opens what roles have protected"
                    .to_owned(),
            ),
            None => None,
        }
    }
}

/// `None` if `from` names a backup.
pub(crate) fn as_data_dir<'a>(from: &'a str, log_dir: Option<&Path>) -> Option<&'a Path> {
    let is_data_dir = |dir: &&Path| {
        !dir.join(manifest::NAME).exists() && (Files::is_data_dir(dir) || log_dir.is_some())
    };
    store::local_path(from).map(Path::new).filter(is_data_dir)
}

/// The transaction after `zxid`, if it is of another epoch and only its digest shows that it follows.
fn first_of_next_epoch(source: &dyn Source, zxid: Zxid) -> Result<Option<Zxid>> {
    let mut next = None;
    if source.needs_digests() {
        source.scan(zxid, &mut |header, _| {
            next = Some(header.zxid);
            Ok(ControlFlow::Break(()))
        })?;
    }
    Ok(next.filter(|next| next.epoch() != zxid.epoch()))
}

/// The subtree of a state, which is dropped.
pub(crate) fn extract(state: State, path: &str) -> Result<Recovered> {
    let Some(subtree) = Subtree::of(&state, path) else {
        let moment = state.point();
        refuse!("{path} did not exist at {moment}, or was ephemeral; choose another path or --at")
    };
    Ok(Recovered { subtree, origin: origin(&state, path) })
}

pub(crate) fn origin(state: &State, path: &str) -> Origin {
    let text = format!("Restoring {} as of {}.", escape_controls(path), state.point());
    let time = state.time_ms.map(time_text);
    let json = json!({ "path": path, "zxid": state.zxid.to_string(), "time": time });
    Origin { text, json, zxid: state.zxid, shortfall: None }
}
