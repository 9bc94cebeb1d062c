//! Reads a user's new password.

use std::io::stdin;

use bounded::Limit;
use command_line::{Failure, prompt};

/// Asks twice at the terminal. Without one it reads standard input, if `--password-stdin` says so.
pub(super) fn read(user: &str, password_stdin: bool) -> Result<String, Failure> {
    match prompt::password(&format!("New password for {user}:"))? {
        Some(password) => {
            if prompt::password("Repeat it:")?.as_ref() != Some(&password) {
                return Err(Failure::invalid("the passwords differ, so nothing was changed"));
            }
            Ok(password)
        }
        None if password_stdin => read_stdin(),
        None => Err(Failure::invalid(format!(
            "user {user} needs a password, and there is no terminal to ask on; pipe it in with \
             --password-stdin"
        ))),
    }
}

/// Reads standard input, without the line end and byte order mark that editors add.
fn read_stdin() -> Result<String, Failure> {
    let bytes = bounded::read_all(stdin(), Limit::Value)
        .map_err(|why| Failure::invalid(format!("cannot read the password: {why}")))?;
    let text = String::from_utf8(bytes)
        .map_err(|why| Failure::invalid(format!("cannot read the password as UTF-8: {why}")))?;
    Ok(text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']).to_owned())
}
