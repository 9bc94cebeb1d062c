//! `oxkeeper txn`: the shell's `multi` as a command, because its lines are commands of the shell.

use std::process::ExitCode;

use client::ErrorCode;
use command_line::{Failure, Output, TargetArgs, block_on, exit_code};

use super::Invocation;
use super::commands::{Context, multi};
use super::console::Console;

/// Apply the lines of a script as one transaction: all of them, or none
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Lines, as in `oxkeeper cli`; # begins a comment:
  check [-v VERSION] PATH
  create [-s] [-c] [-t MS] PATH [VALUE [ACL]]
  set [-v VERSION] PATH VALUE
  delete [-v VERSION] PATH

Examples:
  oxkeeper txn change.txt
  printf 'check /app\\ncreate /app/lease me\\n' | oxkeeper txn")]
pub struct Txn {
    /// The script; - is standard input
    #[arg(default_value = "-")]
    file: String,
    #[command(flatten)]
    target: TargetArgs,
}

impl Txn {
    pub fn run(&self) -> ExitCode {
        let output = Output { name: "txn", is_json: self.target.json, is_quiet: false };
        let Err(failure) = block_on(self.commit(output)) else { return ExitCode::SUCCESS };
        output.failure(&failure);
        ExitCode::from(match failure.code {
            Some(ErrorCode::BadVersion) => exit_code::VERSION_CONFLICT,
            _ => failure.exit_code.unwrap_or(exit_code::FAILURE),
        })
    }

    async fn commit(&self, output: Output) -> Result<(), Failure> {
        let connection = self.target.resolve()?.open(output).await?;
        connection
            .run_once(async |client| {
                let context = Context {
                    client,
                    port: &connection.port,
                    login: None,
                    watching: client.reading(),
                    console: Console::new(output.is_json),
                    stdin_is_script: false,
                    version: "",
                    fails_fast: true,
                    invocation: Invocation::Oxkeeper,
                };
                let committed = multi::commit_script(&context, &self.file).await;
                committed.map_err(|it| Failure { code: it.code, ..Failure::new(it.text) })
            })
            .await
    }
}
