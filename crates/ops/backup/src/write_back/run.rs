//! Makes a plan, shows it, asks, and carries it out.

use std::collections::HashSet;

use client::ErrorCode;
use command_line::{Connection, Failure, Output, prompt};
use ops::runtime::wait_for;
use serde_json::Value;

use super::plan::{self, Action, Plan};
use super::report::{Report, count};
use super::{Origin, Restrictions, Subtree, WriteOptions, apply, forbidden};
use crate::error::{Result, refuse};

/// How often the work is resumed after a lost connection or another client's change.
const ATTEMPTS: u32 = 6;

/// Shows the plan, asks on a terminal, and carries it out. Elsewhere it needs `--yes` if `must_ask`,
/// or if most of the subtree would be deleted.
pub(crate) fn restore(
    subtree: &Subtree,
    origin: &Origin,
    connection: &Connection,
    args: &WriteOptions,
    must_ask: bool,
    output: Output,
) -> Result<()> {
    let make_plan = async |client| Plan::make(client, subtree, args, plan::WINDOW, output).await;
    let plan = wait_for(retry(connection, make_plan))?;
    let (servers, mut origin) = (&connection.port.servers, origin.clone());
    origin.text = format!("{} on {servers}.", origin.text.trim_end_matches('.'));
    origin.json["servers"] = servers.as_str().into();
    let report = Report::new(&plan, &origin, output);
    let printed = report.print_plan();
    if args.dry_run {
        return printed.and_then(|()| report.print_end(None));
    }
    // A closed pipe ends other commands quietly, but this one has not done its work.
    if let Err(error) = printed {
        let cause = Some(error.to_string()).filter(|cause| !cause.is_empty());
        refuse!("nothing was changed: {}", cause.as_deref().unwrap_or("standard output is closed"));
    }
    let allowed = check_whole(&report.shortfalls(), args, "nothing was changed", "--partial")
        .and_then(|()| if args.yes { Ok(()) } else { confirm(&plan, must_ask, &report) });
    if allowed.is_err() || plan.is_empty() {
        return allowed.and(report.print_end(None));
    }
    let (mut attempt, known) = (0, plan.shortfalls());
    let warnings = wait_for(retry(connection, async |client| {
        attempt += 1;
        match attempt {
            1 => apply::apply(&client, &plan, attempt, output).await,
            _ => {
                let mut rest = make_plan(client.clone()).await?;
                // What others have created since the plan was shown stays.
                let announced: HashSet<_> = plan.extras.iter().collect();
                rest.extras.retain(|path| announced.contains(path));
                let mut warnings = apply::apply(&client, &rest, attempt, output).await?;
                warnings.extend(rest.shortfalls().into_iter().filter(|it| !known.contains(it)));
                Ok(warnings)
            }
        }
    }));
    let warnings = warnings.map_err(|error| {
        let failure = Failure::from(error);
        let how = if failure.code == Some(ErrorCode::NoAuth) { " with those rights" } else { "" };
        let message = format!("{}. Run the command again{how} to finish", failure.message);
        Failure { message, ..failure }
    })?;
    let printed = report.print_end(Some(&warnings));
    check_whole(&warnings, args, "the restore is incomplete", "--partial").and(printed)
}

/// As [`restore`], without questions, output or retries. Returns the report.
pub(crate) fn restore_once(
    subtree: &Subtree,
    origin: &Origin,
    client: &client::Client,
    args: &WriteOptions,
    restrictions: &Restrictions<'_>,
    output: Output,
) -> Result<Value> {
    const PATHS_MAX: usize = 100;
    let Restrictions { hidden_ancestors, memory, reply_bytes } = restrictions;
    // Each node takes two replies. The caller has room for those of one.
    let (ahead, replies) = memory.reserve_up_to(plan::WINDOW, 2 * reply_bytes);
    let plan = wait_for(Plan::make(client.clone(), subtree, args, 1 + ahead, output));
    let plan = plan.map_err(Failure::from)?;
    drop(replies);
    let is_restored = |action| matches!(action, Action::Create | Action::Finish { .. });
    let mut ancestors = plan.nodes().take(subtree.top);
    if ancestors.any(|(_, node, it)| is_restored(it) && hidden_ancestors.contains(&&*node.path)) {
        return Err(forbidden(&format!("the parents of {}", subtree.nodes[subtree.top].path)));
    }
    let (report, mut warnings) = (Report::new(&plan, origin, output), None);
    if !args.dry_run {
        check_whole(&report.shortfalls(), args, "nothing was changed", "partial=true")?;
    }
    if !args.dry_run && !plan.is_empty() {
        let failed = wait_for(apply::apply(client, &plan, 1, output)).map_err(Failure::from)?;
        check_whole(&failed, args, "the restore is incomplete", "partial=true")?;
        warnings = Some(failed);
    }
    let mut json = report.to_json(warnings.as_deref(), PATHS_MAX);
    // They are only counted.
    json["paths"]["unreadable"] = Value::Array(Vec::new());
    Ok(json)
}

fn check_whole(
    shortfalls: &[String],
    args: &WriteOptions,
    outcome: &str,
    option: &str,
) -> Result<()> {
    let Some(first) = shortfalls.first().filter(|_| !args.partial) else { return Ok(()) };
    let more = (shortfalls.len() > 1).then(|| format!(" (and {} more)", shortfalls.len() - 1));
    refuse!("{outcome}: {first}{}. To accept that, pass {option}", more.unwrap_or_default())
}

fn confirm(plan: &Plan<'_>, must_ask: bool, report: &Report<'_>) -> Result<()> {
    if plan.is_empty() {
        return Ok(());
    }
    let (deleted, existing) = (plan.extras.len(), plan.existing());
    match prompt::agrees(&report.question()) {
        Some(true) => Ok(()),
        Some(false) => refuse!("nothing was changed"),
        None if must_ask => {
            refuse!("nothing was changed: there is no terminal to ask on. Pass --yes to proceed")
        }
        None if 2 * deleted > existing => refuse!(
            "nothing was changed: --prune would delete {deleted} of the {} there. Check --at and \
             --path, and pass --yes to proceed",
            count(existing, "node")
        ),
        None => Ok(()),
    }
}

async fn retry<T>(
    connection: &Connection,
    mut work: impl AsyncFnMut(client::Client) -> Result<T, client::Error>,
) -> Result<T> {
    use ErrorCode::{ConnectionLoss, NoNode, NodeExists, OperationTimeout, SessionExpired};
    let mut attempts = 0;
    loop {
        attempts += 1;
        let error = match work(connection.connect().await?).await {
            Ok(result) => return Ok(result),
            Err(error) => error,
        };
        let advice = match error.code() {
            ConnectionLoss | SessionExpired | OperationTimeout | NoNode | NodeExists
                if attempts < ATTEMPTS =>
            {
                continue;
            }
            ConnectionLoss => "; the servers may be down, or a node above their jute.maxbuffer",
            ErrorCode::Unimplemented => "; a TTL node needs extendedTypesEnabled=true",
            ErrorCode::QuotaExceeded => "; raise the quota",
            ErrorCode::InvalidAcl => "; the servers lack the provider of its ACL's scheme",
            _ => "",
        };
        let failure = Failure::from(error);
        return Err(Failure { message: failure.message + advice, ..failure }.into());
    }
}
