//! Adds and removes local servers, through `oxkeeper member`.

use std::io;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::layout::Layout;
use super::member::{Member, connect_string, tls_dir};
use super::{Ensemble, POLL_INTERVAL};

const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);

/// Adds and removes servers until there are as many as the options say, if those have changed.
pub(super) fn adjust(
    options: &Ensemble,
    layout: &Layout<'_>,
    members: &mut Vec<Member>,
) -> io::Result<()> {
    if !layout.has_changed("counts") {
        return Ok(());
    }
    for (of_observers, wanted) in [(false, options.servers), (true, options.observers)] {
        let ids = layout.ids(of_observers)?;
        for _ in ids.len()..wanted.into() {
            add(layout, members, of_observers)?;
        }
        for id in ids.iter().skip(wanted.into()).rev() {
            if let Some(at) = members.iter().position(|member| member.id() == *id) {
                remove(members, at)?;
            }
        }
    }
    layout.record(&["counts"])
}

pub(super) fn add(
    layout: &Layout<'_>,
    members: &mut Vec<Member>,
    as_observer: bool,
) -> io::Result<()> {
    wait_for_leader(members)?;
    let (prepared, line) = layout.prepare_next(as_observer)?;
    let new = Member::start(layout, prepared)?;
    let added = run(members, &["member", "add", "--timeout=60s", &line]);
    let advice = |error| io::Error::other(format!("{error}; `remove {}` undoes it", new.id()));
    let added = added.map_err(advice);
    members.push(new);
    added
}

/// The files of the server stay.
pub(super) fn remove(members: &mut Vec<Member>, at: usize) -> io::Result<()> {
    wait_for_leader(members)?;
    let id = members[at].id().to_string();
    run(members, &["member", "remove", "--timeout=30s", &id])?;
    members.remove(at).stop();
    Ok(())
}

fn wait_for_leader(members: &mut [Member]) -> io::Result<()> {
    let began = Instant::now();
    while !members.iter_mut().any(|member| member.status().role == "leader") {
        if began.elapsed() > ELECTION_TIMEOUT {
            return Err(io::Error::other("there is no leader; start the servers that are down"));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// The command's progress and errors are shown.
fn run(members: &[Member], args: &[&str]) -> io::Result<()> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(args).args(["--servers", &connect_string(members)]);
    if let Some(dir) = tls_dir(members) {
        command.arg("--tls-dir").arg(dir);
    }
    if command.stdin(Stdio::null()).stdout(Stdio::null()).status()?.success() {
        Ok(())
    } else {
        Err(io::Error::other(format!("`oxkeeper {}` has failed", args.join(" "))))
    }
}
