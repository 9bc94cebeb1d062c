//! The bare bones of an ensemble of three: what a machine allows, whatever the server.
//!
//! A setData goes to the leader, into the logs of all, and is answered when two have synced it. That is
//! all: there is no tree, no session, no snapshot and no election, and any other request succeeds at
//! once. It stands in for `oxkeeper` in the benchmark of writes; `docs/benchmarks` has the command.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use jute::{Put, Reader};
use net::{FrameHead, Mailbox, next_frame};
use proto::{ConnectResponse, OpCode, SessionId, Zxid};
use rustix::event::{EventfdFlags, epoll, eventfd};
use storage::log::{LogOptions, LogWriter};
use storage::vfs::OsVfs;

/// Servers count from 0 here. The last one leads.
const LEADER: usize = 2;
const FOLLOWERS: [usize; 2] = [0, 1];

/// What servers say: a frame of server, connection, xid, zxid, one of these, and a request's body.
const REQUEST: i32 = 0;
const PROPOSAL: i32 = 1;
const ACK: i32 = 2;
const COMMIT: i32 = 3;

/// Behind the xid of a reply to setData: zxid, code and stat.
const REPLY_REST: [u8; 80] = [0; 80];
const READ_BYTES: usize = 4 << 20;

/// The commands of `oxkeeper` that the benchmark uses.
#[derive(Parser)]
enum Command {
    Server {
        config: PathBuf,
    },
    Bench(Box<bench::Args>),
    Purge {
        data_dir: PathBuf,
        #[arg(short)]
        n: usize,
    },
}

fn main() -> Result<()> {
    match Command::parse() {
        Command::Server { config } => serve(&fs::read_to_string(config)?),
        Command::Bench(args) => Ok(bench::main(&args)?),
        Command::Purge { data_dir, n } => {
            let logs = storage::logs(&OsVfs, &data_dir)?;
            Ok(logs.iter().rev().skip(n).try_for_each(|log| fs::remove_file(&log.path))?)
        }
    }
}

fn serve(config: &str) -> Result<()> {
    let value = |key: &'static str| {
        config.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).context(key)
    };
    let data_dir = PathBuf::from(value("dataDir")?);
    let me = fs::read_to_string(data_dir.join("myid"))?.trim().parse::<usize>()? - 1;
    let quorum_port = value("server.3")?.split(':').nth(1).context("no quorum port")?.parse()?;
    let links = meet(me, quorum_port)?;
    let listener = TcpListener::bind(("127.0.0.1", value("clientPort")?.parse()?))?;
    wait_for_turns();
    let epoll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
    let mut io = Io { epoll, conns: Vec::new(), read: vec![0; READ_BYTES] };
    let waker = eventfd(0, EventfdFlags::CLOEXEC)?;
    io.watch(&waker)?;
    let mut core = Core { me, ..Core::default() };
    for (server, socket) in links {
        core.links.insert(server, (socket.try_clone()?, Vec::new()));
        io.adopt(socket, Peer::Server)?;
    }
    let (core, log) = (Mutex::new(core), Mailbox::new());
    std::thread::scope(|scope| {
        scope.spawn(|| end(keep_log(&data_dir, &log, &core, &waker)));
        end(io.run(&listener, &core, &log))
    })
}

fn end(result: Result<()>) -> ! {
    eprintln!("skeleton: {result:?}");
    std::process::exit(1)
}

/// The connections between leader and followers, by who is at the other end.
fn meet(me: usize, port: u16) -> Result<Vec<(usize, TcpStream)>> {
    if me == LEADER {
        let listener = TcpListener::bind(("127.0.0.1", port))?;
        let greet = |_| {
            let (mut socket, mut server) = (listener.accept()?.0, [0]);
            socket.read_exact(&mut server)?;
            Ok((usize::from(server[0]), socket))
        };
        return FOLLOWERS.into_iter().map(greet).collect();
    }
    loop {
        if let Ok(mut socket) = TcpStream::connect(("127.0.0.1", port)) {
            socket.write_all(&[me as u8])?;
            return Ok(vec![(LEADER, socket)]);
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// As the server's threads do under load; it makes batches larger.
fn wait_for_turns() {
    #[cfg(target_os = "linux")]
    {
        use thread_priority::{NormalThreadSchedulePolicy::Batch, ThreadSchedulePolicy::Normal};
        let not_nice = thread_priority::ThreadPriority::Crossplatform(47.try_into().unwrap());
        let thread = thread_priority::thread_native_id();
        thread_priority::set_thread_priority_and_policy(thread, not_nice, Normal(Batch)).unwrap();
    }
}

/// Writes batches of proposals as the server does, a sync for all that wait.
fn keep_log(dir: &Path, inbox: &Mailbox<Vec<u8>>, core: &Mutex<Core>, io: &OwnedFd) -> Result<()> {
    let options = LogOptions { size_limit_bytes: Some(64 << 20), ..LogOptions::default() };
    let (mut log, mut batches) = (LogWriter::open(Arc::new(OsVfs), dir, options), Vec::new());
    loop {
        inbox.take(&mut batches, None);
        for batch in batches.drain(..) {
            each_frame(&batch, |record| Ok(log.append(Zxid(Head::of(record)?.zxid), record)?))?;
        }
        let durable = log.commit()?.upto.unwrap_or_default().0;
        let mut core = core.lock().unwrap();
        core.logged(durable)?;
        if !core.replies.is_empty() {
            drop(core);
            rustix::io::write(io, &1_u64.to_ne_bytes())?;
        }
    }
}

/// Gives what is left behind the whole frames.
fn each_frame(mut bytes: &[u8], mut take: impl FnMut(&[u8]) -> Result<()>) -> Result<&[u8]> {
    while let FrameHead::Whole(frame) = next_frame(bytes, READ_BYTES)? {
        take(frame)?;
        bytes = &bytes[4 + frame.len()..];
    }
    Ok(bytes)
}

/// The zxid is where a transaction has it.
#[derive(Clone, Copy, Default)]
struct Head {
    server: i32,
    conn: i32,
    xid: i32,
    zxid: i64,
    kind: i32,
}

impl Head {
    const LEN: usize = 24;

    fn of(frame: &[u8]) -> Result<Self> {
        let mut fields = Reader::new(frame);
        let (server, conn, xid) = (fields.i32()?, fields.i32()?, fields.i32()?);
        Ok(Head { server, conn, xid, zxid: fields.i64()?, kind: fields.i32()? })
    }

    fn put(&self, body: &[u8], out: &mut Vec<u8>) {
        for field in [(Self::LEN + body.len()) as i32, self.server, self.conn, self.xid] {
            out.put_i32(field);
        }
        out.put_i64(self.zxid);
        out.put_i32(self.kind);
        out.extend_from_slice(body);
    }
}

/// All that is left of Zab.
#[derive(Default)]
struct Core {
    me: usize,
    /// To other servers, with what is to be sent.
    links: BTreeMap<usize, (TcpStream, Vec<u8>)>,
    to_log: Vec<u8>,
    proposed: i64,
    /// What the disk of each server has.
    durable: [i64; 3],
    committed: i64,
    /// Proposals for clients of this server.
    waiting: VecDeque<Head>,
    /// Connection and xid.
    replies: Vec<(i32, i32)>,
}

impl Core {
    fn take(&mut self, head: Head, body: &[u8]) {
        match head.kind {
            REQUEST if self.me != LEADER => self.say(head, body),
            REQUEST => {
                let proposal = Head { zxid: self.proposed + 1, kind: PROPOSAL, ..head };
                self.say(proposal, body);
                self.take(proposal, body);
            }
            PROPOSAL => {
                self.proposed = head.zxid;
                head.put(body, &mut self.to_log);
                self.waiting.extend(Some(head).filter(|head| head.server == self.me as i32));
            }
            ACK => self.durable[head.server as usize] = head.zxid,
            _ => self.committed = head.zxid,
        }
    }

    fn logged(&mut self, zxid: i64) -> Result<()> {
        let ack = Head { server: self.me as i32, zxid, kind: ACK, ..Head::default() };
        if self.me == LEADER {
            self.take(ack, &[])
        } else {
            self.say(ack, &[])
        }
        self.settle()
    }

    fn say(&mut self, head: Head, body: &[u8]) {
        self.links.values_mut().for_each(|(_, out)| head.put(body, out));
    }

    /// Commits what two have, and sends what was said.
    fn settle(&mut self) -> Result<()> {
        let mut durable = self.durable;
        durable.sort_unstable();
        if durable[1] > self.committed {
            self.committed = durable[1];
            self.say(Head { zxid: self.committed, kind: COMMIT, ..Head::default() }, &[]);
        }
        for (socket, out) in self.links.values_mut() {
            socket.write_all(out)?;
            out.clear();
        }
        while let Some(head) = self.waiting.pop_front_if(|head| head.zxid <= self.committed) {
            self.replies.push((head.conn, head.xid));
        }
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Peer {
    Server,
    Stranger,
    Client,
}

struct Conn {
    socket: TcpStream,
    peer: Peer,
    /// The beginning of a frame.
    rest: Vec<u8>,
    out: Vec<u8>,
}

/// The thread that reads all sockets and writes to clients. Writing waits: all its peers read.
struct Io {
    epoll: OwnedFd,
    /// By descriptor.
    conns: Vec<Option<Conn>>,
    read: Vec<u8>,
}

impl Io {
    fn run(mut self, door: &TcpListener, core: &Mutex<Core>, log: &Mailbox<Vec<u8>>) -> Result<()> {
        door.set_nonblocking(true)?;
        let door_id = self.watch(door)?;
        let (mut events, mut replies) = (Vec::with_capacity(256), Vec::new());
        loop {
            // An interrupted wait is an empty one.
            let _ = epoll::wait(&self.epoll, rustix::buffer::spare_capacity(&mut events), None);
            for epoll::Event { flags, data, .. } in events.drain(..) {
                match data.u64() as usize {
                    id if id == door_id => {
                        while let Ok((socket, _)) = door.accept() {
                            self.adopt(socket, Peer::Stranger)?;
                        }
                    }
                    id if flags.contains(epoll::EventFlags::RDHUP) => self.conns[id] = None,
                    id => self.receive(id, core)?,
                }
            }
            let mut core = core.lock().unwrap();
            if !core.to_log.is_empty() {
                let room = Vec::with_capacity(2 * core.to_log.len());
                log.push(std::mem::replace(&mut core.to_log, room));
            }
            core.settle()?;
            std::mem::swap(&mut replies, &mut core.replies);
            drop(core);
            self.answer(&mut replies);
        }
    }

    /// Gives the number by which events name it.
    fn watch(&mut self, source: impl AsFd) -> Result<usize> {
        let id = source.as_fd().as_raw_fd() as usize;
        let flags = epoll::EventFlags::IN | epoll::EventFlags::RDHUP | epoll::EventFlags::ET;
        epoll::add(&self.epoll, source, epoll::EventData::new_u64(id as u64), flags)?;
        self.conns.resize_with(self.conns.len().max(id + 1), || None);
        Ok(id)
    }

    fn adopt(&mut self, socket: TcpStream, peer: Peer) -> Result<()> {
        socket.set_nodelay(true)?;
        let id = self.watch(&socket)?;
        self.conns[id] = Some(Conn { socket, peer, rest: Vec::new(), out: Vec::new() });
        Ok(())
    }

    /// One read takes all that a socket can hold.
    fn receive(&mut self, id: usize, core: &Mutex<Core>) -> Result<()> {
        let Some(conn) = &mut self.conns[id] else { return Ok(()) };
        let (begun, room) = self.read.split_at_mut(conn.rest.len());
        begun.copy_from_slice(&conn.rest);
        let flags = rustix::net::RecvFlags::DONTWAIT;
        let Ok((count, _)) = rustix::net::recv(&conn.socket, room, flags) else { return Ok(()) };
        let (bytes, mut core) = (&self.read[..conn.rest.len() + count], core.lock().unwrap());
        if conn.peer == Peer::Stranger && bytes.len() == 4 {
            let mode = if core.me == LEADER { "leader" } else { "follower" };
            let status = format!("Zxid: {:#x}\nMode: {mode}\n", core.committed);
            let _ = conn.socket.write_all(status.as_bytes());
            self.conns[id] = None;
            return Ok(());
        }
        conn.rest = each_frame(bytes, |frame| conn.take(id as i32, frame, &mut core))?.to_vec();
        Ok(())
    }

    /// One write for each connection. One that fails is closed by its next event.
    fn answer(&mut self, replies: &mut Vec<(i32, i32)>) {
        for (id, xid) in &*replies {
            let Some(conn) = &mut self.conns[*id as usize] else { continue };
            conn.out.put_i32(4 + REPLY_REST.len() as i32);
            conn.out.put_i32(*xid);
            conn.out.extend_from_slice(&REPLY_REST);
        }
        for (id, _) in replies.drain(..) {
            let Some(conn) = &mut self.conns[id as usize] else { continue };
            let _ = conn.socket.write_all(&conn.out);
            conn.out.clear();
        }
    }
}

impl Conn {
    fn take(&mut self, id: i32, frame: &[u8], core: &mut Core) -> Result<()> {
        match self.peer {
            Peer::Server => core.take(Head::of(frame)?, &frame[Head::LEN..]),
            Peer::Stranger => {
                let refused = ConnectResponse::refused(None);
                let mut body = Vec::new();
                ConnectResponse { timeout_ms: 30_000, session_id: SessionId(1), ..refused }
                    .encode(&mut body);
                self.socket.write_all(&[&(body.len() as i32).to_be_bytes(), &body[..]].concat())?;
                self.peer = Peer::Client;
            }
            Peer::Client => {
                let mut fields = Reader::new(frame);
                let (xid, op) = (fields.i32()?, fields.i32()?);
                let head = Head { server: core.me as i32, conn: id, xid, zxid: 0, kind: REQUEST };
                match OpCode::from_code(op) {
                    Some(OpCode::SetData) => core.take(head, &frame[8..]),
                    _ => core.replies.push((id, xid)),
                }
            }
        }
        Ok(())
    }
}
