//! The recipes against a real server. `interop/recipes` tests them against Curator and kazoo.

mod data;
mod locks;
mod membership;
mod memory_limit;
mod parents;
mod proxy;

use std::time::Duration;

use oxkeeper_client::{Client, ErrorCode, Options};
use testkit::java::{ServerKind, ServerOptions};
use testkit::process::ServerProcess;
use tokio::time::timeout;

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(60);

fn server() -> ServerProcess {
    let options = ServerOptions::new().config("tickTime", 500).config("maxSessionTimeout", 60_000);
    options.start(ServerKind::Ox).unwrap()
}

async fn connect(server: &ServerProcess) -> Client {
    Client::connect(&server.connect_string()).await.unwrap()
}

async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(TIMEOUT, future).await.expect("timed out")
}

async fn children(client: &Client, path: &str) -> Vec<String> {
    match client.children(path).await {
        Err(error) if error.code() == ErrorCode::NoNode => Vec::new(),
        names => names.unwrap(),
    }
}

async fn await_children(client: &Client, path: &str, count: usize) {
    let has_count = async || children(client, path).await.len() == count;
    testkit::poll::wait_until_async("the children are there", has_count).await;
}

/// Ends a client's session from outside, as an expiry does.
async fn expire(server: &ServerProcess, client: &Client) {
    let mut watcher = client.watcher();
    // The two clients take the connection from each other, so an attempt can fail.
    while client.state().is_alive() {
        let thief = Options::new().resume(client.session());
        if let Ok(thief) = thief.connect(&server.connect_string()).await {
            let _ = thief.close().await;
        }
        let _ =
            timeout(Duration::from_millis(500), async { while watcher.next().await.is_some() {} })
                .await;
    }
}
