//! Chooses the admin port whose history `undelete` reads. The history of another ensemble must not
//! be written to the client port.

use std::thread::sleep;
use std::time::{Duration, Instant};

use backup::{Admin, Error, Result, Status};
use client::SessionId;
use command_line::{CLEANUP_TIMEOUT, ClientPort, Output, Target, parse_servers};
use ops::runtime::wait_for;

use super::write_back::with_session;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Another server's client may end by chance with the same session id, but hardly so often in a row.
const PROBE_SESSIONS: usize = 3;

/// The first server that has a history. Beside `--servers` that cannot be compared with it,
/// `OXKEEPER_ADMIN` counts if it sees their sessions.
pub(super) fn choose(target: &Target, output: Output) -> Result<(Admin, Status)> {
    let all = |target: &Target| Ok(Admin::all(&wait_for(target.admin())?));
    match (all(target).and_then(first_available), target.with_admin_variable()) {
        (Err(error), Some(with_variable)) if !is_final(&error) => {
            let port = wait_for(with_variable.client_port(output))?;
            first_available(vec![find_among_servers(all(&with_variable)?, &port, output)?])
        }
        (found, _) => found,
    }
}

fn first_available(admins: Vec<Admin>) -> Result<(Admin, Status)> {
    let mut last = Error::Refused("--admin needs a URL".to_owned());
    for admin in admins {
        match admin.status(&[]) {
            Ok(status) => return Ok((admin, status)),
            Err(error) if is_final(&error) => return Err(error),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Whether the other members would give the same answer.
fn is_final(error: &Error) -> bool {
    matches!(error, Error::Admin(error) if !error.is_transient())
}

/// For servers that tell no process id, such as those of an earlier release.
fn find_among_servers(mut admins: Vec<Admin>, port: &ClientPort, output: Output) -> Result<Admin> {
    let mut problem = None;
    admins.retain(|admin| admin.status(&[]).map_err(|error| problem = Some(error)).is_ok());
    let servers = parse_servers(&port.servers)?;
    let mut has_answer = false;
    let mut unreachable = None;
    for server in &servers {
        for admin in &admins {
            match sees_sessions(admin, &port.at(&server.to_string()), output) {
                Ok(true) => return Ok(admin.clone()),
                Ok(false) => has_answer = true,
                Err(error @ Error::Admin(_)) => problem = Some(error),
                Err(error) => {
                    unreachable = Some(error);
                    break;
                }
            }
        }
    }
    if let Some(problem) = problem.or(unreachable.filter(|_| !has_answer)) {
        return Err(problem);
    }
    Err(Error::Refused(format!(
        "nothing was changed: OXKEEPER_ADMIN names the admin port of no running server in {}; name \
         theirs with --admin",
        port.servers
    )))
}

/// Whether the admin port sees sessions on `port` begin and end.
pub(super) fn sees_sessions(admin: &Admin, port: &ClientPort, output: Output) -> Result<bool> {
    for _ in 0..PROBE_SESSIONS {
        let (session, is_seen) = with_session(port, output, |connection| {
            let session = wait_for(connection.connect())?.session().id;
            Ok((session, has_session(admin, session)?))
        })?;
        if !is_seen || !sees_end(admin, session)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Servers that started in the same millisecond issue the same session ids.
fn sees_end(admin: &Admin, session: SessionId) -> Result<bool> {
    let deadline = Instant::now() + CLEANUP_TIMEOUT;
    while has_session(admin, session)? {
        if Instant::now() > deadline {
            return Ok(false);
        }
        sleep(POLL_INTERVAL);
    }
    Ok(true)
}

fn has_session(admin: &Admin, session: SessionId) -> Result<bool> {
    Ok(admin.status(&[("session", session.0.to_string())])?.has_session)
}
