//! `oxkeeper member recover`: shows the survivors and the plan, asks, and carries it out.

mod text;

use std::fmt::Display;

use command_line::{
    Failure, FailureKind, Outcome, Output, TargetArgs, block_on, prompt, write_stdout,
};
use commands::RecoverArgs;
use config::Config;
use serde_json::json;
use server::recover::Survey;

use crate::data_owner::run_as_owner;
use crate::{serve, server_options};

const STOP_FIRST: &str = "this server is still running. Stop it, leave the other survivors running, \
                          and run this command again";

pub(crate) fn run(args: &RecoverArgs, target: &TargetArgs, output: Output) -> Outcome {
    let config = configure(args, target)?;
    run_as_owner(&config)?;
    let mut survey = Survey::take(&config).map_err(failure)?;
    if !output.is_json {
        write_stdout(text::servers(&config, &survey))?;
    }
    let mut result = json!({ "servers": text::servers_json(&config, &survey), "changed": false });
    let plan = survey.plan(args.above_epoch);
    let Some(mut plan) =
        plan.map_err(|refusal| failure(refusal).with_kind(FailureKind::Conflict))?
    else {
        output.result("This server has been recovered already. Nothing was changed.", &result)?;
        return Ok(0);
    };
    let (summary, next) =
        (text::plan(&config, &survey, &plan), text::next(&config, &survey, &plan));
    result["plan"] = json!(summary);
    result["epoch"] = json!(plan.recovery.epoch().0);
    result["voters"] = plan.list.voters().map(|member| member.id.0).collect();
    if !output.is_json {
        write_stdout(summary.join("\n") + "\n\n")?;
    }
    if args.dry_run {
        output.result("Nothing was changed (--dry-run).", &result)?;
        return Ok(0);
    }
    if survey.is_running() {
        return Err(failure(STOP_FIRST).with_kind(FailureKind::Conflict));
    }
    if !args.yes {
        if output.is_json {
            // Standard output is for the result alone.
            eprintln!("{}{}\n", text::servers(&config, &survey), summary.join("\n"));
        }
        let question = format!("Recover server {}; acknowledged writes may be lost", survey.me);
        block_on(async { prompt::confirm(&question).await.map(|()| 0) })?;
        // Servers may have returned while the question was open.
        drop(survey);
        survey = Survey::take(&config).map_err(failure)?;
        plan = survey
            .plan(args.above_epoch)
            .map_err(failure)?
            .filter(|new| new.source == plan.source && new.list.members == plan.list.members)
            .ok_or_else(|| failure("other servers answer now. Run the command again"))?;
        result["epoch"] = json!(plan.recovery.epoch().0);
    }
    survey.apply(&plan).map_err(failure)?;
    result["changed"] = json!(true);
    result["next"] = json!(next);
    output.result(next.join("\n"), &result)?;
    Ok(0)
}

fn configure(args: &RecoverArgs, target: &TargetArgs) -> Result<Config, Failure> {
    let file = args.file.as_deref().or(args.config.as_deref());
    let Some(source) = file.or(args.from_env.then_some(serve::FROM_ENV)) else {
        return Err(Failure::invalid(
            "recover works on a survivor's data directory, not through --servers or --admin. On that \
             host, stop the server and run `oxkeeper member recover conf/zoo.cfg`",
        ));
    };
    let properties = target.settings.properties.iter().map(|property| format!("-D{property}"));
    let args: Vec<_> = properties.chain([source.to_owned()]).collect();
    let (args, _) = serve::apply_environment(&args).map_err(failure)?;
    let (properties, args) = serve::split_args(&args);
    let defaults = server_options::port_and_data_dir(&[]);
    let config = serve::configure(&args, &properties, defaults).map_err(failure)?;
    if !config.is_distributed() {
        return Err(Failure::invalid(format!(
            "{source} is for a standalone server. If it was a member, put all server.N lines back; \
             for damaged data, run `oxkeeper accept-data-loss`"
        )));
    }
    Ok(config)
}

fn failure(error: impl Display) -> Failure {
    Failure::new(error.to_string())
}
