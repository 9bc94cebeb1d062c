//! Reads a server's command line, which may also have the options of a JVM.

use config::{Config, JavaCommand, SystemProperties};

use super::environment::FROM_ENV;
use crate::server_options;

/// Whether a long option is neither Oxkeeper's nor a JVM's, which scripts may still pass.
pub(super) fn is_unknown_option(arg: &str) -> bool {
    let name = arg.split('=').next().unwrap_or_default();
    let is_for_jvm =
        JavaCommand::takes_value(name) || ["--enable-preview", "--illegal-access"].contains(&name);
    arg.starts_with("--") && name != "--main-class" && arg != FROM_ENV && !is_for_jvm
}

/// Separates properties and flags from positional arguments.
pub(crate) fn split_args(args: &[String]) -> (SystemProperties, Vec<&str>) {
    let mut flags = Vec::new();
    let mut rest = Vec::new();
    let mut values = Vec::new();
    let mut args = args.iter().map(String::as_str).peekable();
    while let Some(arg) = args.next() {
        match arg {
            // The Java class that zkServer.sh would start.
            "--main-class" => drop(args.next()),
            // Here `-p` is more likely meant as a port, which must not be skipped in silence.
            flag if flag != "-p" && JavaCommand::takes_value(flag) => {
                let value = args.next_if(|value| !value.starts_with(['-', '@']));
                if !JavaCommand::takes_class_path(flag) {
                    values.extend(value);
                }
            }
            // Argument files precede the configuration.
            file if file.starts_with('@') && rest.is_empty() && args.peek().is_some() => {
                flags.push(file)
            }
            option if server_options::is_option(option) => {}
            flag if flag.starts_with('-') => flags.push(flag),
            arg => rest.push(arg),
        }
    }
    // An option that lacks its value must not swallow the configuration: a default server would start.
    if rest.is_empty() {
        rest = values;
    }
    (SystemProperties::from_process(flags), rest)
}

pub(crate) fn configure(
    args: &[&str],
    properties: &SystemProperties,
    (port, data_dir): (u16, &str),
) -> Result<Config, config::Error> {
    match args {
        [] => Config::embedded(port, data_dir, properties),
        [file] => Config::from_file(file, properties),
        args => Config::from_args(args, properties),
    }
}
