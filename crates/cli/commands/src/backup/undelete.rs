//! `oxkeeper undelete`: reads a member's history, and writes the deleted nodes back as a client.

use std::time::Duration;

use backup::{
    Admin, Deletion, Error, Result, Search, Selection, ServerHistory, Status, Undo, deletion_id,
};
use client::{SessionId, Zxid};
use command_line::{Connection, Failure, Moment, Output, TargetArgs, prompt};
use ops::runtime::wait_for;
use serde_json::{Value, json};

use super::write_back::{self, NeedsYes, full_path, with_session};
use super::{Terminal, WriteArgs, longest_history};

const SESSION_TIMEOUT: Duration = Duration::from_secs(15);

const EXAMPLES: &str = "\
Examples:
  export OXKEEPER_SERVERS=zk1:2181 OXKEEPER_AUTH=digest:super:secret
  oxkeeper undelete /app                show the plan, ask, and bring /app back
  oxkeeper undelete --yes /app          in a script
  oxkeeper undelete --list /app         every deletion, to pick one with --deletion
  oxkeeper undelete --overwrite /app    also reset the nodes that exist again
  oxkeeper undelete --at 2h /app        as it was two hours ago";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// The top of the subtree that was deleted, wholly or in part
    #[arg(value_parser = command_line::znode_path)]
    path: String,
    /// List the deletions at or below the path, and change nothing
    #[arg(long, conflicts_with_all = ["deletion", "session", "at"])]
    list: bool,
    /// Undo this deletion of the list
    #[arg(long, value_name = "ID", value_parser = deletion_id, conflicts_with = "at")]
    deletion: Option<Zxid>,
    /// Undo all deletes of this session, such as those of one `oxkeeper find --delete`
    #[arg(long, value_name = "ID", value_parser = session_id, conflicts_with_all = ["deletion", "at"])]
    session: Option<SessionId>,
    /// Restore the subtree as it was at this moment, instead of undoing one deletion
    #[arg(long, value_name = "MOMENT")]
    at: Option<Moment>,
    #[command(flatten)]
    write: WriteArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn run(self, output: Output) -> Result<()> {
        if self.write.prune && self.at.is_none() {
            return Err(Error::Refused(
                "--prune needs --at; --list shows the zxid before each deletion".to_owned(),
            ));
        }
        let mut target = wait_for(self.target.resolve()?.by_admin_port())?;
        target.session_timeout.get_or_insert(SESSION_TIMEOUT);
        let path = full_path(&target, &self.path)?;
        let admin = first_with_history(Admin::all(&wait_for(target.admin())?))?;
        let port = wait_for(target.beside(&admin.url).client_port(output))?;
        with_session(&port, output, |connection| {
            let status = connect(&admin, connection)?;
            let history = longest_history::choose(&admin, &status, &[], output);
            match self.undelete(&history, &path, connection, output) {
                // The logs of old snapshots may be gone. To know that, the server reads all logs.
                Err(Error::Admin(_)) => {
                    let query = [("gapless", true.to_string())];
                    let history =
                        longest_history::choose(&admin, &admin.status(&query)?, &query, output);
                    self.undelete(&history, &path, connection, output)
                }
                result => result,
            }
        })
    }

    fn undelete(
        &self,
        source: &ServerHistory,
        path: &str,
        connection: &Connection,
        output: Output,
    ) -> Result<()> {
        let terminal = Terminal(output);
        let search = Search::new(source, path, &terminal);
        if self.list {
            return print_list(&search.all()?, output);
        }
        let named = self.at.map(Undo::At).or(self.deletion.map(Undo::Deletion));
        let mut undo = named.or(self.session.map(Undo::Session)).unwrap_or(Undo::ByRule);
        let recovered = loop {
            match search.select(undo)? {
                Selection::One(recovered) => break recovered,
                Selection::Several(deletions) => {
                    undo = Undo::Deletion(self.pick(&deletions, output)?);
                }
            }
        };
        Ok(write_back::run(recovered, connection, &self.write, NeedsYes::Always, output)?)
    }

    fn pick(&self, deletions: &[Deletion], output: Output) -> Result<Zxid> {
        let is_listed = print_list(deletions, output).is_ok();
        let answer = if is_listed && !self.write.yes && !output.is_json {
            prompt::ask("Which deletion (its id, such as 0x1a2b)?")
        } else {
            None
        };
        let Some(Ok(id)) = answer.as_deref().map(deletion_id) else {
            return Err(Error::Refused(format!(
                "nothing was changed: {} deletions may be meant. Pick one with --deletion ID, or a \
                 moment with --at",
                deletions.len()
            )));
        };
        Ok(id)
    }
}

fn session_id(text: &str) -> Result<SessionId, &'static str> {
    let id = text.strip_prefix("0x").and_then(|hex| u64::from_str_radix(hex, 16).ok());
    id.map(|id| SessionId(id.cast_signed()))
        .ok_or("expected a session id, such as 0x100000a2b3c0001")
}

fn first_with_history(admins: Vec<Admin>) -> Result<Admin> {
    let mut last = Error::Refused("--admin needs a URL".to_owned());
    for admin in admins {
        match admin.status(&[]) {
            Ok(_) => return Ok(admin),
            // The other members would give the same answer.
            Err(Error::Admin(error)) if !error.is_transient() => return Err(Error::Admin(error)),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Returns the status once the server has caught up with its leader.
fn connect(admin: &Admin, connection: &Connection) -> Result<Status> {
    let client = wait_for(connection.connect())?;
    wait_for(client.sync("/")).map_err(Failure::from)?;
    admin.status(&[])
}

fn print_list(deletions: &[Deletion], output: Output) -> Result<()> {
    let lines: Vec<_> = deletions.iter().map(Deletion::line).collect();
    let text = if lines.is_empty() { "No deletions.".to_owned() } else { lines.join("\n") };
    let listed: Value = deletions.iter().map(Deletion::to_json).collect();
    Ok(output.result(text, &json!({ "total": deletions.len(), "deletions": listed }))?)
}
