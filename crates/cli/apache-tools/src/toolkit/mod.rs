//! The offline tools for ZooKeeper's files: logs and snapshots are printed, repaired, cut and
//! compared, with the options, texts and exit codes of Apache's programs.
//!
//! Each tool is a function of its words and a [`Console`], and returns its exit code. What Java
//! prints to its streams is printed here letter by letter; where Java ends with a stack trace,
//! there is a sentence instead, on the same stream and with the same code.
//!
//! Memory: a log is read record by record. Of a snapshot the names and stats are kept, the data
//! only when it is to be printed.

mod console;
mod java_date;
mod java_order;
mod settings;
mod snapshot;
mod trace;
mod txnlog;

pub use console::Console;
pub use settings::Settings;
pub use snapshot::{compare as snapshot_compare, format as snapshot, summary as snapshot_summary};
pub use trace::run as trace;
pub use txnlog::{chopper as chop, run as txnlog, run_strict as txnlog_strict};

/// Why a tool exits early: its error message, and its exit code.
#[derive(Debug, PartialEq, Eq)]
struct Failure {
    code: u8,
    message: String,
}

impl Failure {
    /// Code 1: the operation failed.
    fn runtime(message: impl Into<String>) -> Self {
        Failure { code: 1, message: message.into() }
    }

    /// Code 2: the invocation was wrong.
    fn invocation(message: impl Into<String>) -> Self {
        Failure { code: 2, message: message.into() }
    }
}

/// Reports a failure and returns the exit code.
fn finish(result: Result<(), Failure>, console: &mut Console<'_>) -> u8 {
    let code = match result {
        Ok(()) => 0,
        Err(failure) => {
            console.error(&failure.message);
            failure.code
        }
    };
    console.flush();
    code
}
