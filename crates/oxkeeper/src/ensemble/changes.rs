//! Adds and removes local servers, through `oxkeeper member`.

use std::io;
use std::process::{Command, Stdio};

use super::layout::Layout;
use super::member::{Member, connect_string};

pub(super) fn add(layout: &Layout<'_>, members: &mut Vec<Member>) -> io::Result<()> {
    // A new server is of no use without a leader.
    run(members, &["status"])?;
    let (prepared, line) = layout.prepare_next()?;
    let new = Member::start(layout, prepared)?;
    let added = run(members, &["member", "add", "--timeout=60s", &line]);
    let advice = |error| io::Error::other(format!("{error}; `remove {}` undoes it", new.id()));
    let added = added.map_err(advice);
    members.push(new);
    added
}

/// The files of the server stay.
pub(super) fn remove(members: &mut Vec<Member>, at: usize) -> io::Result<()> {
    let id = members[at].id().to_string();
    run(members, &["member", "remove", "--timeout=30s", &id])?;
    members.remove(at).stop();
    Ok(())
}

/// The command's progress and errors are shown.
fn run(members: &[Member], args: &[&str]) -> io::Result<()> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(args).args(["--servers", &connect_string(members)]);
    match command.stdin(Stdio::null()).stdout(Stdio::null()).status()?.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("`oxkeeper {}` has failed", args.join(" ")))),
    }
}
