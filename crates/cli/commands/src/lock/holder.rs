//! The data of a lock's node: `HOST user=USER pid=PID command=COMMAND`.

use std::ffi::OsString;
use std::fmt;
use std::path::Path;

use crate::process::user_name;

/// Keeps the node small.
const COMMAND_MAX_BYTES: usize = 200;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Holder {
    pub host: String,
    pub user: String,
    /// Of `oxkeeper lock`, which passes signals on to its command.
    pub pid: u32,
    pub command: String,
}

impl Holder {
    pub fn this_process(command: &[OsString]) -> Self {
        let host = gethostname::gethostname().to_string_lossy().into_owned();
        Holder { host, user: user_name(), pid: std::process::id(), command: describe(command) }
    }

    /// `None` for the data of another program.
    pub fn parse(text: &str) -> Option<Self> {
        let (host, rest) = text.split_once(" user=")?;
        let (user, rest) = rest.split_once(" pid=")?;
        let (pid, command) = rest.split_once(" command=")?;
        let pid = pid.parse().ok()?;
        Some(Holder { host: host.into(), user: user.into(), pid, command: command.into() })
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Holder { host, user, pid, command } = self;
        write!(f, "{host} user={user} pid={pid} command={command}")
    }
}

/// Not an assignment or a whole command line, which people pass by mistake.
fn is_program(word: &OsString) -> bool {
    !word.to_string_lossy().contains(|c: char| c == '=' || c.is_whitespace())
}

/// The program, and those arguments that name a file. Every client may read the node, and any other
/// argument may be a password.
fn describe(command: &[OsString]) -> String {
    let word = |(at, word): (usize, &OsString)| {
        if Path::new(word).exists() || at == 0 && is_program(word) {
            word.to_string_lossy().into_owned()
        } else {
            "...".to_owned()
        }
    };
    let mut words: Vec<_> = command.iter().enumerate().map(word).collect();
    words.dedup();
    let text = words.join(" ");
    text[..text.floor_char_boundary(COMMAND_MAX_BYTES)].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_program_and_its_files_are_published() {
        let command = ["python3", "Cargo.toml", "--password", "secret"].map(OsString::from);
        let holder = Holder::this_process(&command);
        assert_eq!(holder.command, "python3 Cargo.toml ...");
        assert_eq!(Holder::parse(&holder.to_string()), Some(holder));
        assert_eq!(describe(&["PGPASSWORD=secret".into(), "pg_dump".into()]), "...");
        assert_eq!(Holder::parse("10.0.0.1"), None);
    }
}
