use std::io;
use std::process::ExitCode;

use apache_tools::toolkit::{Console, Settings};
use clap::Args;

/// The arguments of an offline tool, which parses them as Apache's tool does.
#[derive(Debug, Args)]
pub(crate) struct Tool {
    /// Options and files, as Apache's tool takes them
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "ARG")]
    args: Vec<String>,
}

impl Tool {
    pub(crate) fn run(&self, tool: Program) -> ExitCode {
        run(tool, &self.args, &[])
    }
}

/// The entry point of a `toolkit` tool.
pub(crate) type Program = fn(&[String], Settings, &mut Console<'_>) -> u8;

/// Runs a tool. `flags` are properties in addition to those of the environment.
pub(crate) fn run(tool: Program, args: &[String], flags: &[String]) -> ExitCode {
    let (mut input, mut output, mut errors) =
        (io::stdin().lock(), io::stdout().lock(), io::stderr().lock());
    let mut console = Console::new(&mut input, &mut output, &mut errors);
    let code = tool(args, Settings::from_process(flags), &mut console);
    console.exit_code(code).into()
}
