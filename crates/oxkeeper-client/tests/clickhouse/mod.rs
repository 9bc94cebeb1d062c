//! ClickHouse's dialect, from the client to real servers.

mod ensembles;
mod limits;
mod reads;
mod wire;
mod writes;

use std::fmt::Debug;
use std::net::SocketAddr;
use std::process::{Command, Output};
use std::time::Duration;

use oxkeeper_client::{
    Acl, AclList, Client, Error, ErrorCode, Event, EventKind, Id, NewNode, Op, Options, Watcher,
};
use testkit::java::{ServerKind, ServerOptions, ox_binary};
use testkit::poll::eventually;
use testkit::process::ServerProcess;

/// As a property it wins over the switch of the test runner.
const SETTING: &str = "zookeeper.oxkeeper.clickhouse";

fn options() -> ServerOptions {
    ServerOptions::new().config("maxSessionTimeout", 120_000).property(SETTING, true)
}

async fn start(options: ServerOptions) -> (ServerProcess, Client) {
    let server = options.start(ServerKind::Ox).unwrap();
    let client = connect(server.client_addr()).await;
    (server, client)
}

async fn connect(server: SocketAddr) -> Client {
    let options = Options::new().session_timeout(Duration::from_secs(120));
    options.connect(&server.to_string()).await.unwrap()
}

/// Each node's data is its path.
async fn create_all(client: &Client, paths: &[impl AsRef<str>]) {
    for paths in paths.chunks(500) {
        let create = |path| Op::Create { path, node: path.into() };
        client.multi(&Vec::from_iter(paths.iter().map(AsRef::as_ref).map(create))).await.unwrap();
    }
}

/// `top` and `children` nodes below it, whose names have `name_len` bytes.
fn family(top: &str, children: usize, name_len: usize) -> Vec<String> {
    let children = (0..children).map(|number| format!("{top}/{number:0name_len$}"));
    [top.to_owned()].into_iter().chain(children).collect()
}

/// A node on which everybody has `perms`.
fn node_with(perms: i32) -> NewNode<'static> {
    NewNode::from("").acl(for_everybody(perms))
}

fn for_everybody(perms: i32) -> AclList {
    vec![Acl { perms, id: Id::new("world", "anyone") }].into()
}

async fn next_node_event(watcher: &mut Watcher) -> (EventKind, String) {
    loop {
        if let Event::Node { kind, path, .. } = watcher.next().await.unwrap() {
            return (kind, path);
        }
    }
}

#[track_caller]
fn code<T: Debug>(result: Result<T, Error>) -> ErrorCode {
    result.unwrap_err().code()
}

/// Runs a command of the program, which is split at spaces, with `SERVER` for the server.
fn run(server: SocketAddr, line: &str) -> Output {
    let line = line.replace("SERVER", &server.to_string());
    let mut command = Command::new(ox_binary().unwrap());
    command.args(line.split(' ')).env("OXKEEPER_SERVERS", server.to_string());
    command.env_remove("OXKEEPER_AUTH").output().unwrap()
}

#[track_caller]
fn stdout(server: SocketAddr, line: &str) -> String {
    let output = run(server, line);
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Waits until a counter has reached `value`; it is published after the reply.
#[track_caller]
fn await_metric(server: SocketAddr, name: &str, value: u64) {
    let metric = || testkit::probe::metric(server, &format!("zk_{name}")).unwrap();
    eventually(|| metric() >= value);
    assert_eq!(metric(), value, "{name}");
}
