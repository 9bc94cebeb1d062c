//! What an undelete restores, and the undelete of the server's API.

use std::path::Path;
use std::sync::Arc;

use client::{AclList, Client, ErrorCode};
use commands::{Failure, Output};
use history::History;
use serde_json::{Value, json};

use crate::command::extract;
use crate::deletion::{self, Deletion, Found};
use crate::error::{Result, refuse};
use crate::point::{Point, time_text};
use crate::replay::rebuild;
use crate::source::{OwnHistory, Source, resolve};
use crate::subtree::{self, Origin, Subtree, WriteArgs, count};

/// An undelete inside a server's process.
pub struct Undelete<'a> {
    pub path: &'a str,
    /// As `--at`.
    pub at: Option<&'a str>,
    pub dry_run: bool,
    pub overwrite: bool,
    /// Whether the caller may read a node with this ACL.
    pub may_read: &'a dyn Fn(&AclList) -> bool,
}

impl Undelete<'_> {
    /// Reads the server's history and writes through `client`, whose runtime must be on another
    /// thread. Returns the JSON of the command.
    pub fn run(
        &self,
        history: &Arc<History>,
        snap_dir: &Path,
        client: &Client,
    ) -> Result<Value, Failure> {
        let with_code = |code, text: String| Failure { code: Some(code), ..Failure::new(text) };
        let at = self.at.map(str::parse::<Point>).transpose();
        let at = at.map_err(|why| with_code(ErrorCode::BadArguments, format!("at: {why}")))?;
        subtree::check_path(self.path)?;
        let output = Output { name: "undelete", is_json: true, is_quiet: true };
        let source = OwnHistory::new(history, snap_dir)?;
        let (subtree, origin) = deleted_subtree(&source, self.path, at, output)?;
        if !subtree.acls().all(self.may_read) {
            let text = format!("an ACL of that time does not let you read all of {}", self.path);
            return Err(with_code(ErrorCode::NoAuth, text));
        }
        let (dry_run, overwrite) = (self.dry_run, self.overwrite);
        let args = WriteArgs {
            dry_run,
            yes: true,
            overwrite,
            prune: false,
            max_sequence_steps: subtree::SEQUENCE_STEPS_MAX,
        };
        Ok(subtree::restore_once(&subtree, &origin, client, &args, output)?)
    }
}

/// The subtree as it was at `at`, or else just before its last deletion.
pub(crate) fn deleted_subtree(
    source: &dyn Source,
    path: &str,
    at: Option<Point>,
    output: Output,
) -> Result<(Subtree, Origin)> {
    let (zxid, span) = resolve(source, at)?;
    if at.is_some() {
        return extract(rebuild(source, &span, zxid, Some(path), output)?, path);
    }
    let Found { deletion, others, may_begin_earlier } =
        deletion::find(source, &span, path, output)?;
    let Some(deletion) = deletion else {
        refuse!(
            "nothing in {path} was deleted in the history of {}, which is {}. Check the path; \
                 for an older deletion use `oxkeeper restore` with a backup",
            source.name(),
            span.text()
        )
    };
    if may_begin_earlier {
        output.note("warning: the deletion may have begun before this server's oldest snapshot");
    }
    let state = rebuild(source, &span, deletion.before, Some(path), output)?;
    let (subtree, mut origin) = extract(state, path)?;
    let other = |it: &Deletion| format!("Also found (--at {}): {}.\n", it.before, text(it));
    let also: String = others.iter().map(other).collect();
    origin.text = format!("Found: {}.\n{also}{}", text(&deletion), origin.text);
    origin.json["deletion"] = to_json(&deletion);
    origin.json["other_deletions"] = others.iter().map(to_json).collect();
    Ok((subtree, origin))
}

fn text(deletion: &Deletion) -> String {
    let Deletion { nodes, session, time_ms, .. } = *deletion;
    let nodes = count(nodes as usize, "node");
    format!("{nodes} deleted by session {session} at {}", time_text(time_ms))
}

fn to_json(deletion: &Deletion) -> Value {
    json!({
        "before": deletion.before.to_string(), "time": time_text(deletion.time_ms),
        "session": deletion.session.to_string(), "nodes": deletion.nodes,
        "complete": deletion.is_complete,
    })
}
