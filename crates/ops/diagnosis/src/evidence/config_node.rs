//! Reads the server list from `/zookeeper/config`, which needs no four-letter word or admin port.

use std::error::Error;
use std::io::{Read, Write};
use std::time::Duration;

use config::Membership;
use proto::jute::{Limits, Put, Reader};
use proto::{ConnectRequest, ReplyHeader, Request, RequestHeader, SessionId, Zxid, path};
use tls::rustls::StreamOwned;

use super::admin;
use super::client_tls::ClientTls;

/// The server raises it to its minimum.
const SESSION_TIMEOUT_MS: i32 = 4000;

/// Opens a session, reads the node and closes the session.
pub(super) fn read(
    host: &str,
    port: u16,
    tls: Option<&ClientTls>,
    timeout: Duration,
) -> Result<Membership, Box<dyn Error>> {
    let mut socket = admin::connect(host, port, timeout)?;
    match tls {
        Some(tls) => read_from(&mut StreamOwned::new(tls.session(host, timeout)?, socket)),
        None => read_from(&mut socket),
    }
}

fn read_from(stream: &mut (impl Read + Write)) -> Result<Membership, Box<dyn Error>> {
    let connect = ConnectRequest {
        protocol_version: 0,
        last_zxid_seen: Zxid(0),
        timeout_ms: SESSION_TIMEOUT_MS,
        session_id: SessionId(0),
        password: Some([0; 16].into()),
        read_only: Some(true),
    };
    exchange(stream, |out| connect.encode(out))?;
    let mut call = |xid, request: Request<'_>| {
        exchange(stream, |out| {
            RequestHeader { xid, op: request.op() as i32 }.encode(out);
            request.encode(out);
        })
    };
    let reply = call(1, Request::GetData { path: Some(path::CONFIG.into()), watch: false })?;
    // A session that cannot be closed expires.
    let _ = call(2, Request::CloseSession);
    let mut reply = Reader::new(&reply);
    match ReplyHeader::decode(&mut reply)?.err {
        0 => Ok(config::read_members(reply.buffer()?.unwrap_or_default())?),
        code => Err(format!("the server refuses it with error {code}").into()),
    }
}

fn exchange(
    stream: &mut (impl Read + Write),
    encode: impl FnOnce(&mut Vec<u8>),
) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut packet = Vec::new();
    let mut frame = Vec::new();
    let mut length = [0; 4];
    encode(&mut packet);
    frame.put_buffer(Some(&packet));
    stream.write_all(&frame)?;
    stream.read_exact(&mut length).map_err(|error| format!("no reply: {error}"))?;
    let length = u32::from_be_bytes(length) as usize;
    if length > Limits::DEFAULT_MAX_BUFFER_BYTES {
        return Err("the reply is not in ZooKeeper's protocol".into());
    }
    let mut reply = vec![0; length];
    stream.read_exact(&mut reply)?;
    Ok(reply)
}
