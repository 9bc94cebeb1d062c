//! Questions to the user.

use std::io::{self, IsTerminal, Write};

use bounded::Limit;
use ops::{Failure, escape_controls};

/// Asks at the terminal; `None` without one. The answer is in lower case, and empty if it cannot be
/// read.
pub fn ask(question: &str) -> Option<String> {
    if !io::stdin().is_terminal() {
        return None;
    }
    // Without a prompt, the answer is still read.
    let _ = write!(io::stderr(), "{question} ");
    let answer =
        bounded::read_line(io::stdin().lock(), Limit::Value).ok().flatten().unwrap_or_default();
    Some(answer.trim().to_ascii_lowercase())
}

/// Asks at the terminal for a password, which is not shown; `None` without a terminal.
pub fn password(question: &str) -> Result<Option<String>, Failure> {
    if !io::stdin().is_terminal() {
        return Ok(None);
    }
    read_password(question)
}

/// As [`password`], for a command whose standard input has other data.
pub(crate) fn password_beside_input(question: &str) -> Result<Option<String>, Failure> {
    if io::stderr().is_terminal() { read_password(question) } else { Ok(None) }
}

fn read_password(question: &str) -> Result<Option<String>, Failure> {
    // A process without a controlling terminal has nobody to ask.
    if cfg!(unix) && std::fs::File::open("/dev/tty").is_err() {
        return Ok(None);
    }
    rpassword::prompt_password(format!("{} ", escape_controls(question)))
        .map(Some)
        .map_err(|why| Failure::new(format!("cannot read the password from the terminal: {why}")))
}

/// Whether the user says yes; `None` without a terminal.
pub fn agrees(question: &str) -> Option<bool> {
    ask(question).map(|answer| matches!(&*answer, "y" | "yes"))
}

/// Asks at the terminal whether to carry out `plan`, a sentence with counts. Without a terminal
/// the answer is no, and the failure names `--yes`.
pub async fn confirm(plan: &str) -> Result<(), Failure> {
    let question = format!("{}.\nProceed? [y/N]", escape_controls(plan));
    // Another thread waits for the answer, so that the session's heartbeats go on.
    match tokio::task::spawn_blocking(move || agrees(&question)).await {
        Ok(Some(true)) => Ok(()),
        Ok(None) => Err(Failure::new(format!(
            "{plan}. Nothing was changed: there is no terminal to ask on. Pass --yes to proceed"
        ))),
        Ok(Some(false)) | Err(_) => Err(Failure::new("nothing was changed")),
    }
}
