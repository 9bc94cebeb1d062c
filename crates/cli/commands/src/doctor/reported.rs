//! Asks a server, with the user's login, what it and the other members know.

use std::time::Duration;

use admin_types::examination::ROUTE;
use admin_types::members::List;
use command_line::{Failure, Target, block_on};
use diagnosis::evidence::{Reported, Server};
use ops::admin_port::is_client_port;
use ops::reports::incidents::now_ms;
use tokio::time::{Instant, timeout_at};

/// Empty if no server takes the login for an administrator's. The report then says what it lacks.
pub(super) fn ask(login: &Target, servers: &[Server], limit: Duration) -> Reported {
    let servers = Vec::from_iter(servers.iter().filter(is_meant));
    let Ok(target) = at_running(login, &servers) else { return Reported::default() };
    let asking = async {
        let end = Instant::now() + limit;
        let client = timeout_at(end, target.admin()).await.ok()?.ok()?;
        let before_ms = now_ms();
        let (list, examination) = tokio::join!(
            timeout_at(end, client.get_json::<List>("/members", &[])),
            timeout_at(end, client.get_json(ROUTE, &[]))
        );
        let examination = examination.ok().and_then(Result::ok);
        // The admin port also answers a stranger, who cannot ask the other members.
        let is_administrator = examination.is_some() || is_client_port(&client.urls()[0]);
        let list = list.ok().and_then(Result::ok).filter(|it| is_administrator && !it.standalone);
        Some(Reported {
            list: list.unwrap_or_default(),
            examination: examination.unwrap_or_default(),
            asked_ms: (before_ms, now_ms()),
        })
    };
    block_on(async { Ok(asking.await) }).ok().flatten().unwrap_or_default()
}

/// A configuration names the server on this machine, which needs no password.
fn is_meant(server: &&Server) -> bool {
    (server.is_named || server.is_local()) && !server.is_java()
}

/// A guessed port gets no credentials while a named one can tell the members.
fn asked_among<'a>(servers: &[&'a Server]) -> Vec<&'a Server> {
    let running = || servers.iter().filter(|server| server.is_zookeeper() && !server.is_relayed);
    let has_named = running().any(|server| server.is_named);
    running().filter(|server| server.is_named || !has_named).copied().collect()
}

/// The servers that no argument names, and that would get the login. A bundle has the events of all.
pub(super) fn found_recipients(servers: &[Server], has_bundle: bool) -> Vec<client::Server> {
    let mut asked = asked_among(&Vec::from_iter(servers.iter().filter(is_meant)));
    if has_bundle {
        asked.extend(asked_among(&Vec::from_iter(servers)));
    }
    let found = asked.into_iter().filter(|server| !server.is_named);
    found.map(|server| client::Server { host: server.host.clone(), port: server.port }).collect()
}

/// The login at those of `servers` that run.
pub(super) fn at_running(login: &Target, servers: &[&Server]) -> Result<Target, Failure> {
    let asked = asked_among(servers);
    if asked.is_empty() {
        return Err(Failure::new("no server is running"));
    }
    let mut target =
        login.at(&Vec::from_iter(asked.iter().map(|server| server.address())).join(","));
    if asked.iter().all(|server| server.tls.is_some()) {
        target = target.with_tls();
    }
    if target.reads_tls_pipe() {
        return Err(Failure::new(
            "they need a second reading of a named pipe; use regular TLS files",
        ));
    }
    Ok(target)
}
