use std::process::ExitCode;

use apache_tools::shell::{Invocation, OPTIONS_HELP};
use clap::Args;

use crate::version::version;

/// The shell for any ZooKeeper-compatible server.
#[derive(Debug, Args)]
#[command(after_help = OPTIONS_HELP)]
pub(crate) struct Shell {
    /// Options, then a command to run instead of reading standard input
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "WORD")]
    words: Vec<String>,
}

impl Shell {
    pub(crate) fn run(self) -> ExitCode {
        apache_tools::shell::main(Invocation::Oxkeeper, self.words, &version().full())
    }
}
