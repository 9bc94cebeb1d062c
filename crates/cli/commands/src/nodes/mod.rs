//! The plain verbs. Unlike the shell, they print nothing but their result.

pub(crate) mod acl;
pub(crate) mod edit;
pub(crate) mod read;
pub(crate) mod remove;
pub(crate) mod watch;
pub(crate) mod write;

use std::io::{IsTerminal, stdout};

use client::{Client, ErrorCode};
use command_line::{
    Failure, Outcome, Output, TargetArgs, escape_controls, exit_code, write_stdout,
};

/// Runs `work` in one session.
pub(crate) async fn with_client(
    target: &TargetArgs,
    output: Output,
    work: impl AsyncFnOnce(&Client) -> Result<(), Failure>,
) -> Outcome {
    target.resolve()?.open(output).await?.run_once(work).await.map(|()| 0)
}

/// A follower may lag behind a write that another server has just acknowledged.
pub(crate) async fn catch_up(client: &Client, path: &str) -> Result<(), Failure> {
    Ok(client.sync(path).await.map(drop)?)
}

/// The error in words, with the next step.
pub(crate) fn explain(error: client::Error, path: &str, advice_for_missing: &str) -> Failure {
    let path = error.path().unwrap_or(path);
    let message = match error.code() {
        ErrorCode::NoNode => format!("{path} does not exist{advice_for_missing}"),
        ErrorCode::NodeExists => format!("{path} exists; `oxkeeper set` changes its value"),
        ErrorCode::NotEmpty => format!("{path} has children; -r deletes them too"),
        ErrorCode::BadVersion => format!("{path} has another version; `oxkeeper stat` shows it"),
        _ => return error.into(),
    };
    let exit_code = (error.code() == ErrorCode::BadVersion).then_some(exit_code::VERSION_CONFLICT);
    Failure { code: Some(error.code()), exit_code, ..Failure::new(message) }
}

/// A pipe or a file gets the bytes as they are. A terminal gets whole lines, and no escape sequence.
fn print_value(value: &[u8], ends_line: bool) -> Result<(), Failure> {
    if !stdout().is_terminal() {
        let end = if ends_line && !value.ends_with(b"\n") { &b"\n"[..] } else { b"" };
        return write_stdout([value, end].concat());
    }
    let escape = |line: &str| line.split('\t').map(escape_controls).collect::<Vec<_>>().join("\t");
    let text = String::from_utf8_lossy(value);
    write_stdout(text.lines().map(escape).collect::<Vec<_>>().join("\n") + "\n")
}
