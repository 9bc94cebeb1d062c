//! The rows with users and roles.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bench::{Logins, Workload};
use proto::{OpCode, perms};
use rbac::{Document, Login, Mode, Password, SessionKey};
use testkit::client::{Client, request};

use super::probe::Probe;
use super::report::{Outcome, time};
use super::server::{self, SUPERUSER, Server};
use super::{Run, wire};
use crate::bench::ratio::Ratio;

const CONNECTIONS: usize = 10_000;
const USERS: usize = 10;
const GRANTS: usize = 1000;
const ROUNDS: usize = 12;
const ROUND: Duration = Duration::from_secs(1);

fn credentials(user: usize) -> String {
    format!("user-{user}:password")
}

fn granted_path(grant: usize) -> String {
    format!("/app-{grant}")
}

/// User N has role N, and the roles share the grants.
fn document(users: usize) -> Document {
    let session_key = Some(SessionKey([1; 32]));
    let mut document = Document { mode: Mode::Enabled, session_key, ..Document::default() };
    for grant in 0..GRANTS {
        let role = document.roles.entry(format!("role-{}", grant % USERS)).or_default();
        role.grants.insert(granted_path(grant), perms::ALL);
    }
    for number in 0..users {
        let login = Login::new(credentials(number).as_bytes()).expect("the name is short");
        let user = document.users.entry(login.user().to_owned()).or_default();
        user.roles.insert(format!("role-{number}"));
        user.passwords.push(Password::new(&login, [number as u8; 16], None));
    }
    document
}

/// Returns the super user's session.
fn install(server: &Server, document: &Document) -> Result<Client> {
    let mut root = wire::connect(server.addr)?;
    root.auth("digest", SUPERUSER.as_bytes())?;
    root.create_with_acl(rbac::NODE, &document.encode(), rbac::node_acl().entries(), 0)?;
    Ok(root)
}

pub fn logins(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start_with(run, server::options(run).config("maxClientCnxns", 0), None)?;
    install(&server, &document(USERS))?;
    let clients = (0..run.count(CONNECTIONS)).map(|_| wire::connect(server.addr));
    let mut clients = clients.collect::<Result<Vec<_>>>()?;
    let (waits, took) = Probe::start(run, server.addr)?.during(|| log_in(&mut clients));
    let took = waits.check(took)?;
    Ok(waits.outcome().and(format!("all are logged in after {}", time(took))))
}

fn log_in(clients: &mut [Client]) -> Result<Duration> {
    let start = Instant::now();
    for (number, client) in clients.iter_mut().enumerate() {
        let body = request::auth(Some("digest"), Some(credentials(number % USERS).as_bytes()));
        client.send(OpCode::Auth, &body)?;
    }
    for client in clients {
        ensure!(client.receive_reply()?.header.err == 0, "a login was refused");
    }
    Ok(start.elapsed())
}

pub fn grants(run: &mut Run<'_>) -> Result<Outcome> {
    let (server, mut document) = (Server::start(run)?, document(1));
    let mut root = install(&server, &document)?;
    let load = bench::Args {
        logins: Logins { schemes: vec![("digest".to_owned(), credentials(0))], identity: None },
        root: granted_path(GRANTS / 2),
        warmup: run.duration(ROUND / 4),
        duration: run.duration(ROUND),
        ..bench::Args::new(vec![server.addr.to_string()], Workload::Get)
    };
    let mut reads_per_second = |mode| -> Result<f64> {
        document.mode = mode;
        root.set_data(rbac::NODE, &document.encode(), -1)?;
        let report = bench::run(&load)?;
        ensure!(report.errors.is_empty() && report.lost_connections.is_empty(), "{report}");
        Ok(report.ops_per_second)
    };
    let round = |_| Ok((reads_per_second(Mode::Disabled)?, reads_per_second(Mode::Enabled)?));
    let ratio = Ratio::of((0..run.count(ROUNDS)).map(round).collect::<Result<Vec<_>>>()?);
    let summary = format!("{ratio} times the reads without access control");
    Ok(Outcome::new(summary))
}
