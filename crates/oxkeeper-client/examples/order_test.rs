//! A test with a server of its own.
#![cfg(test)]

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// The server ends when the child is dropped, which closes its input.
fn start_server() -> Result<(Child, String), Box<dyn std::error::Error>> {
    let mut command = Command::new("oxkeeper");
    command.args(["server", "--temp"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut server = command.spawn()?;
    let mut ready = String::new();
    BufReader::new(server.stdout.as_mut().ok_or("no output")?).read_line(&mut ready)?;
    let ready: serde_json::Value = serde_json::from_str(&ready)?;
    Ok((server, ready["servers"].as_str().ok_or("no address")?.to_owned()))
}

#[tokio::test]
async fn an_order_is_stored() -> Result<(), Box<dyn std::error::Error>> {
    let (_server, address) = start_server()?;
    let client = oxkeeper_client::Client::connect(&address).await?;
    client.create("/order", "paid").await?;
    assert_eq!(client.get("/order").await?.0.bytes(), Some(&b"paid"[..]));
    Ok(())
}
