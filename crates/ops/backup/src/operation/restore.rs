//! Restores from a backup or from the files of a server.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use command_line::{Moment, Output, TargetArgs, escape_controls, time_text};
use ops::runtime::wait_for;
use proto::Zxid;
use serde_json::json;
use storage::DataDirs;

use super::{full_path, moment, with_session};
use crate::error::{Error, Result, refuse};
use crate::replay::{State, rebuild};
use crate::source::{Archive, Files, Source, Span, resolve};
use crate::write_back::{self, Origin, Subtree, WriteOptions, count};
use crate::{data_dir, manifest, store};

/// Restores a data directory or a subtree. The fields are the options of `oxkeeper restore`.
#[derive(Debug)]
pub struct Restore {
    pub from: String,
    pub from_log_dir: Option<PathBuf>,
    pub at: Option<Moment>,
    pub needed_files_only: bool,
    pub allow_unverified: bool,
    pub data_dir: Option<PathBuf>,
    pub data_log_dir: Option<PathBuf>,
    pub expire_sessions: bool,
    pub epoch: Option<u32>,
    pub path: Option<String>,
    pub write: WriteOptions,
    pub target: TargetArgs,
}

impl Restore {
    pub fn run(mut self, output: Output) -> Result<()> {
        match (self.data_dir.take(), self.path.take()) {
            (Some(data_dir), _) => self.restore_data_dir(data_dir, output),
            (None, path) => self.restore_subtree(&path.unwrap_or_default(), output),
        }
    }

    fn restore_data_dir(&self, data_dir: PathBuf, output: Output) -> Result<()> {
        let data_log_dir = self.data_log_dir.clone().unwrap_or_else(|| data_dir.clone());
        let dirs = DataDirs { data_dir, data_log_dir };
        data_dir::check(&dirs)?;
        let (source, zxid, span) = self.open_source(output)?;
        let known = source.last_epoch();
        let is_member = known > 0 && dirs.data_dir.join("myid").exists();
        if is_member && matches!(self.at, Some(Moment::Age(_))) && !self.write.dry_run {
            refuse!(
                "an age is another moment on each member of an ensemble, and members with \
                 different data elect no leader. Pass --at {zxid} on every host"
            );
        }
        let epoch = self.epoch.unwrap_or_else(|| data_dir::new_epoch(known, zxid));
        if epoch <= known || epoch > data_dir::EPOCH_MAX {
            refuse!("--epoch must be above {known} and at most {}", data_dir::EPOCH_MAX);
        }
        let mut state = self.rebuild(&*source, &span, zxid, None, output)?;
        if self.expire_sessions {
            state.close_sessions();
        }
        let start = match self.write.dry_run {
            true => Zxid::new(epoch, 0),
            false => data_dir::write(&dirs, &mut state, epoch, output)?,
        };
        if known > 0 && matches!(self.at, Some(Moment::Age(_))) {
            output.note(&format!("warning: other members need the same moment: --at {zxid}"));
        }
        if let Some(document) = users_and_roles(&state) {
            output.note(&format!(
                "users, passwords and roles are those of that moment: access control is {}, with {}",
                document.mode.name(),
                count(document.users.len(), "user")
            ));
        }
        let (nodes, sessions) = (state.tree.all_children_number(""), state.sessions.len());
        let text = format!(
            "{} {} and {} as of {} to {}.\nServers start at {start} (epoch {epoch}).",
            if self.write.dry_run { "Would restore" } else { "Restored" },
            count(nodes, "node"),
            count(sessions, "session"),
            moment(&state),
            dirs.data_dir.display(),
        );
        let json = json!({
            "data_dir": dirs.data_dir.to_string_lossy(), "dry_run": self.write.dry_run,
            "zxid": state.zxid.to_string(), "time": state.time_ms.map(time_text),
            "nodes": nodes, "sessions": sessions, "start_zxid": start.to_string(), "epoch": epoch,
        });
        Ok(output.result(text, &json)?)
    }

    fn restore_subtree(&self, path: &str, output: Output) -> Result<()> {
        let target = self.target.resolve()?;
        let path = &full_path(&target, path)?;
        let (source, zxid, span) = self.open_source(output)?;
        with_session(&wait_for(target.client_port(output))?, output, |connection| {
            wait_for(connection.connect())?;
            let state = self.rebuild(&*source, &span, zxid, Some(path), output)?;
            let (subtree, origin) = extract(state, path)?;
            write_back::restore(&subtree, &origin, connection, &self.write, false, output)
        })
    }

    fn rebuild(
        &self,
        source: &dyn Source,
        span: &Span,
        zxid: Zxid,
        scope: Option<&str>,
        output: Output,
    ) -> Result<State> {
        let next_epoch = match self.at {
            Some(Moment::Time(_) | Moment::Age(_)) => first_of_next_epoch(source, zxid)?,
            Some(Moment::Zxid(_)) | None => None,
        };
        // A missing end of the epoch may hold more writes from before that time.
        if let Some(next) = next_epoch {
            let mut later = rebuild(source, span, zxid, scope, output)?;
            later.advance(source, next, output)?;
            self.accept(later.check(source), output)?;
        }
        let state = rebuild(source, span, zxid, scope, output)?;
        self.accept(state.check(source), output)?;
        Ok(state)
    }

    fn accept(&self, check: Result<()>, output: Output) -> Result<()> {
        match check {
            Err(error) if self.allow_unverified => output.note(&format!("warning: {error}")),
            Err(error) => refuse!("{error}. --allow-unverified restores it as it is"),
            Ok(()) => {}
        }
        Ok(())
    }

    /// The source, checked, and where `--at` is in it.
    fn open_source(&self, output: Output) -> Result<(Box<dyn Source>, Zxid, Span)> {
        if let Some(dir) = as_data_dir(&self.from, self.from_log_dir.as_deref()) {
            let files = Files::open(dir, self.from_log_dir.as_deref(), output)?;
            if self.at.is_none() {
                files.check_end()?;
            }
            let (zxid, span) =
                resolve(&files, self.at, output).map_err(|error| files.explain(error))?;
            files.warn_if_uncommitted(zxid);
            return Ok((Box::new(files), zxid, span));
        }
        let archive = Archive::open(store::open(&self.from)?)?;
        if !self.needed_files_only {
            archive.check_files(output).map_err(|error| match error {
                Error::Damaged { .. } => Error::Refused(format!(
                    "{error}. Nothing was changed. Use another copy of the backup, or try \
                     --needed-files-only with an --at that does not need this file"
                )),
                error => error,
            })?;
        }
        let (zxid, span) = resolve(&archive, self.at, output)?;
        Ok((Box::new(archive), zxid, span))
    }
}

/// `None` if `from` names a backup.
pub(super) fn as_data_dir<'a>(from: &'a str, log_dir: Option<&Path>) -> Option<&'a Path> {
    let is_data_dir = |dir: &&Path| {
        !dir.join(manifest::NAME).exists() && (Files::is_data_dir(dir) || log_dir.is_some())
    };
    store::local_path(from).map(Path::new).filter(is_data_dir)
}

fn users_and_roles(state: &State) -> Option<rbac::Document> {
    let node = state.tree.node(state.tree.find(rbac::NODE)?);
    rbac::Document::of_node(node.acl(), node.data(), node.persisted().mzxid)?.ok()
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
pub(crate) fn extract(state: State, path: &str) -> Result<(Subtree, Origin)> {
    let Some(subtree) = Subtree::of(&state.tree, path) else {
        let moment = moment(&state);
        refuse!("{path} did not exist at {moment}, or was ephemeral; choose another path or --at")
    };
    Ok((subtree, origin(&state, path)))
}

pub(crate) fn origin(state: &State, path: &str) -> Origin {
    let text = format!("Restoring {} as of {}.", escape_controls(path), moment(state));
    let time = state.time_ms.map(time_text);
    let json = json!({ "path": path, "zxid": state.zxid.to_string(), "time": time });
    Origin { text, json, zxid: state.zxid, shortfall: None }
}
