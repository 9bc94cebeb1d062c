//! `oxkeeper find`

use std::time::Duration;

use client::Client;
use command_line::prompt::confirm;
use command_line::{
    ClientPort, Failure, Lines, Outcome, Output, Progress, Target, TargetArgs, duration_with_unit,
    positive_count, size, znode_path,
};
use ops::reports::incidents::now_ms;
use ops::subtree::path::{OWN_NODES, is_within};
use ops::subtree::{
    Deletion, Filter, Removable, Seen, UNGUARDED_RISK, Unguarded, WildMatch, stat_json,
};
use ops::{counted, shell_word};
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::Readable;
use crate::nodes::catch_up;
use crate::process::report_interruption;

/// How many paths a question shows.
const SHOWN_MAX: usize = 20;
/// A slowed deletion has up to this many transactions a second.
const STEPS_PER_SECOND: usize = 10;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
A node must meet all conditions. --delete spares PATH itself, ephemerals, /zookeeper, a node with a
descendant that stays, and a node that changes after it was listed.

Examples:
  oxkeeper find /app --name 'conf*'
  oxkeeper find / --larger-than 100k
  oxkeeper find /app --empty --older-than 30d --delete --dry-run
  oxkeeper find /app --empty --older-than 30d --delete --yes --rate 500")]
pub struct Args {
    /// The top of the subtree
    #[arg(value_parser = znode_path)]
    path: String,
    #[command(flatten)]
    conditions: Conditions,
    /// Delete the nodes that are found, after a question
    #[arg(long, requires = "condition", conflicts_with = "ephemeral")]
    delete: bool,
    /// Print what would be deleted, and delete nothing
    #[arg(long, requires = "delete")]
    dry_run: bool,
    /// Delete at most this many nodes a second
    #[arg(long, requires = "delete", value_name = "COUNT", value_parser = positive_count::<usize>)]
    rate: Option<usize>,
    /// Do not ask before deleting
    #[arg(long, short, requires = "delete")]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Args)]
#[group(id = "condition")]
struct Conditions {
    /// Its name matches; * is any text, ? any character
    #[arg(long, value_name = "PATTERN", value_parser = name_pattern)]
    name: Option<String>,
    /// Its value contains this text
    #[arg(long, value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    data: Option<String>,
    /// It is ephemeral
    #[arg(long, short)]
    ephemeral: bool,
    /// It has neither a value nor children
    #[arg(long)]
    empty: bool,
    /// Its value was last written longer ago than this, such as 30d
    #[arg(long, value_name = "DURATION", value_parser = duration_with_unit)]
    older_than: Option<Duration>,
    /// Its value is larger than this, such as 100k
    #[arg(long, value_name = "SIZE", value_parser = size::<u64>)]
    larger_than: Option<u64>,
}

fn name_pattern(text: &str) -> Result<String, &'static str> {
    if text.is_empty() || text.contains('/') {
        return Err("expected the pattern of one name, without a slash; give its parent as PATH");
    }
    Ok(text.to_owned())
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        if self.delete && is_within(&target.full_path(&self.path)?, OWN_NODES) {
            return Err(Failure::invalid(
                "/zookeeper belongs to the servers, and cannot be deleted",
            ));
        }
        let connection = target.open(output).await?;
        let work = async |client: &Client| {
            catch_up(client, &self.path).await?;
            if self.delete {
                self.delete(client, &target, &connection.port, output).await
            } else {
                self.print(client, output).await
            }
        };
        connection.run_once(work).await.map(|()| 0)
    }

    fn filter(&self) -> Filter<'_> {
        let Conditions { name, data, ephemeral, empty, older_than, larger_than } = &self.conditions;
        let ago =
            |age: Duration| now_ms().saturating_sub(age.as_millis().try_into().unwrap_or(i64::MAX));
        Filter {
            name: name.as_deref().map(WildMatch::new),
            data: data.as_deref(),
            is_ephemeral: *ephemeral,
            is_empty: *empty,
            modified_before_ms: older_than.map(ago),
            larger_than: *larger_than,
        }
    }

    async fn print(&self, client: &Client, output: Output) -> Result<(), Failure> {
        let filter = self.filter();
        let mut nodes = Readable::new(filter.walk(client, &self.path), output);
        let mut lines = Lines::new(output);
        while let Some(node) = nodes.next().await? {
            if filter.matches(&node) {
                let json = || json!({ "path": node.path, "stat": stat_json(&node.stat) });
                lines.result(&node.path, json)?;
            }
        }
        lines.finish().and(nodes.finish())
    }

    async fn delete(
        &self,
        client: &Client,
        target: &Target,
        port: &ClientPort,
        output: Output,
    ) -> Result<(), Failure> {
        let filter = self.filter();
        let walk = filter.walk(client, &self.path).except(port.own_nodes());
        let mut nodes = Readable::new(walk, output).with_progress();
        let mut removable = Removable::default();
        while let Some(node) = nodes.next().await? {
            if node.depth > 0 && filter.matches(&node) {
                removable.add(node.path, &node.stat);
            }
        }
        let completeness = nodes.finish();
        let (plan, blocked) = removable.finish();
        if blocked > 0 {
            let count = counted(blocked, "node");
            output.note(&format!("keeping {count} with a descendant that stays"));
        }
        let unguarded =
            if plan.is_empty() { Unguarded::Refused } else { Unguarded::needed(client).await? };
        self.show_plan(&plan, unguarded, &port.servers, output).await?;
        if self.dry_run {
            return completeness;
        }
        let undo = self.undelete_command(client, target, &port.servers);
        if !plan.is_empty() {
            // A process that is killed prints no report.
            output.note(&format!("to undo this run: {undo}"));
        }
        let mut deletion = Deletion::new(client);
        deletion.chroot_len = port.chroot().len();
        report_interruption(
            output,
            &format!("a part may be deleted already. To undo that: {undo}"),
        )?;
        let outcome = self.delete_at_rate(&mut deletion, &plan, unguarded).await;
        let (deleted, spared) = (deletion.deleted, deletion.spared);
        drop(deletion);
        if let Err(error) = outcome {
            let mut failure = Failure::from(error);
            let total = plan.len();
            failure.message +=
                &format!(". {deleted} of {total} nodes are deleted. To undo that: {undo}");
            return Err(failure);
        }
        let undo = (deleted > 0).then_some(undo);
        let mut text = format!("Deleted {}", counted(deleted, "node"));
        if spared > 0 {
            text += &format!(", and spared {spared} that other clients have changed meanwhile");
        }
        text.extend(
            undo.as_ref()
                .map(|undo| format!(". An Oxkeeper server brings them back with:\n{undo}")),
        );
        let json =
            json!({ "path": self.path, "deleted": deleted, "spared": spared, "undelete": undo });
        output.result(text, &json).and(completeness)
    }

    async fn show_plan(
        &self,
        plan: &[Seen],
        unguarded: Unguarded,
        servers: &str,
        output: Output,
    ) -> Result<(), Failure> {
        let mut what = format!("{} below {} on {servers}", counted(plan.len(), "node"), self.path);
        if unguarded == Unguarded::Accepted {
            what += &format!("; {UNGUARDED_RISK}");
        }
        if self.dry_run {
            let mut lines = Lines::new(output);
            for node in plan {
                lines.result(&node.path, || json!({ "path": node.path }))?;
            }
            output.note(&format!("would delete {what}"));
            return lines.finish();
        }
        plan.iter()
            .take(SHOWN_MAX)
            .for_each(|node| output.note(&format!("to delete: {}", node.path)));
        if plan.len() > SHOWN_MAX {
            output.note(&format!("and {} more; --dry-run lists all", plan.len() - SHOWN_MAX));
        }
        if self.yes || plan.is_empty() {
            output.note(&format!("deleting {what}"));
            return Ok(());
        }
        confirm(&format!("this deletes {what}")).await
    }

    async fn delete_at_rate(
        &self,
        deletion: &mut Deletion,
        plan: &[Seen],
        unguarded: Unguarded,
    ) -> Result<(), client::Error> {
        let mut progress = Progress::on_terminal("nodes deleted");
        deletion.on_deleted = Box::new(move |count| progress.add(count));
        let Some(rate) = self.rate else { return deletion.delete_unchanged(plan, unguarded).await };
        let mut next = Instant::now();
        for step in plan.chunks((rate / STEPS_PER_SECOND).max(1)) {
            sleep_until(next).await;
            // Counted from now, so that a stall of the server is not made up for by a burst.
            next = Instant::now() + Duration::from_secs_f64(step.len() as f64 / rate as f64);
            deletion.delete_unchanged(step, unguarded).await?;
        }
        Ok(())
    }

    /// It has the address of this command, but no login.
    fn undelete_command(&self, client: &Client, target: &Target, servers: &str) -> String {
        let settings = &self.target.settings;
        let mut words =
            vec!["oxkeeper undelete --session".to_owned(), client.session().id.to_string()];
        words.push(shell_word(&self.path).into_owned());
        words.extend(
            self.target.context.iter().map(|name| format!("--context {}", shell_word(name))),
        );
        // Beside a named admin port, `undelete` would ignore the chroot of the variable.
        let has_chroot_variable = !target.chroot().is_empty()
            && self.target.context.is_none()
            && std::env::var_os("OXKEEPER_SERVERS").is_some();
        if !settings.servers.is_empty() || has_chroot_variable {
            words.push(format!("--servers {}", shell_word(servers)));
        }
        words.extend(settings.admin.iter().map(|admin| format!("--admin {}", shell_word(admin))));
        words.join(" ")
    }
}
