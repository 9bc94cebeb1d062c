use std::process::ExitCode;

use clap::Args;
use config::ExitCode as Code;
use server::Accepted;

use crate::serve;

/// Go on with what is left of damaged or lost data, on a stopped server
///
/// A server whose history is damaged, incomplete or empty does not vote, and a single server does
/// not start. An ensemble repairs such a server by itself as long as a quorum is sound. Use this
/// command only when that data is gone for good: it cuts the history at the first damage, keeps the
/// files that it changes in version-2/set-aside, and lets the server start and vote with the rest.
/// Writes that clients were told of may be lost.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  oxkeeper accept-data-loss conf/zoo.cfg")]
pub(crate) struct AcceptDataLoss {
    /// What the server is started with: its configuration file, and -Dname=value properties
    #[arg(
        required = true,
        allow_hyphen_values = true,
        trailing_var_arg = true,
        value_name = "WORD"
    )]
    words: Vec<String>,
}

impl AcceptDataLoss {
    pub(crate) fn run(&self) -> ExitCode {
        let (properties, words) = serve::split_words(&self.words);
        if words.is_empty() {
            return fail(&"name the configuration file of the server", Code::InvalidInvocation);
        }
        let config = match serve::configure(&words, &properties) {
            Ok(config) => config,
            Err(error) => return fail(&error, error.exit_code()),
        };
        match server::accept_data_loss(&config) {
            Ok(Some(accepted)) => print(&accepted),
            Ok(None) => println!("The data of this server is sound: nothing was changed."),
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
    match recorded > last {
        true => println!("The history ends at {last}. It had reached {recorded} at least."),
        false => println!("The history ends at {last}."),
    }
    println!("Start the server: it goes on with this history.");
}

fn fail(error: &dyn std::fmt::Display, code: Code) -> ExitCode {
    eprintln!("oxkeeper accept-data-loss: {error}");
    ExitCode::from(code.code())
}
