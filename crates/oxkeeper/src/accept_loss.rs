use std::process::ExitCode;

use clap::Args;
use config::ExitCode as Code;
use server::Accepted;

use crate::serve;

/// Recover a stopped server from damaged or lost data, accepting the loss
///
/// A server whose history is damaged, incomplete or empty does not vote, and a standalone server
/// does not start. An ensemble repairs such a server automatically while a quorum is intact. Use this
/// command only when that data is gone for good: it truncates the history at the first damage, keeps the
/// files that it changes in version-2/set-aside, and lets the server start and vote with the rest.
/// Acknowledged writes may be lost. If most hosts are lost, use `oxkeeper member recover`.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  oxkeeper accept-data-loss conf/zoo.cfg")]
pub(crate) struct AcceptDataLoss {
    /// The server's arguments: its configuration file and -Dname=value properties
    #[arg(
        required = true,
        allow_hyphen_values = true,
        trailing_var_arg = true,
        value_name = "ARG"
    )]
    args: Vec<String>,
}

impl AcceptDataLoss {
    pub(crate) fn run(&self) -> ExitCode {
        let (properties, args) = serve::split_args(&self.args);
        if args.is_empty() {
            return fail(
                &"missing argument: the server's configuration file",
                Code::InvalidInvocation,
            );
        }
        let config = match serve::configure(
            &args,
            &properties,
            crate::server_options::port_and_data_dir(&[]),
        ) {
            Ok(config) => config,
            Err(error) => return fail(&error, error.exit_code()),
        };
        match server::recover::accept_data_loss(&config) {
            Ok(Some(accepted)) => print(&accepted),
            Ok(None) => println!("This server's data is intact. Nothing was changed."),
            Err(error) => return fail(&error, error.exit_code()),
        }
        ExitCode::SUCCESS
    }
}

fn print(Accepted { last, recorded, kept }: &Accepted) {
    for path in kept {
        println!(
            "{} is kept in {}",
            path.display(),
            path.with_file_name(storage::SET_ASIDE_FOLDERS[0]).display()
        );
    }
    if recorded > last {
        println!("The history ends at {last}. It had reached at least {recorded}.")
    } else {
        println!("The history ends at {last}.")
    }
    println!("Start the server to continue from this history.");
}

fn fail(error: &dyn std::fmt::Display, code: Code) -> ExitCode {
    eprintln!("oxkeeper accept-data-loss: {error}");
    ExitCode::from(code.code())
}
