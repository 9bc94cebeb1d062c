//! The undelete of the server's API.

mod search;

use std::path::Path;
use std::sync::Arc;

use client::{AclList, Client, ErrorCode};
use history::{Account, History, Revocations};
use ops::Failure;
use proto::Zxid;
use serde_json::{Value, json};

use crate::error::Result;
use crate::observer::Silent;
use crate::source::{OwnHistory, history_failure};
use crate::write_back::{self, Recovered, Restrictions, Subtree, WriteOptions};
use search::newest_as_json;
pub use search::{Search, Selection, Undo, deletion_id};

/// An undelete inside a server's process.
pub struct Undelete<'a> {
    pub path: &'a str,
    /// As `--at`.
    pub at: Option<&'a str>,
    /// As `--deletion`.
    pub deletion: Option<&'a str>,
    pub list: bool,
    pub dry_run: bool,
    pub overwrite: bool,
    pub partial: bool,
    /// As `--yes` for a plan that opens protected nodes.
    pub confirm: bool,
    /// The `plan` of a dry run.
    pub plan: Option<&'a str>,
    /// See [`WriteOptions::secret`].
    pub secret: &'a str,
    /// Whether the caller may read the node at this path, with this ACL.
    pub may_read: &'a dyn Fn(&str, &AclList) -> bool,
    /// Counts all that the undelete holds.
    pub memory: &'a Account,
    /// The server's `jute.maxbuffer`.
    pub reply_bytes: usize,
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
        let bad =
            |text: String| Failure { code: Some(ErrorCode::BadArguments), ..Failure::new(text) };
        let undo = match (self.at, self.deletion) {
            (None, None) => Undo::ByRule,
            (Some(at), None) => Undo::At(at.parse().map_err(|why| bad(format!("at: {why}")))?),
            (None, Some(id)) => {
                Undo::Deletion(deletion_id(id).map_err(|why| bad(format!("deletion: {why}")))?)
            }
            (Some(_), Some(_)) => return Err(bad("give either at or deletion".to_owned())),
        };
        write_back::check_path(self.path)?;
        let source = OwnHistory::new(history, snap_dir, self.memory)?;
        let search =
            Search { source: &source, path: self.path, shows_paths: false, observer: &Silent };
        if self.list {
            let deletions = search.all()?;
            return Ok(
                json!({ "total": deletions.len(), "deletions": newest_as_json(&deletions) }),
            );
        }
        let Recovered { subtree, origin } = match search.select(undo)? {
            Selection::One(recovered) => recovered,
            Selection::Several(deletions) => {
                return Err(Failure::new(format!(
                    "{} has {} deletions that may be meant; list them with list=true, and name one \
                     with deletion=ID",
                    self.path,
                    deletions.len()
                )));
            }
        };
        let hidden_ancestors = self.hidden_ancestors(history, &subtree, origin.zxid)?;
        let dry_run = self.dry_run;
        let overwrite = self.overwrite;
        let args = WriteOptions {
            dry_run,
            overwrite,
            prune: false,
            max_sequence_steps: None,
            partial: self.partial,
            secret: self.secret.to_owned(),
        };
        let limits = Restrictions {
            hidden_ancestors,
            memory: self.memory,
            reply_bytes: self.reply_bytes,
            may_open: self.confirm,
            shown_plan: self.plan,
        };
        Ok(write_back::restore_once(&subtree, &origin, client, &args, &limits)?)
    }

    /// The ancestors whose old state the caller must not see. In the subtree that is an error.
    fn hidden_ancestors<'s>(
        &self,
        history: &Arc<History>,
        subtree: &'s Subtree,
        at: Zxid,
    ) -> Result<Vec<&'s str>> {
        let revocations = Revocations::after(history, at, self.path, self.may_read, self.memory);
        let mut revocations = revocations.map_err(history_failure)?;
        let mut ancestors = Vec::new();
        for (path, acl) in subtree.acls() {
            if (self.may_read)(path, acl)
                && !revocations.hides(path, at).map_err(history_failure)?
            {
                continue;
            }
            if path.len() >= self.path.len() {
                return Err(write_back::forbidden(&format!("all of {}", self.path)));
            }
            ancestors.push(path);
        }
        Ok(ancestors)
    }
}
