//! Takes the configuration from environment variables, as the container images do.

use std::path::Path;
use std::process::ExitCode;

use config::JavaCommand;
use config::environment::{self, Variables};

use super::arguments::split_args;

pub(crate) const FROM_ENV: &str = "--from-env";

/// The arguments with `--from-env` replaced by a file and properties, and warnings for the log.
pub(crate) fn apply_environment(
    args: &[String],
) -> Result<(Vec<String>, Vec<String>), config::Error> {
    let variables = Variables::of_process();
    let (flags, given): (Vec<String>, _) = args.iter().cloned().partition(|arg| arg == FROM_ENV);
    if flags.is_empty() {
        let mut names = variables.unread();
        names.retain(|name| {
            let confluent = ["_SERVER_ID", "_SERVERS", "_CLIENT_PORT", "_TICK_TIME"];
            name.starts_with("ZOO_") || confluent.iter().any(|end| name.ends_with(end))
        });
        let warning = format!(
            "These variables have no effect without `oxkeeper server {FROM_ENV}`: {}",
            names.join(", ")
        );
        return Ok((given, Vec::from_iter((!names.is_empty()).then_some(warning))));
    }
    let (properties, positional) = split_args(&given);
    if let Some(word) = positional.first() {
        let reason = format!("it takes no argument such as {word:?}. Set ZOO_CONF_DIR instead");
        return Err(config::Error::Variable { name: FROM_ENV.to_owned(), reason });
    }
    let prepared = environment::prepare(&variables, &host_name(), Path::new("/"))?;
    let mut args = Vec::new();
    // The images publish the admin port, and a container's loopback address cannot be published.
    if properties.value("zookeeper.admin.serverAddress").is_none() {
        args.push("-Dzookeeper.admin.serverAddress=0.0.0.0".to_owned());
    }
    // Options of Confluent's launcher, such as `-name zookeeper`, are no positional arguments.
    let stands_alone =
        |option: &String| option.starts_with(['-', '@']) && !JavaCommand::takes_value(option);
    args.extend(prepared.options.into_iter().filter(stands_alone));
    args.extend(given);
    args.push(prepared.file.display().to_string());
    Ok((args, prepared.warnings))
}

/// `oxkeeper write-config`, which the entry point of the image runs before another command.
pub(crate) fn write_config() -> ExitCode {
    match environment::write_public_file(&Variables::of_process(), &host_name(), Path::new("/")) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("oxkeeper: {error}");
            ExitCode::from(error.exit_code().code())
        }
    }
}

fn host_name() -> String {
    std::env::var("HOSTNAME")
        .unwrap_or_else(|_| gethostname::gethostname().to_string_lossy().into_owned())
}
