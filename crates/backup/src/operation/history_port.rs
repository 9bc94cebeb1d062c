//! Chooses the admin port whose history `undelete` reads. The history of another ensemble must not
//! be written to the client port.

use std::thread::sleep;
use std::time::{Duration, Instant};

use command_line::{CLEANUP_TIMEOUT, ClientPort, Output, Target, parse_servers};
use proto::SessionId;

use super::with_session;
use crate::admin::{Admin, Status};
use crate::error::{Error, Result, refuse};
use crate::runtime::block_on;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The first admin port that can serve its history.
pub(super) fn choose(target: &Target, output: Output) -> Result<(Admin, Status)> {
    let mut last = Error::Refused("--admin needs a URL".to_owned());
    for admin in candidates(target, output)? {
        match admin.status(&[]) {
            Ok(status) => return Ok((admin, status)),
            Err(Error::Admin(error)) if !error.is_transient() => return Err(error.into()),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Beside `--servers`, each URL of `OXKEEPER_ADMIN` counts only if it belongs to one of them.
fn candidates(target: &Target, output: Output) -> Result<Vec<Admin>> {
    let all = |it: &Target| Ok(Admin::all(&block_on(it.admin())?));
    let Some(with_variable) = target.with_admin_variable() else { return all(target) };
    let port = block_on(with_variable.client_port(output))?;
    let own = block_on(with_variable.admin_urls_of(&port)).unwrap_or_default();
    if !own.is_empty() {
        return Ok(all(&with_variable)?.into_iter().filter(|it| own.contains(&it.url)).collect());
    }
    all(target).or_else(|_| Ok(vec![find_among_servers(&all(&with_variable)?, &port, output)?]))
}

fn find_among_servers(admins: &[Admin], port: &ClientPort, output: Output) -> Result<Admin> {
    let servers = parse_servers(&port.servers)?;
    let (mut problem, mut unreachable) = (None, Vec::new());
    for server in &servers {
        match find_by_session(admins, &port.at(&server.to_string()), output) {
            Ok(Some(admin)) => return Ok(admin),
            Ok(None) => {}
            Err(error @ (Error::Admin(_) | Error::Unsupported(_))) => problem = Some(error),
            Err(error) => unreachable.push(error),
        }
    }
    let is_down = unreachable.len() == servers.len();
    if let Some(problem) = problem.or(unreachable.pop().filter(|_| is_down)) {
        return Err(problem);
    }
    refuse!(
        "nothing was changed: OXKEEPER_ADMIN names the admin port of no running server in {}; name \
         theirs with --admin",
        port.servers
    )
}

/// The admin port that sees a session on `port` begin and end. For servers that tell no process id,
/// such as those of an earlier release.
pub(super) fn find_by_session(
    admins: &[Admin],
    port: &ClientPort,
    output: Output,
) -> Result<Option<Admin>> {
    let (session, answers) = with_session(port, output, |connection| {
        let session = block_on(connection.connect())?.session().id;
        Ok((session, Vec::from_iter(admins.iter().map(|admin| has_session(admin, session)))))
    })?;
    let mut problem = None;
    for (admin, had_session) in admins.iter().zip(answers) {
        match had_session.and_then(|had_session| Ok(had_session && sees_end(admin, session)?)) {
            Ok(true) => return Ok(Some(admin.clone())),
            Ok(false) => {}
            Err(error) => problem = Some(error),
        }
    }
    problem.map_or(Ok(None), Err)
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
