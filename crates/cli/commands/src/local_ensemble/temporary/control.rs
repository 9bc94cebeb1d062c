//! The lines that a test writes to temporary servers. Each gets one JSON line as its answer.

use std::{io, thread};

use command_line::{Failure, write_stdout};
use serde_json::json;
use tokio::sync::mpsc::{Receiver, channel};

use super::servers::Servers;

const USAGE: &str = "expected kill N, stop N, start N, disconnect, status or quit";

/// Announces the servers, and then obeys standard input until it ends.
pub(super) async fn serve(servers: &mut Servers) -> Result<(), Failure> {
    write_stdout(format!("{}\n", servers.describe()))?;
    let mut lines = input_lines()?;
    while let Some(line) = lines.recv().await {
        let words = Vec::from_iter(line.split_whitespace());
        let done = match words[..] {
            [] => continue,
            ["quit"] => break,
            _ => execute(&words, servers).await,
        };
        let answer = match done {
            Ok(()) => servers.describe(),
            Err(failure) => json!({ "error": failure.message }),
        };
        write_stdout(format!("{answer}\n"))?;
    }
    Ok(())
}

async fn execute(words: &[&str], servers: &mut Servers) -> Result<(), Failure> {
    match *words {
        ["status"] => return Ok(()),
        ["disconnect"] => return servers.disconnect_clients().await,
        ["kill", id] => drop(servers.member(id)?.kill()),
        ["stop", id] => drop(servers.member(id)?.stop()),
        ["start", id] => return servers.start_again(id).await,
        _ => return Err(Failure::invalid(USAGE)),
    }
    servers.settle().await
}

/// A thread of its own reads them, because the runtime would wait for a blocked read when it ends.
fn input_lines() -> Result<Receiver<String>, Failure> {
    let (sender, lines) = channel(1);
    let read = move || {
        while let Ok(Some(line)) = bounded::read_line(io::stdin().lock(), bounded::Limit::Value)
            && sender.blocking_send(line).is_ok()
        {}
    };
    let spawned = thread::Builder::new().name("input".to_owned()).spawn(read);
    spawned.map_err(|error| Failure::new(format!("cannot start a thread: {error}")))?;
    Ok(lines)
}
