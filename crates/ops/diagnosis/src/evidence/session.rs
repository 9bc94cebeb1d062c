//! Reads that need a session, but no four-letter word or admin port.

use std::error::Error;
use std::io::{Read, Write};
use std::time::Duration;

use config::Membership;
use proto::jute::{Limits, Put, Reader};
use proto::{
    AclList, ConnectRequest, ConnectResponse, ReplyHeader, Request, RequestHeader, SessionId, Zxid,
    path,
};
use tls::rustls::StreamOwned;

use super::admin;
use super::client_tls::ClientTls;

/// The server raises it to its minimum.
const SESSION_TIMEOUT_MS: i32 = 4000;

/// The outcome of one request.
struct Reply {
    session: SessionId,
    /// The body, or the error code.
    body: Result<Vec<u8>, i32>,
}

/// The server list in `/zookeeper/config`.
pub(super) fn server_list(
    host: &str,
    port: u16,
    tls: Option<&ClientTls>,
    timeout: Duration,
) -> Result<Membership, Box<dyn Error>> {
    let request = Request::GetData { path: Some(path::CONFIG.into()), watch: false };
    let body = ask(host, port, tls, timeout, request)?.body;
    let body = body.map_err(|code| format!("the server refuses it with error {code}"))?;
    Ok(config::read_members(Reader::new(&body).buffer()?.unwrap_or_default())?)
}

/// The id of a new session, and the ACL of `/` if that can be read without a login.
pub(super) fn root_acl(
    host: &str,
    port: u16,
    tls: Option<&ClientTls>,
    timeout: Duration,
) -> Result<(SessionId, Option<AclList>), Box<dyn Error>> {
    let reply = ask(host, port, tls, timeout, Request::GetAcl { path: Some("/".into()) })?;
    let Ok(body) = reply.body else { return Ok((reply.session, None)) };
    Ok((reply.session, AclList::decode(&mut Reader::new(&body))?))
}

/// Opens a session, sends the request and closes the session.
fn ask(
    host: &str,
    port: u16,
    tls: Option<&ClientTls>,
    timeout: Duration,
    request: Request<'_>,
) -> Result<Reply, Box<dyn Error>> {
    let mut socket = admin::connect(host, port, timeout)?;
    match tls {
        Some(tls) => ask_on(&mut StreamOwned::new(tls.session(host, timeout)?, socket), request),
        None => ask_on(&mut socket, request),
    }
}

fn ask_on(stream: &mut (impl Read + Write), request: Request<'_>) -> Result<Reply, Box<dyn Error>> {
    let connect = ConnectRequest {
        protocol_version: 0,
        last_zxid_seen: Zxid(0),
        timeout_ms: SESSION_TIMEOUT_MS,
        session_id: SessionId(0),
        password: Some([0; 16].into()),
        read_only: Some(true),
    };
    let response = exchange(stream, |out| connect.encode(out))?;
    let session = ConnectResponse::decode(&mut Reader::new(&response))?.session_id;
    let mut call = |xid, request: Request<'_>| {
        exchange(stream, |out| {
            RequestHeader { xid, op: request.op() as i32 }.encode(out);
            request.encode(out);
        })
    };
    let reply = call(1, request)?;
    // A session that cannot be closed expires.
    let _ = call(2, Request::CloseSession);
    let mut reader = Reader::new(&reply);
    let body = match ReplyHeader::decode(&mut reader)?.err {
        0 => Ok(reply[reader.position()..].to_vec()),
        code => Err(code),
    };
    Ok(Reply { session, body })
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
