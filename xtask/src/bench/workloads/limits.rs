//! What the machine allows without a real server: an echo server, and bare synced writes.

use std::io::{self, Read, Seek, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use bench::Report;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use proto::jute::Put;
use proto::{ConnectResponse, ErrorCode, OpCode, ReplyHeader, SessionId, Zxid};
use rustix::fd::AsRawFd;
use testkit::process::loopback;

use super::cases::Case;
use crate::bench::load::{Target, generator};

/// What a setData of `oxkeeper bench` has besides its data.
const SET_BYTES: usize = 55;
const LISTENER: Token = Token(usize::MAX);
const FILE_BYTES: u64 = 64 << 20;

/// Operations a second with one thread that answers each request at once, with bytes of the same size.
pub fn echo(case: &Case, like: &Report, duration: Duration) -> Result<f64> {
    let (request_bytes, reply_bytes, replies) = case.exchange;
    let listener = TcpListener::bind(loopback(0))?;
    let target = Target::default().through(&[listener.local_addr()?], Vec::new());
    let options = format!(
        "--workload set --keys 1 --warmup 0.2 --duration {} --connections {} --depth {} --size {}",
        duration.as_secs_f64(),
        like.connections,
        like.depth,
        request_bytes.saturating_sub(SET_BYTES),
    );
    thread::scope(|scope| {
        let load = scope.spawn(|| generator(&target, &Vec::from_iter(options.split(' '))));
        serve(listener, reply_bytes, || load.is_finished())?;
        Ok(load.join().expect("the load does not panic")?.ops_per_second / f64::from(replies))
    })
}

struct Client {
    socket: TcpStream,
    input: Vec<u8>,
    has_session: bool,
}

/// Writes block, which is safe because the load generator always reads.
fn serve(listener: TcpListener, reply_bytes: usize, is_over: impl Fn() -> bool) -> io::Result<()> {
    let (mut poll, mut events) = (Poll::new()?, Events::with_capacity(256));
    listener.set_nonblocking(true)?;
    poll.registry().register(&mut SourceFd(&listener.as_raw_fd()), LISTENER, Interest::READABLE)?;
    let (mut clients, mut scratch, mut out) =
        (Vec::<Option<Client>>::new(), vec![0; 1 << 20], Vec::new());
    while !is_over() {
        poll.poll(&mut events, Some(Duration::from_millis(50)))?;
        for token in events.iter().map(|event| event.token()) {
            if token != LISTENER {
                clients[token.0]
                    .take_if(|it| !it.answer(reply_bytes, &mut scratch, &mut out).unwrap_or(false));
                continue;
            }
            while let Ok((socket, _)) = listener.accept() {
                socket.set_nodelay(true)?;
                // A read may have taken the bytes of the next event already.
                socket.set_read_timeout(Some(Duration::from_millis(1)))?;
                poll.registry().register(
                    &mut SourceFd(&socket.as_raw_fd()),
                    Token(clients.len()),
                    Interest::READABLE,
                )?;
                clients.push(Some(Client { socket, input: Vec::new(), has_session: false }));
            }
        }
    }
    Ok(())
}

impl Client {
    /// Returns whether the connection stays open.
    fn answer(
        &mut self,
        reply_bytes: usize,
        scratch: &mut [u8],
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        let count = match self.socket.read(scratch) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(true),
            read => read?,
        };
        self.input.extend_from_slice(&scratch[..count]);
        let (mut rest, mut is_open) = (&self.input[..], count > 0);
        out.clear();
        while let [length, xid, op, ..] = rest.as_chunks::<4>().0
            && let Some(next) = rest.get(4 + u32::from_be_bytes(*length) as usize..)
        {
            rest = next;
            if !std::mem::replace(&mut self.has_session, true) {
                let mut greeting = Vec::new();
                ConnectResponse {
                    timeout_ms: 30_000,
                    session_id: SessionId(1),
                    password: [0; 16],
                    read_only: None,
                }
                .encode(&mut greeting);
                out.put_buffer(Some(&greeting));
                continue;
            }
            let end = out.len() + reply_bytes;
            out.put_count(Some(reply_bytes - 4));
            ReplyHeader::new(i32::from_be_bytes(*xid), Zxid::ZERO, ErrorCode::Ok).encode(out);
            out.resize(end, 0);
            is_open &= i32::from_be_bytes(*op) != OpCode::CloseSession.code();
        }
        self.input.drain(..self.input.len() - rest.len());
        self.socket.write_all(out).map(|()| is_open)
    }
}

/// Operations a second if each member only wrote all that can be in flight, and synced once.
pub fn synced_writes(
    case: &Case,
    like: &Report,
    members: u8,
    duration: Duration,
) -> Result<Option<f64>> {
    let Some((share, bytes)) = case.writes else { return Ok(None) };
    let records = (like.connections * like.depth).div_ceil(case.exchange.2 as usize);
    let batch = vec![b'x'; records * bytes];
    let syncs_per_second = |mut file: std::fs::File| -> io::Result<f64> {
        let (start, mut syncs) = (Instant::now(), 0_u32);
        while start.elapsed() < duration {
            if file.stream_position()? + batch.len() as u64 > FILE_BYTES {
                file.rewind()?;
            }
            file.write_all(&batch)?;
            file.sync_data()?;
            syncs += 1;
        }
        Ok(f64::from(syncs) / start.elapsed().as_secs_f64())
    };
    let files = (0..members).map(|_| written_file()).collect::<io::Result<Vec<_>>>()?;
    let sum: io::Result<f64> = thread::scope(|scope| {
        let writers =
            Vec::from_iter(files.into_iter().map(|file| scope.spawn(|| syncs_per_second(file))));
        writers.into_iter().map(|it| it.join().expect("a writer does not panic")).sum()
    });
    Ok(Some(sum? / f64::from(members) * records as f64 / share))
}

/// Overwriting it changes no metadata, which is the fastest way to sync.
fn written_file() -> io::Result<std::fs::File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut io::repeat(0).take(FILE_BYTES), &mut file)?;
    file.sync_all().map(|()| file)
}
