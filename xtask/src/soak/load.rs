//! Clients whose sessions, paths, ACLs and watches are always new, in a tree of constant size.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use proto::{Acl, ErrorCode, Id, perms};
use testkit::client::{Client, Error, Hello, request};

const VALUES: &str = "/values";
const VALUE_COUNT: u64 = 10_000;
const MEMBERS: &str = "/members";
const EPHEMERAL_SEQUENTIAL: i32 = 3;
const CYCLES_PER_SESSION: u64 = 100;
const REQUESTS_PER_CYCLE: u64 = 6;
/// Bounds the load, and keeps it about constant.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) fn prepare(client: &mut Client) -> Result<()> {
    client.create(MEMBERS, b"", 0)?;
    crate::backup::populate(client, VALUES, VALUE_COUNT as usize)
}

pub(super) fn has_no_ephemerals(client: &mut Client) -> Result<bool> {
    Ok(client.get_children(MEMBERS, false)?.is_empty())
}

/// Returns how many requests were answered.
pub(super) fn run(number: usize, servers: &[SocketAddr], stop: &AtomicBool) -> Result<u64> {
    let mut cycles = 0;
    for session in (number..).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let outcome = work(servers[session % servers.len()], session % 2 == 0, &mut cycles);
        // A fault may end a connection or a session, but no request is wrong.
        let code = outcome.err().and_then(|error| error.code());
        let is_fault = |code| matches!(code, ErrorCode::ConnectionLoss | ErrorCode::SessionExpired);
        ensure!(code.is_none_or(is_fault), "client {number} was refused with {code:?}");
        thread::sleep(PAUSE);
    }
    ensure!(cycles > 0, "client {number} was never answered");
    Ok(cycles * REQUESTS_PER_CYCLE)
}

fn work(server: SocketAddr, expires: bool, cycles: &mut u64) -> Result<(), Error> {
    let mut client = Client::connect(server, &Hello::with_timeout_ms(6000))?;
    let mut acl = request::open_acl();
    acl.push(Acl {
        perms: perms::READ,
        id: Id::new("digest", &format!("{}:x", client.session_id())),
    });
    let prefix = format!("{MEMBERS}/member-");
    client.create_with_acl(&prefix, b"", &acl, EPHEMERAL_SEQUENTIAL)?;
    for _ in 0..CYCLES_PER_SESSION {
        let value = format!("{VALUES}/node-{}", *cycles % VALUE_COUNT);
        client.get_data(&value, true)?;
        client.set_data(&value, &[*cycles as u8; 100], -1)?;
        let member = client.create(&prefix, b"", EPHEMERAL_SEQUENTIAL)?;
        client.get_children(MEMBERS, true)?;
        client.delete(&member, -1)?;
        // This watch never fires.
        client.exists(&member, true)?;
        client.events();
        *cycles += 1;
        thread::sleep(PAUSE);
    }
    if expires {
        client.disconnect();
        return Ok(());
    }
    client.close_session()
}
