//! Blocking parts of the protocol: the handshake and pipelined housekeeping.

use std::fmt::Display;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use credentials::Identity;
use proto::jute::{Put, Reader};
use proto::{
    ConnectRequest, ConnectResponse, ErrorCode, OpCode, ReplyHeader, RequestHeader, SessionId, Zxid,
};
use sasl::Service;

use crate::Error;
use crate::args::Logins;
use crate::stream::{Endpoint, Stream};

/// How long the server may take for an answer outside of the measurement.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Housekeeping requests in flight.
const WINDOW: usize = 1000;

/// Replies to housekeeping are small.
const REPLY_MAX_BYTES: usize = 4 << 20;

/// Connects and asks for a session.
pub fn begin_open(endpoint: &Endpoint, timeout_ms: i32) -> Result<Stream, Error> {
    let server = endpoint.address;
    let connection_error = |source| Error::Connection { server, source };
    let socket = TcpStream::connect_timeout(&server, TIMEOUT).map_err(connection_error)?;
    socket.set_nodelay(true).map_err(connection_error)?;
    socket.set_write_timeout(Some(TIMEOUT)).map_err(connection_error)?;
    socket.set_read_timeout(Some(TIMEOUT)).map_err(connection_error)?;
    let mut stream = Stream::new(socket, endpoint).map_err(connection_error)?;
    ask_for_session(&mut stream, timeout_ms).map_err(connection_error)?;
    Ok(stream)
}

/// Waits for the session, and logs in. Also returns the session's timeout.
pub fn finish_open(
    mut stream: Stream,
    endpoint: &Endpoint,
    logins: &Logins,
) -> Result<(Stream, Duration), Error> {
    let server = endpoint.address;
    let connection_error = |source| Error::Connection { server, source };
    let greeting = read_greeting(&mut stream).map_err(connection_error)?;
    if greeting.timeout_ms <= 0 {
        return Err(Error::SessionRefused { server });
    }
    if let Some(identity) = &logins.identity {
        log_in_with_sasl(&mut stream, identity, &endpoint.host).map_err(connection_error)?;
    }
    for (scheme, credentials) in &logins.schemes {
        if log_in(&mut stream, scheme, credentials).map_err(connection_error)? != 0 {
            return Err(connection_error(io::Error::other("it refuses the credentials of --auth")));
        }
    }
    Ok((stream, Duration::from_millis(greeting.timeout_ms as u64)))
}

/// Returns the code of the reply.
fn log_in(stream: &mut Stream, scheme: &str, credentials: &str) -> io::Result<i32> {
    const AUTH_XID: i32 = -4;
    let mut out = Vec::new();
    let at = begin_frame(&mut out, AUTH_XID, OpCode::Auth);
    out.put_i32(0);
    out.put_string(Some(scheme));
    out.put_buffer(Some(credentials.as_bytes()));
    set_length(&mut out, at);
    send(stream, &out)?;
    read_reply(stream)
}

fn log_in_with_sasl(stream: &mut Stream, identity: &Identity, host: &str) -> io::Result<()> {
    let failed = |why: &dyn Display| io::Error::other(format!("SASL authentication failed: {why}"));
    let mut client = identity.begin(Service::CLIENTS, host).map_err(|error| failed(&error))?;
    let mut next = Some(client.first());
    while let Some(token) = next {
        let mut out = Vec::new();
        let at = begin_frame(&mut out, 1, OpCode::Sasl);
        out.put_buffer(Some(&token));
        set_length(&mut out, at);
        send(stream, &out)?;
        let frame = read_frame(stream)?;
        let mut reader = Reader::new(&frame);
        if ReplyHeader::decode(&mut reader).map_err(|error| failed(&error))?.err != 0 {
            return Err(failed(&"the server rejected the login; see its log"));
        }
        let answer = reader.buffer().map_err(|error| failed(&error))?;
        if answer.is_none() && !client.is_done() {
            return Err(failed(&"SASL is not enabled on the server"));
        }
        next = client.answer(answer.unwrap_or_default()).map_err(|error| failed(&error))?;
    }
    Ok(())
}

fn ask_for_session(stream: &mut Stream, timeout_ms: i32) -> io::Result<()> {
    let mut frame = vec![0; 4];
    ConnectRequest {
        protocol_version: 0,
        last_zxid_seen: Zxid::ZERO,
        timeout_ms,
        session_id: SessionId(0),
        password: Some(Box::new([0; 16])),
        read_only: Some(false),
    }
    .encode(&mut frame);
    set_length(&mut frame, 0);
    send(stream, &frame)
}

fn read_greeting(stream: &mut Stream) -> io::Result<ConnectResponse> {
    let reply = read_frame(stream)?;
    ConnectResponse::decode(&mut Reader::new(&reply))
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Starts a frame in `out` and returns where; [`set_length`] ends it.
pub fn begin_frame(out: &mut Vec<u8>, xid: i32, op: OpCode) -> usize {
    let at = out.len();
    out.put_i32(0);
    RequestHeader { xid, op: op.code() }.encode(out);
    at
}

/// Sets the length of the frame that starts at `at`.
pub fn set_length(out: &mut [u8], at: usize) {
    let length = (out.len() - at - 4) as i32;
    out[at..at + 4].copy_from_slice(&length.to_be_bytes());
}

/// One housekeeping request.
pub struct Job {
    /// The node.
    pub path: String,
    pub body: Vec<u8>,
}

/// Sends all jobs with many in flight. `accepted` are codes that count as done.
/// Returns how many have succeeded.
pub fn pipeline(
    stream: &mut Stream,
    op: OpCode,
    what: &'static str,
    jobs: impl IntoIterator<Item = Job>,
    accepted: &[ErrorCode],
) -> Result<usize, Error> {
    let mut succeeded = 0;
    let server = stream.socket().peer_addr().map_err(Error::Wait)?;
    let connection_error = |source| Error::Connection { server, source };
    let mut jobs = jobs.into_iter().peekable();
    while jobs.peek().is_some() {
        let batch: Vec<Job> = jobs.by_ref().take(WINDOW).collect();
        let mut out = Vec::new();
        for (xid, job) in batch.iter().enumerate() {
            let at = begin_frame(&mut out, xid as i32 + 1, op);
            out.extend_from_slice(&job.body);
            set_length(&mut out, at);
        }
        send(stream, &out).map_err(connection_error)?;
        // Nothing follows the replies, so the buffer is empty at the end.
        let mut replies = io::BufReader::new(&mut *stream);
        for job in &batch {
            let err = read_reply(&mut replies).map_err(connection_error)?;
            if err != 0 && !accepted.iter().any(|code| code.code() == err) {
                return Err(Error::Node { server, what, path: job.path.clone(), code: name(err) });
            }
            succeeded += usize::from(err == 0);
        }
    }
    Ok(succeeded)
}

/// Ends the sessions, and waits until the server has closed their connections. A failure changes
/// nothing any more.
pub fn close(mut streams: Vec<Stream>) {
    let mut out = Vec::new();
    let at = begin_frame(&mut out, i32::MAX, OpCode::CloseSession);
    set_length(&mut out, at);
    for batch in streams.chunks_mut(WINDOW) {
        batch.iter_mut().for_each(|stream| _ = send(stream, &out));
        for stream in batch {
            let ended = io::copy(stream, &mut io::sink());
            if ended.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock) {
                return;
            }
        }
    }
}

/// The name of a result code.
pub fn name(code: i32) -> String {
    ErrorCode::from_code(code).map_or_else(|| format!("code {code}"), |code| code.name().to_owned())
}

fn send(stream: &mut Stream, bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes).and_then(|()| stream.flush()).map_err(explain_close)
}

fn read_reply(stream: &mut impl Read) -> io::Result<i32> {
    let frame = read_frame(stream)?;
    let header = ReplyHeader::decode(&mut Reader::new(&frame));
    header
        .map(|header| header.err)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

fn read_frame(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    read_all(stream, &mut length)?;
    let length = i32::from_be_bytes(length);
    let size = usize::try_from(length).ok().filter(|size| *size <= REPLY_MAX_BYTES);
    let bad = || io::Error::new(io::ErrorKind::InvalidData, format!("a frame of {length} bytes"));
    let mut frame = vec![0; size.ok_or_else(bad)?];
    read_all(stream, &mut frame)?;
    Ok(frame)
}

fn read_all(stream: &mut impl Read, bytes: &mut [u8]) -> io::Result<()> {
    stream.read_exact(bytes).map_err(explain_close)
}

fn explain_close(error: io::Error) -> io::Error {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    let text = "the server closed it: it may have no leader, or too many connections (lower \
                --connections, or raise its maxClientCnxns); its log says why";
    match error.kind() {
        kind @ (UnexpectedEof | ConnectionReset | BrokenPipe) => io::Error::new(kind, text),
        _ => error,
    }
}
