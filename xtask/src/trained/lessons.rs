//! What a program is put through to learn where its time goes.
//!
//! Code that never runs here is compiled to be small rather than fast. A process writes its counts
//! when it ends, so every server is asked to stop, never killed.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use proto::CreateMode;
use testkit::client::{Client, Hello};
use testkit::java::ServerKind;

use crate::bench::ensemble::{self, other_than};
use crate::bench::load::{Target, generator};
use crate::bench::options;

const WORKLOADS: [&str; 5] = ["get", "list", "set", "create", "mixed:80"];
/// Connections, requests in flight on each, and bytes of data.
const LOADS: [[&str; 3]; 3] = [["1", "1", "100"], ["100", "1", "1024"], ["32", "16", "300"]];
const SECONDS: &str = "0.7";

/// Enough for a snapshot and a log behind it.
const TREE_NODES: &str = "250000";
const WATCHERS: usize = 50;
const CHANGES: usize = 200;
const EPHEMERAL_SEQUENTIAL: i32 = CreateMode::EphemeralSequential as i32;

const PATIENCE: Duration = Duration::from_secs(60);

/// All lessons, with the program that `OXKEEPER_BIN` names.
pub fn run() -> Result<ExitCode> {
    alone()?;
    in_an_ensemble()?;
    Ok(ExitCode::SUCCESS)
}

/// Serves, and starts on a large tree.
fn alone() -> Result<()> {
    let mut server = options().start(ServerKind::Ox)?;
    serve(&Target::of_server(&server), server.client_addr())?;
    server.terminate(PATIENCE)?.context("the server did not stop")?;
    server.start_again()?;
    server.terminate(PATIENCE)?.context("the server did not stop")?;
    Ok(())
}

/// Serves, and brings a follower up to date from the log and from a snapshot.
fn in_an_ensemble() -> Result<()> {
    let mut servers = ensemble::start(ServerKind::Ox, 3)?;
    let follower = other_than(&servers, servers.wait_for_leader()?)?;
    serve(&Target::of_ensemble(&mut servers), servers.addr(follower))?;
    for is_wiped in [false, true] {
        servers.stop(follower)?;
        if is_wiped {
            servers.wipe(follower)?;
        }
        let writes = ["--workload", "set", "--warmup", "0", "--count", "20000"];
        generator(&Target::of_ensemble(&mut servers), &writes)?;
        servers.start(follower)?;
        servers.wait_until_all_serve()?;
    }
    Ok(servers.ids().into_iter().try_for_each(|id| servers.stop(id))?)
}

/// Leaves a large tree behind.
fn serve(target: &Target, server: SocketAddr) -> Result<()> {
    for workload in WORKLOADS {
        for [connections, depth, size] in LOADS {
            let load = ["--connections", connections, "--depth", depth, "--size", size];
            let time = ["--warmup", "0", "--duration", SECONDS];
            generator(target, &[&["--workload", workload], &load[..], &time[..]].concat())?;
        }
    }
    watch_members(server)?;
    generator(target, &["--workload", "load", "--keys", TREE_NODES, "--size", "100", "--keep"])?;
    Ok(())
}

/// Sessions come and go with an ephemeral node, and others watch: what locks and elections do.
fn watch_members(server: SocketAddr) -> Result<()> {
    let connect = || Client::connect(server, &Hello::with_timeout_ms(30_000));
    let mut watchers = (0..WATCHERS).map(|_| connect()).collect::<Result<Vec<_>, _>>()?;
    connect()?.create("/members", b"", 0)?;
    for _ in 0..CHANGES {
        let mut member = connect()?;
        let path = member.create("/members/member-", b"address", EPHEMERAL_SEQUENTIAL)?;
        for watcher in &mut watchers {
            watcher.get_children("/members", true)?;
            watcher.exists(&path, true)?;
            watcher.get_data(&path, true)?;
            watcher.ping()?;
            watcher.events();
        }
        member.set_data(&path, b"another address", 0)?;
        member.close_session()?;
    }
    Ok(())
}
