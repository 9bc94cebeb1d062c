//! What `restore --path` and `undelete` share: show the plan, ask, and apply it.

use backup::{Applied, Plan, Recovered, Report, Result};
use command_line::{ClientPort, Connection, Failure, Output, Target, prompt};
use ops::counted;
use ops::runtime::wait_for;
use serde_json::Value;

use super::{Terminal, WriteArgs};
use crate::process::report_interruption;

/// When a command without a terminal needs `--yes`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NeedsYes {
    Always,
    /// If the plan opens protected nodes, or deletes most of the subtree.
    IfDrastic,
}

/// Writes `recovered` to the ensemble. With `--json`, plan and result are one object at the end.
pub(super) fn run(
    recovered: Recovered,
    connection: &Connection,
    args: &WriteArgs,
    needs_yes: NeedsYes,
    output: Output,
) -> Result<(), Failure> {
    let Recovered { subtree, mut origin } = recovered;
    let servers = &connection.port.servers;
    origin.text = format!("{} on {servers}.", origin.text.trim_end_matches('.'));
    origin.json["servers"] = servers.as_str().into();

    let options = args.options()?;
    let connect = async || connection.connect().await;
    let plan = Plan::new(&subtree, &options, connect, &Terminal(output))?;
    let report = Report::new(&plan, &origin);
    let printed = print_plan(&report, output);
    if args.dry_run {
        printed?;
        return print_result(&report, None, output);
    }
    // A closed pipe ends other commands quietly, but this one has not done its work.
    if let Err(Failure { message, .. }) = printed {
        let cause = if message.is_empty() { "standard output is closed" } else { &message };
        return Err(Failure::new(format!("nothing was changed: {cause}")));
    }

    let advice = "To accept that, pass --partial";
    let allowed = match options.check_whole(&report.shortfalls(), "nothing was changed", advice) {
        Err(error) => Err(error.into()),
        Ok(()) if args.yes || plan.is_empty() => Ok(()),
        Ok(()) => confirm(&plan, &report, needs_yes, output),
    };
    if allowed.is_err() || plan.is_empty() {
        let printed = print_result(&report, None, output);
        return allowed.and(printed);
    }

    super::secret::store(&options.secret);
    let consequence = "only a part may be restored. Run the command again to finish";
    wait_for(async { report_interruption(output, consequence) })?;
    let applied =
        plan.apply(ops::subtree::Unguarded::accepted_if(args.yes), connect, &Terminal(output))?;
    let printed = print_result(&report, Some(&applied), output);
    let advice = "Another run makes a new plan; see it with --dry-run";
    options.check_whole(&applied.warnings, "the restore is incomplete", advice)?;
    printed
}

fn print_plan(report: &Report<'_>, output: Output) -> Result<(), Failure> {
    if output.is_json {
        return Ok(());
    }
    output.result(report.plan_text(), &Value::Null)
}

fn confirm(
    plan: &Plan<'_>,
    report: &Report<'_>,
    needs_yes: NeedsYes,
    output: Output,
) -> Result<(), Failure> {
    let unprinted_plan = if output.is_json { report.plan_text() + "\n" } else { String::new() };
    match prompt::agrees(&format!("{unprinted_plan}Proceed? [y/N]")) {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::new("nothing was changed")),
        None if !plan.openings().is_empty() => Err(Failure::new(format!(
            "nothing was changed: {}. Pass --yes to proceed",
            plan.openings().join("; ")
        ))),
        None if needs_yes == NeedsYes::Always => Err(Failure::new(
            "nothing was changed: there is no terminal to ask on. Pass --yes to proceed",
        )),
        None if 2 * plan.deletions() > plan.existing() => Err(Failure::new(format!(
            "nothing was changed: --prune would delete {} of the {} there. Check --at and --path, \
             and pass --yes to proceed",
            plan.deletions(),
            counted(plan.existing(), "node")
        ))),
        None => Ok(()),
    }
}

/// Prints what was done. `applied` is `None` if the plan was not applied.
fn print_result(
    report: &Report<'_>,
    applied: Option<&Applied>,
    output: Output,
) -> Result<(), Failure> {
    if !output.is_json {
        for warning in report.warnings(applied) {
            output.note(&format!("warning: {warning}"));
        }
    }
    output.result(report.result_text(applied), &report.to_json(applied, report.paths_shown()))
}

/// Histories have full paths, and the chroot itself may be among the nodes to restore.
pub(super) fn full_path(target: &Target, path: &str) -> Result<String> {
    let path = target.full_path(path)?;
    backup::check_path(&path)?;
    Ok(path)
}

/// Runs `work` with a session without a chroot, which is closed afterwards.
pub(super) fn with_session<T>(
    port: &ClientPort,
    output: Output,
    work: impl FnOnce(&Connection) -> Result<T>,
) -> Result<T> {
    let connection = wait_for(async {
        port.without_chroot().preferring_own_server().await?.open_for_administration(output)
    })?;
    let result = work(&connection);
    wait_for(connection.close());
    result
}
