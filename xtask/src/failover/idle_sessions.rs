//! `xtask idle-sessions`: holds sessions with watches, and restores both after a lost connection,
//! as a client library does.
//!
//! It prints `opened`. When its input has a line or ends, it closes the sessions and prints how
//! many connections were lost.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::ExitCode;
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use proto::OpCode;
use rustix::event::{PollFd, PollFlags, poll};
use testkit::client::{Client, Hello, frame, put_frame, request};
use testkit::ensemble::TIMEOUT;
use testkit::poll::holds_within;

/// The sessions send no heartbeats, so they must outlast a round.
pub const SESSION_TIMEOUT_MS: i32 = 600_000;
pub const WATCHES: usize = 10;
/// Concurrent handshakes share a log sync.
const THREADS: usize = 32;

/// Options of `xtask idle-sessions`.
#[derive(Debug, clap::Args)]
pub struct Args {
    server: SocketAddr,
    count: usize,
}

struct Session {
    stream: TcpStream,
    resume: Hello,
}

pub fn run(args: &Args) -> Result<ExitCode> {
    crate::open_files::raise_limit()?;
    let hello = Hello::with_timeout_ms(SESSION_TIMEOUT_MS);
    let shares = (0..THREADS).map(|index| (args.count + index) / THREADS);
    let groups = in_parallel(shares, |count| {
        (0..count).map(|_| connect(args.server, &hello)).collect::<Result<Vec<_>>>()
    })?;
    println!("opened");
    let lost = in_parallel(groups, |mut sessions| {
        let lost = hold(args.server, &mut sessions)?;
        sessions.into_iter().try_for_each(close)?;
        Ok(lost)
    })?;
    println!("{}", lost.iter().sum::<usize>());
    Ok(ExitCode::SUCCESS)
}

fn in_parallel<I: Send, O: Send>(
    inputs: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> Result<O> + Sync,
) -> Result<Vec<O>> {
    thread::scope(|scope| {
        let threads: Vec<_> = inputs.into_iter().map(|it| scope.spawn(|| work(it))).collect();
        threads.into_iter().map(|it| it.join().map_err(|_| anyhow!("a thread panicked"))?).collect()
    })
}

/// Opens or resumes a session, and watches missing nodes that no other session watches.
fn connect(server: SocketAddr, hello: &Hello) -> Result<Session> {
    let mut client = Client::connect(server, hello).context("cannot connect an idle session")?;
    let session = client.session_id();
    let paths = (0..WATCHES).map(|number| format!("/idle-{session}-{number}")).collect();
    client.call(OpCode::SetWatches, &request::set_watches(0, &[vec![], paths, vec![]]))?;
    Ok(Session { resume: Hello::resume(client.greeting()), stream: client.into_stream() })
}

/// Returns the number of lost connections.
fn hold(server: SocketAddr, sessions: &mut [Session]) -> Result<usize> {
    let (input, mut lost) = (io::stdin(), 0);
    loop {
        let mut polled = vec![PollFd::new(&input, PollFlags::IN)];
        polled.extend(sessions.iter().map(|it| PollFd::new(&it.stream, PollFlags::IN)));
        poll(&mut polled, None)?;
        let ready: Vec<bool> = polled.iter().map(|it| !it.revents().is_empty()).collect();
        // No watch fires, so a socket is readable only when it is closed.
        for (session, _) in sessions.iter_mut().zip(&ready[1..]).filter(|(_, is_ready)| **is_ready)
        {
            let reconnect = || connect(server, &session.resume).map(|it| *session = it).is_ok();
            ensure!(holds_within(TIMEOUT, reconnect), "cannot resume a session on {server}");
            lost += 1;
        }
        if ready[0] {
            return Ok(lost);
        }
    }
}

fn close(mut session: Session) -> Result<()> {
    let mut bytes = Vec::new();
    put_frame(&mut bytes, &frame(1, OpCode::CloseSession.code(), &[]));
    session.stream.write_all(&bytes)?;
    session.stream.read_to_end(&mut bytes).context("cannot close an idle session")?;
    Ok(())
}
