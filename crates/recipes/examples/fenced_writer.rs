//! Contenders that update an external resource under a lock and present their fencing tokens.
//! `interop/recipes/run.py` provides the resource and describes its protocol.
//!
//! `fenced_writer SERVERS PATH curator|kazoo CONTENDERS SESSION_TIMEOUT_MS RESOURCE_PORT NAME`

use std::error::Error;
use std::time::Duration;

use oxkeeper_client::Options;
use oxkeeper_recipes::{ClientSource, Compat, Guard, Mutex};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [servers, path, compat, count, timeout_ms, port, name] = &args[..] else {
        return Err("expected seven arguments; see the top of this example".into());
    };
    let compat = if compat == "kazoo" { Compat::Kazoo } else { Compat::Curator };
    let options = Options::new().session_timeout(Duration::from_millis(timeout_ms.parse()?));
    let (mut sources, mut contenders) = (Vec::new(), JoinSet::new());
    for _ in 0..count.parse()? {
        let source = ClientSource::reconnecting(options.clone(), servers)?;
        contenders.spawn(contend(
            source.clone(),
            path.clone(),
            compat,
            port.parse()?,
            name.clone(),
        ));
        sources.push(source);
    }
    while let Some(finished) = contenders.join_next().await {
        finished??;
    }
    // The sessions stay open, so that a leaked node would stay too.
    tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await??;
    Ok(())
}

async fn contend(
    source: ClientSource,
    path: String,
    compat: Compat,
    port: u16,
    name: String,
) -> Result<()> {
    loop {
        let client = source.client();
        match Mutex::new(&client, &path).compat(compat).acquire().await {
            Ok(guard) if update(&guard, port, &name).await? == "stop" => return Ok(()),
            Ok(guard) => guard.release().await?,
            Err(error) => source.recover(&client, error).await?,
        }
    }
}

/// Returns the resource's last reply.
async fn update(guard: &Guard, port: u16, name: &str) -> Result<String> {
    let mut resource = BufReader::new(TcpStream::connect(("127.0.0.1", port)).await?);
    let mut reply = "more".to_owned();
    while reply == "more" && guard.is_held() {
        // The process may be paused right here. Only the token protects the resource then.
        for operation in ["read", "write"] {
            let request = format!("{operation} {name} {}\n", guard.token());
            resource.write_all(request.as_bytes()).await?;
            reply.clear();
            resource.read_line(&mut reply).await?;
            reply.pop();
        }
    }
    Ok(reply)
}
