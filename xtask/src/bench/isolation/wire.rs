//! Cheap ways to load a server, whose cores the load generator shares.

use std::io::Read as _;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result};
use proto::OpCode;
use testkit::client::{self, Client, Hello};

/// After this silence a server counts as hung.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// No client here sends heartbeats, so its session must outlast a row.
pub const SESSION_TIMEOUT_MS: i32 = 600_000;
/// The size of a buffer for discarded replies.
pub const DISCARD_BYTES: usize = 256 << 10;
/// Requests sent in one write.
const BATCH: usize = 200;

pub fn connect(server: SocketAddr) -> Result<Client> {
    let hello = Hello::with_timeout_ms(SESSION_TIMEOUT_MS);
    Client::connect_within(server, &hello, TIMEOUT).context("cannot open a session")
}

/// Sends requests in batches, and stops after the first batch with an error.
pub fn pipeline(
    client: &mut Client,
    op: OpCode,
    bodies: impl IntoIterator<Item = Vec<u8>>,
) -> Result<(), client::Error> {
    let mut bodies = bodies.into_iter().fuse();
    loop {
        let batch: Vec<Vec<u8>> = bodies.by_ref().take(BATCH).collect();
        if batch.is_empty() {
            return Ok(());
        }
        client.send_all(batch.iter().map(|body| (op, &body[..])))?;
        let mut refusal = None;
        for _ in &batch {
            match client.receive_reply() {
                Ok(reply) if reply.header.err != 0 => refusal = refusal.or(Some(reply.header.err)),
                Ok(_) => {}
                // The refusal says more than the close that follows it.
                Err(error) => return Err(refusal.map_or(error, client::Error::Refused)),
            }
        }
        if let Some(code) = refusal {
            return Err(client::Error::Refused(code));
        }
    }
}

/// Reads a reply and discards its body unparsed.
pub fn skip_reply(stream: &mut TcpStream, buffer: &mut [u8]) -> Result<(), client::Error> {
    // The length, then xid, zxid and result.
    let mut head = [[0; 4]; 5];
    stream.read_exact(head.as_flattened_mut())?;
    let mut left = (u32::from_be_bytes(head[0]) as usize).saturating_sub(16);
    while left > 0 {
        let part = left.min(buffer.len());
        stream.read_exact(&mut buffer[..part])?;
        left -= part;
    }
    match i32::from_be_bytes(head[4]) {
        0 => Ok(()),
        code => Err(client::Error::Refused(code)),
    }
}
