//! Errors in the command line itself.

use ops::{Failure, exit_code};

use crate::output::Output;

/// Prints help or an error and exits. After `--json`, an error has the form of all others.
pub fn exit_with_usage(error: &clap::Error) -> ! {
    let is_json = std::env::args_os().take_while(|arg| arg != "--").any(|arg| arg == "--json");
    if !is_json || !error.use_stderr() {
        error.exit();
    }
    let text = error.to_string();
    let message = text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default();
    Output { name: "", is_json, is_quiet: false }.failure(&Failure::invalid(message.trim_end()));
    std::process::exit(exit_code::USAGE.into())
}
