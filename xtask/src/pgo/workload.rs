//! The training workload of profile-guided optimization.
//!
//! Code that never runs here is compiled to be small rather than fast. A process writes its counts
//! when it ends, so every server is asked to stop, never killed.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use proto::CreateMode;
use testkit::client::{Client, Hello};
use testkit::io_threads;
use testkit::java::{ServerKind, ServerOptions};

use crate::bench::ensemble::{self, other_than};
use crate::bench::load::{Target, generator};
use crate::bench::options;

const WORKLOADS: [&str; 5] = ["get", "list", "set", "create", "mixed:80"];
/// Connections, requests in flight on each, and bytes of data.
const LOADS: [[&str; 3]; 3] = [["1", "1", "100"], ["100", "1", "1024"], ["32", "16", "300"]];
/// These run with their own defaults.
const REAL_WORKLOADS: [&str; 6] = ["keeper", "registry", "kafka", "large-values", "tree", "multi"];
const WATCHERS: usize = 50;
const EPHEMERAL_SEQUENTIAL: i32 = CreateMode::EphemeralSequential as i32;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Options of `cargo xtask pgo-workload`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Every step, but briefly: shows that the workload runs, and is no use for a profile.
    #[arg(long)]
    smoke: bool,
}

/// How much work each step is.
struct Size {
    seconds: &'static str,
    keys: &'static str,
    tree_nodes: &'static str,
    missed_writes: &'static str,
    member_changes: usize,
    real_options: &'static [&'static str],
}

/// The tree is large enough for a snapshot and a log after it.
const FULL: Size = Size {
    seconds: "0.5",
    keys: "1000",
    tree_nodes: "250000",
    missed_writes: "20000",
    member_changes: 200,
    real_options: &["--keys", "20000", "--rate", "max,max"],
};
const SMOKE: Size = Size {
    seconds: "0.03",
    keys: "50",
    tree_nodes: "1000",
    missed_writes: "200",
    member_changes: 2,
    real_options: &["--keys", "50", "--connections", "3"],
};

/// Runs the workload on the program in `OXKEEPER_BIN`, with each count of I/O threads.
pub fn run(args: &Args) -> Result<ExitCode> {
    let size = if args.smoke { &SMOKE } else { &FULL };
    for count in io_threads::COUNTS {
        let options = options().io_threads(count);
        standalone(&options, size)?;
        in_an_ensemble(&options, size)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Serves, and starts on a large tree.
fn standalone(options: &ServerOptions, size: &Size) -> Result<()> {
    let mut server = options.start(ServerKind::Ox)?;
    serve(&Target::of_server(&server), server.client_addr(), size)?;
    server.terminate(TIMEOUT)?.context("the server did not stop")?;
    server.start_again()?;
    server.terminate(TIMEOUT)?.context("the server did not stop")?;
    Ok(())
}

/// Serves, and brings a follower up to date from the log and from a snapshot.
fn in_an_ensemble(options: &ServerOptions, size: &Size) -> Result<()> {
    let mut servers = ensemble::start(ServerKind::Ox, options, 3)?;
    let follower = other_than(&servers, servers.wait_for_leader()?)?;
    serve(&Target::of_ensemble(&mut servers), servers.addr(follower), size)?;
    for is_wiped in [false, true] {
        servers.stop(follower)?;
        if is_wiped {
            servers.wipe(follower)?;
        }
        let writes = ["--workload", "set", "--warmup", "0", "--count", size.missed_writes];
        generator(&Target::of_ensemble(&mut servers), &writes)?;
        servers.start(follower)?;
        servers.wait_until_all_serve()?;
    }
    Ok(servers.ids().into_iter().try_for_each(|id| servers.stop(id))?)
}

/// Leaves a large tree behind.
fn serve(target: &Target, server: SocketAddr, size: &Size) -> Result<()> {
    for workload in WORKLOADS {
        for [connections, depth, bytes] in LOADS {
            let load = ["--connections", connections, "--depth", depth, "--size", bytes];
            let time = ["--warmup", "0", "--duration", size.seconds, "--keys", size.keys];
            generator(target, &[&["--workload", workload], &load[..], &time[..]].concat())?;
        }
    }
    for workload in REAL_WORKLOADS {
        let time = ["--warmup", "0", "--duration", size.seconds];
        generator(target, &[&["--workload", workload], &time[..], size.real_options].concat())?;
    }
    watch_members(server, size.member_changes)?;
    generator(
        target,
        &["--workload", "load", "--keys", size.tree_nodes, "--size", "100", "--keep"],
    )?;
    Ok(())
}

/// Sessions come and go with an ephemeral node, and others watch: what locks and elections do.
fn watch_members(server: SocketAddr, changes: usize) -> Result<()> {
    let connect = || Client::connect(server, &Hello::with_timeout_ms(30_000));
    let mut watchers = (0..WATCHERS).map(|_| connect()).collect::<Result<Vec<_>, _>>()?;
    connect()?.create("/members", b"", 0)?;
    for _ in 0..changes {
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
