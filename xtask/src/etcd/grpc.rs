//! Unary gRPC calls of one method over plaintext HTTP/2.
//!
//! The generator shares its cores with the servers. So, like `oxkeeper bench`, it writes a batch of
//! requests at once and decodes no more of a reply than its length.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Result, bail, ensure};

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const FRAME_HEAD_BYTES: usize = 9;
/// The receive window is extended by this much at a time.
const WINDOW_BYTES: u32 = 1 << 28;
/// HPACK: POST and http from the static table, then the four entries that the first call adds.
const INDEXED_HEADERS: [u8; 6] = [0x83, 0x86, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62];

pub(super) struct Channel {
    socket: TcpStream,
    headers: Vec<u8>,
    next_stream: u32,
    out: Vec<u8>,
    scratch: Vec<u8>,
    received: Vec<u8>,
    /// The bytes of the replies that have begun, by stream.
    replies: BTreeMap<u32, usize>,
    window_bytes: usize,
}

impl Channel {
    pub(super) fn connect(server: SocketAddr, method: &str, timeout: Duration) -> Result<Self> {
        let socket = TcpStream::connect(server)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout))?;
        let mut headers = INDEXED_HEADERS[..2].to_vec();
        for (name, value) in [
            (":path", method),
            (":authority", &server.to_string()),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ] {
            headers.push(0x40);
            for text in [name, value] {
                headers.push(text.len() as u8);
                headers.extend(text.bytes());
            }
        }
        let mut out = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
        put_frame(&mut out, (SETTINGS, 0, 0), &[]);
        Ok(Channel {
            socket,
            headers,
            next_stream: 1,
            out,
            scratch: vec![0; 64 << 10],
            received: Vec::new(),
            replies: BTreeMap::new(),
            window_bytes: 0,
        })
    }

    /// Queues a call and returns its stream. What is in flight must fit the server's window, 64 KiB.
    pub(super) fn call(&mut self, message: &[u8]) -> u32 {
        let stream = self.next_stream;
        self.next_stream += 2;
        let headers = if stream == 1 { &self.headers[..] } else { &INDEXED_HEADERS };
        put_frame(&mut self.out, (HEADERS, END_HEADERS, stream), &[headers]);
        let length = (message.len() as u32).to_be_bytes();
        put_frame(&mut self.out, (DATA, END_STREAM, stream), &[&[0], &length, message]);
        stream
    }

    /// Sends what is queued and reads once. Returns the calls that have ended; one with a reply
    /// below `min_bytes` has failed.
    pub(super) fn exchange(&mut self, min_bytes: usize) -> Result<Vec<u32>> {
        if self.window_bytes < WINDOW_BYTES as usize / 2 {
            self.window_bytes += WINDOW_BYTES as usize;
            put_frame(&mut self.out, (WINDOW_UPDATE, 0, 0), &[&WINDOW_BYTES.to_be_bytes()]);
        }
        self.socket.write_all(&self.out)?;
        self.out.clear();
        let count = self.socket.read(&mut self.scratch)?;
        ensure!(count > 0, "the gRPC server has closed the connection");
        self.received.extend_from_slice(&self.scratch[..count]);
        let (mut rest, mut ended) = (&self.received[..], Vec::new());
        while let Some((head, behind)) = rest.split_first_chunk::<FRAME_HEAD_BYTES>()
            && let [a, b, c, kind, flags, stream @ ..] = *head
            && let Some((payload, next)) =
                behind.split_at_checked(u32::from_be_bytes([0, a, b, c]) as usize)
        {
            rest = next;
            let stream = u32::from_be_bytes(stream);
            match kind {
                DATA => {
                    self.window_bytes -= payload.len();
                    *self.replies.entry(stream).or_default() += payload.len();
                }
                HEADERS if flags & END_STREAM != 0 => {
                    let bytes = self.replies.remove(&stream).unwrap_or(0);
                    ensure!(bytes >= min_bytes, "a gRPC call failed: {}", payload.escape_ascii());
                    ended.push(stream);
                }
                SETTINGS if flags & ACK == 0 => put_frame(&mut self.out, (SETTINGS, ACK, 0), &[]),
                PING if flags & ACK == 0 => put_frame(&mut self.out, (PING, ACK, 0), &[payload]),
                RST_STREAM | GOAWAY => bail!("the gRPC server aborts: {}", payload.escape_ascii()),
                _ => {}
            }
        }
        self.received.drain(..self.received.len() - rest.len());
        Ok(ended)
    }
}

fn put_frame(out: &mut Vec<u8>, (kind, flags, stream): (u8, u8, u32), parts: &[&[u8]]) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    out.extend_from_slice(&(length as u32).to_be_bytes()[1..]);
    out.extend([kind, flags]);
    out.extend(stream.to_be_bytes());
    parts.iter().for_each(|part| out.extend_from_slice(part));
}

/// Appends a protobuf field of the type `bytes`.
pub(super) fn put_bytes(out: &mut Vec<u8>, field: u8, bytes: &[u8]) {
    out.push(field << 3 | 2);
    let mut length = bytes.len();
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend_from_slice(bytes);
}
