//! One thread of the load generator.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use proto::jute::Reader;
use proto::{ReplyHeader, xid};
use rustix::event::Timespec;

use crate::connection::Connection;
use crate::counts::Counts;
use crate::outbox::Outbox;
use crate::poller::Poller;
use crate::schedule::Schedule;
use crate::stream::Stream;
use crate::workloads::{Fault, Script};
use crate::{Args, Error, Workload, wire};

/// How long a worker waits for events before it looks at the phase again.
const TICK_NS: u64 = 20_000_000;

/// How long requests in flight may take after the measurement.
const DRAIN_NS: u64 = 3_000_000_000;

/// A connection that can be read or written.
pub struct Ready {
    pub index: usize,
    /// Also on errors and hangups, which a read reports.
    pub is_readable: bool,
}

/// What the workers do now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Phase {
    /// Load without counting.
    WarmUp = 0,
    /// Load with counting.
    Measure = 1,
    /// No new requests; the ones in flight end.
    Drain = 2,
}

/// What workers and the main thread share.
#[derive(Debug, Default)]
pub struct Shared {
    phase: AtomicU8,
    ops: AtomicU64,
    /// Workers that have ended, which they do early without any connection left.
    pub workers_gone: AtomicUsize,
}

impl Shared {
    /// Moves all workers on.
    pub fn set_phase(&self, phase: Phase) {
        self.phase.store(phase as u8, Ordering::Relaxed);
    }

    /// Whether as many operations as wanted are measured.
    pub fn is_done(&self, count: Option<u64>) -> bool {
        count.is_some_and(|count| self.ops.load(Ordering::Relaxed) >= count)
    }

    fn phase(&self) -> Phase {
        match self.phase.load(Ordering::Relaxed) {
            0 => Phase::WarmUp,
            1 => Phase::Measure,
            _ => Phase::Drain,
        }
    }
}

/// One thread with its connections.
pub struct Worker<'a> {
    poller: Poller,
    connections: Vec<Option<Connection>>,
    open_count: usize,
    operations: Operations<'a>,
    depth: usize,
    /// Only this many sessions begin operations.
    senders_max: usize,
    /// `None` in a closed loop.
    schedule: Option<Schedule>,
    ping_interval: Duration,
    pinged: Instant,
    start: Instant,
}

/// The operations in flight, and what their replies have shown.
struct Operations<'a> {
    script: Box<dyn Script + 'a>,
    /// When each session's operations began, oldest first.
    begun_ns: Vec<VecDeque<u64>>,
    phase: Phase,
    counts: Counts,
}

impl<'a> Worker<'a> {
    pub fn new(args: &Args, script: Box<dyn Script + 'a>) -> Result<Self, Error> {
        Ok(Worker {
            poller: Poller::new().map_err(Error::Wait)?,
            connections: Vec::new(),
            open_count: 0,
            operations: Operations {
                script,
                begun_ns: Vec::new(),
                phase: Phase::WarmUp,
                counts: Counts::default(),
            },
            depth: args.depth,
            senders_max: if args.workload == Workload::LargeValues { 1 } else { usize::MAX },
            schedule: None,
            ping_interval: Duration::MAX,
            pinged: Instant::now(),
            start: Instant::now(),
        })
    }

    /// Takes the next of its sessions.
    pub fn add(&mut self, (stream, timeout): (Stream, Duration)) -> io::Result<()> {
        let index = self.connections.len();
        let mut connection = Connection::new(stream)?;
        self.poller.add(index, connection.stream())?;
        self.operations.script.open(index, &mut connection.outbox);
        self.operations.begun_ns.push(VecDeque::new());
        self.connections.push(Some(connection));
        self.open_count += 1;
        self.ping_interval = self.ping_interval.min(timeout / 4);
        self.flush(index);
        Ok(())
    }

    pub fn has_connections(&self) -> bool {
        self.open_count > 0
    }

    /// Pings the sessions that have been silent.
    pub fn keep_alive(&mut self) {
        if self.pinged.elapsed() < self.ping_interval {
            return;
        }
        self.pinged = Instant::now();
        for index in 0..self.connections.len() {
            if let Some(connection) = &mut self.connections[index]
                && !std::mem::take(&mut connection.has_sent)
            {
                connection.outbox.ping();
                self.flush(index);
            }
        }
    }

    /// Loads the server until the phase says drain. `rate` is in operations a second for each session.
    pub fn run(&mut self, shared: &Shared, rate: Option<f64>) -> Counts {
        let sessions = self.connections.len();
        let senders = sessions.min(self.senders_max);
        self.schedule =
            rate.map(|rate| Schedule::new(self.now_ns(), rate * sessions as f64, senders));
        self.operations.phase = Phase::WarmUp;
        (0..senders).for_each(|index| self.refill(index, self.now_ns()));
        let mut events = Vec::new();
        let mut drain_until_ns = None;
        while self.open_count > 0 {
            let timeout = Timespec { tv_sec: 0, tv_nsec: self.send_due() as _ };
            self.poller.wait(&self.connections, &timeout, &mut events);
            self.operations.phase = shared.phase();
            let ops = self.operations.counts.ops;
            events.drain(..).for_each(|event| self.on_event(&event));
            shared.ops.fetch_add(self.operations.counts.ops - ops, Ordering::Relaxed);
            self.keep_alive();
            if self.operations.phase == Phase::Drain {
                let now_ns = self.now_ns();
                let is_idle = self.operations.begun_ns.iter().all(VecDeque::is_empty);
                if is_idle || now_ns > *drain_until_ns.get_or_insert(now_ns + DRAIN_NS) {
                    break;
                }
            }
        }
        shared.workers_gone.fetch_add(1, Ordering::Relaxed);
        let in_flight: usize = self.operations.begun_ns.iter().map(VecDeque::len).sum();
        let unanswered = in_flight as u64 + self.schedule.as_ref().map_or(0, Schedule::backlog);
        Counts { unanswered, ..std::mem::take(&mut self.operations.counts) }
    }

    /// Returns how long the worker may wait, ns.
    fn send_due(&mut self) -> u64 {
        let now_ns = self.now_ns();
        let is_running = self.operations.phase != Phase::Drain;
        let Some(schedule) = self.schedule.as_mut().filter(|_| is_running) else { return TICK_NS };
        let sessions = schedule.advance(now_ns);
        let next_ns = schedule.next_ns();
        sessions.for_each(|index| self.refill(index, now_ns));
        next_ns.saturating_sub(self.now_ns()).min(TICK_NS)
    }

    fn on_event(&mut self, event: &Ready) {
        let index = event.index;
        let now_ns = self.now_ns();
        let Some(connection) = &mut self.connections[index] else { return };
        if event.is_readable {
            let on_frame = |frame: &[u8], out: &mut Outbox| {
                self.operations.on_frame(index, frame, out, now_ns)
            };
            if let Err(error) = connection.receive(on_frame) {
                return self.lose(index, &error);
            }
        }
        // The reply of a watcher may end an operation of the writer.
        self.refill(index.min(self.senders_max - 1), now_ns);
        if index >= self.senders_max {
            self.flush(index);
        }
    }

    /// Begins the operations that are due and have room.
    fn refill(&mut self, index: usize, now_ns: u64) {
        let Some(connection) = &mut self.connections[index] else { return };
        let Operations { script, begun_ns, phase, .. } = &mut self.operations;
        while begun_ns[index].len() < self.depth {
            let time_ns = match &mut self.schedule {
                Some(schedule) => schedule.take(index),
                None => (*phase != Phase::Drain).then_some(now_ns),
            };
            let Some(time_ns) = time_ns else { break };
            script.begin(index, &mut connection.outbox);
            begun_ns[index].push_back(time_ns);
        }
        self.flush(index);
    }

    /// Writes, and asks to be told when the socket has room again.
    fn flush(&mut self, index: usize) {
        let Some(connection) = &mut self.connections[index] else { return };
        let was_blocked = connection.blocked;
        if let Err(error) = connection.flush() {
            return self.lose(index, &error);
        }
        if connection.blocked != was_blocked
            && let Err(error) =
                self.poller.set_blocked(index, connection.stream(), connection.blocked)
        {
            self.lose(index, &error);
        }
    }

    fn lose(&mut self, index: usize, why: &io::Error) {
        *self.operations.counts.lost.entry(why.to_string()).or_default() += 1;
        self.operations.begun_ns[index].clear();
        // Closing the socket takes it out of the epoll set.
        self.connections[index] = None;
        self.open_count -= 1;
    }

    /// Ends the sessions.
    pub fn close(self) -> Box<dyn Script + 'a> {
        wire::close(
            self.connections.into_iter().flatten().flat_map(Connection::into_stream).collect(),
        );
        self.operations.script
    }

    fn now_ns(&self) -> u64 {
        self.start.elapsed().as_nanos() as u64
    }
}

impl Operations<'_> {
    fn on_frame(
        &mut self,
        session: usize,
        frame: &[u8],
        out: &mut Outbox,
        now_ns: u64,
    ) -> io::Result<()> {
        let mut body = Reader::with_limits(
            frame,
            proto::jute::Limits { max_buffer_bytes: frame.len(), extra_bytes: 0 },
        );
        let header = ReplyHeader::decode(&mut body).map_err(io::Error::other)?;
        let is_measured = self.phase == Phase::Measure;
        if header.xid == xid::NOTIFICATION {
            self.counts.events += u64::from(is_measured);
            // The type, the state and the length of the path come first.
            let path = body.remaining().get(12..).unwrap_or_default();
            self.script
                .event(session, path, out)
                .unwrap_or_else(|fault| self.counts.add_fault(fault));
        }
        if header.xid < 0 {
            return Ok(());
        }
        let oldest = out.in_flight.pop_front().filter(|(xid, _)| *xid == header.xid);
        let (_, sent) = oldest.ok_or_else(|| io::Error::other("a reply is out of order"))?;
        let checked = match header.err {
            0 => self.script.reply(session, sent, &mut body),
            code => Err(Fault::Refused(code)),
        };
        let ended = checked.unwrap_or_else(|fault| {
            let ends = self.script.refused(session, sent);
            // A failure outside an operation spoils all that follow.
            if is_measured || !ends || matches!(fault, Fault::Wrong(_)) {
                self.counts.add_fault(fault);
            }
            ends.then_some(session)
        });
        if let Some(begun_ns) = ended.and_then(|session| self.begun_ns[session].pop_front()) {
            self.counts.ops += u64::from(is_measured);
            // A stall at the end of the measurement shows only in the replies after it.
            if checked.is_ok() && self.phase != Phase::WarmUp {
                self.counts.latency.0.saturating_record(now_ns.saturating_sub(begun_ns));
            }
        }
        Ok(())
    }
}
