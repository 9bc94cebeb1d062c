//! `oxkeeper settings`: shows, compares and reloads the settings of running servers.

mod diff;
mod members;

use admin_types::settings::{DIFF_ROUTE, RELOAD_ROUTE, ROUTE, Reloaded, Report, Setting, State};
use command_line::{Failure, FailureKind, Outcome, Output, TargetArgs, escape_controls};
use ops::admin_port::Method;
use serde_json::json;

use self::members::Members;
use crate::table::table;

const EXAMPLES: &str = "\
Examples:
  oxkeeper settings show                        every value of this server
  oxkeeper settings show oxkeeper.memoryLimit --member 2
  oxkeeper settings diff
  oxkeeper settings reload --all                after an edit of zoo.cfg on every host

It needs an administrator.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Print each running value, its origin, and whether a reload or a restart is pending
    #[command(after_help = EXAMPLES)]
    Show {
        /// Only this setting, by its name in zoo.cfg
        #[arg(value_name = "KEY")]
        name: Option<String>,
        /// The member to ask [default: the first named server that answers]
        #[arg(long, value_name = "ID")]
        member: Option<i64>,
    },
    /// Compare the members; exit with 1 where a difference matters
    #[command(after_help = EXAMPLES)]
    Diff,
    /// Make a server apply its changed zoo.cfg without a restart
    #[command(after_help = EXAMPLES)]
    Reload {
        /// Every member, one after the other, until one fails
        #[arg(long)]
        all: bool,
        /// This member [default: the named server]
        #[arg(long, value_name = "ID", conflicts_with = "all")]
        member: Option<i64>,
    },
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let members = Members::find(&target).await?;
        match &self.action {
            Action::Show { name, member } => {
                let report = members.ask(members.choose(*member)?, Method::GET, ROUTE).await?;
                show(report, name.as_deref(), output)
            }
            Action::Diff => diff::show(
                &members.ask(members.choose(None)?, Method::GET, DIFF_ROUTE).await?,
                output,
            ),
            Action::Reload { all: true, .. } => reload(&members, members.ids(), output).await,
            Action::Reload { member: None, .. } if target.name().contains(',') => {
                Err(Failure::invalid(format!(
                    "{} names several servers; pass --all or --member ID",
                    target.name()
                )))
            }
            Action::Reload { member, .. } => {
                reload(&members, vec![members.choose(*member)?], output).await
            }
        }
    }
}

fn show(mut report: Report, key: Option<&str>, output: Output) -> Outcome {
    if let Some(key) = key {
        let key = key.strip_prefix("zookeeper.").unwrap_or(key);
        report.settings.retain(|setting| setting.key.eq_ignore_ascii_case(key));
        if report.settings.is_empty() {
            let nearest = config::nearest_key(key).filter(|nearest| *nearest != key);
            let hint =
                nearest.map(|nearest| format!(". Did you mean {nearest}?")).unwrap_or_default();
            let text = format!("server {} acts on no setting {key}{hint}", report.server);
            return Err(Failure::new(text).with_kind(FailureKind::NotFound));
        }
    }
    let row = |setting: &Setting| {
        let state = match &setting.pending {
            Some(value) => format!("{}: {}", setting.state.name(), or_dash(value)),
            None => setting.state.name().to_owned(),
        };
        vec![setting.key.clone(), or_dash(&setting.value).to_owned(), setting.origin.clone(), state]
    };
    // What an operator has set or changed comes last, where a terminal still shows it.
    let mut settings: Vec<&Setting> = report.settings.iter().collect();
    settings.sort_by_key(|it| (it.state != State::Applied, it.origin != "default"));
    let text = table(&["KEY", "VALUE", "ORIGIN", "STATE"], settings.into_iter().map(row));
    output.result(format!("Server {}\n{text}", report.server), &json!(report))?;
    if let Some(error) = &report.file_error {
        output
            .note(&format!("pending changes are unknown, because the file has an error: {error}"));
    }
    Ok(0)
}

async fn reload(members: &Members, ids: Vec<i64>, output: Output) -> Outcome {
    for (done, id) in ids.iter().enumerate() {
        let reloaded: Reloaded =
            members.ask(*id, Method::POST, RELOAD_ROUTE).await.map_err(|failure| {
                let left = Vec::from_iter(ids[done + 1..].iter().map(i64::to_string)).join(", ");
                let rest = if left.is_empty() {
                    String::new()
                } else {
                    format!(". Server {left} was not asked")
                };
                Failure { message: failure.message + &rest, ..failure }
            })?;
        let change = |what: &str, setting: &Setting| {
            let new = or_dash(setting.pending.as_deref().unwrap_or_default());
            let line = format!(
                "server {id}: {what} {}: {} -> {new}",
                setting.key,
                or_dash(&setting.value)
            );
            escape_controls(&line)
        };
        let mut lines = Vec::from_iter(reloaded.applied.iter().map(|it| change("applied", it)));
        lines.extend(reloaded.needs_restart.iter().map(|it| change("needs a restart for", it)));
        if lines.is_empty() {
            lines.push(format!("server {id}: its file has no change"));
        }
        // A closed pipe must not leave the other members with their old settings.
        let _ = output.result(lines.join("\n"), &json!(reloaded));
        reloaded
            .warnings
            .iter()
            .for_each(|warning| output.note(&format!("server {id}: {warning}")));
    }
    Ok(0)
}

fn or_dash(value: &str) -> &str {
    if value.is_empty() { "-" } else { value }
}
