//! Backpressure on requests that are in flight: forwarded to the core and not yet answered.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;

use peer::ConnId;
use proto::jute::Reader;
use proto::{OpCode, Request};

use super::large_write_queue::LargeWriteQueue;
use crate::shared::Shared;

/// The memory of requests from this size on is tracked.
const TRACKED_MIN_BYTES: usize = 4 << 10;
/// A connection with more tracked bytes in flight is not read from.
const TRACKED_MAX_BYTES: usize = 8 << 20;
/// A multi can hold thousands of operations, each as costly as many bytes of data.
const MULTI_WEIGHT: usize = 8;
/// Requests that a connection may have in flight above the global limit. Java allows one, but then
/// nothing is batched and an overloaded server gets slower still.
const ABOVE_LIMIT_MAX: u32 = 16;
/// A connection with this many reads behind its writes is not read from: nothing else bounds the
/// size of their replies.
const READS_MAX: usize = 64;

/// What one connection has in flight.
#[derive(Debug, Default)]
pub(crate) struct InFlight {
    tracked: VecDeque<Tracked>,
    tracked_bytes: usize,
    /// Reads, and parts of multi reads.
    reads: usize,
    /// The number of parts of each multi read, in order.
    multi_read_parts: VecDeque<usize>,
    forwarded: u64,
    answered: u64,
    /// The connection's next write has been admitted from the [`LargeWriteQueue`].
    is_write_admitted: bool,
}

#[derive(Debug, Clone, Copy)]
struct Tracked {
    /// The position among the connection's forwarded requests, from 1.
    number: u64,
    bytes: usize,
    /// The request's size, weighted by the work that it causes.
    cost: usize,
    /// The request counts against `largeRequestMaxBytes`.
    is_large: bool,
}

impl InFlight {
    /// Admits the write that [`RequestLimits::admit_waiting_writes`] has chosen.
    pub(crate) fn admit_write(&mut self) {
        self.is_write_admitted = true;
    }
}

/// The request limits of one I/O thread.
pub(crate) struct RequestLimits<'a> {
    shared: &'a Shared,
    large_writes: LargeWriteQueue,
}

impl<'a> RequestLimits<'a> {
    pub(crate) fn new(shared: &'a Shared, io_threads: usize) -> Self {
        RequestLimits { shared, large_writes: LargeWriteQueue::new(io_threads) }
    }

    /// Whether a connection with `outstanding` requests may send more. The global limit is Java's
    /// (`ZooKeeperServer.shouldThrottle`).
    pub(crate) fn allows_more(&self, in_flight: &InFlight, outstanding: u32) -> bool {
        let global_max = i64::from(self.shared.live.global_outstanding());
        in_flight.tracked_bytes <= TRACKED_MAX_BYTES
            && in_flight.reads < READS_MAX
            && (outstanding < ABOVE_LIMIT_MAX
                || self.shared.stats.in_process.load(Relaxed) <= global_max)
    }

    /// Whether `largeRequestMaxBytes` allows a request of this size.
    pub(crate) fn has_room_for(&self, bytes: usize) -> bool {
        let max = || i64::from(self.shared.live.get().large_request_max_bytes);
        !self.is_large(bytes)
            || self.shared.stats.large_request_bytes.load(Relaxed) + bytes as i64 <= max()
    }

    /// Whether the request is a large write that has been queued behind those of others.
    pub(crate) fn queues(
        &mut self,
        conn: ConnId,
        in_flight: &InFlight,
        op: OpCode,
        bytes: usize,
    ) -> bool {
        bytes >= TRACKED_MIN_BYTES
            && op.is_write()
            && !in_flight.is_write_admitted
            && !self.large_writes.try_admit(conn, cost(op, bytes))
    }

    /// Admits the queued writes that fit. `resume` returns whether a connection still exists.
    pub(crate) fn admit_waiting_writes(&mut self, resume: impl FnMut(ConnId) -> bool) {
        self.large_writes.admit_waiting(resume);
    }

    /// Accounts for a request of `bytes` that goes to the core.
    pub(crate) fn forwarded(
        &mut self,
        in_flight: &mut InFlight,
        op: OpCode,
        body: &[u8],
        bytes: usize,
    ) {
        in_flight.forwarded += 1;
        in_flight.reads += match op {
            OpCode::MultiRead => {
                let parts = self.multi_read_parts(body);
                in_flight.multi_read_parts.push_back(parts);
                parts
            }
            _ => usize::from(is_read(op)),
        };
        let is_large = self.is_large(bytes);
        if is_large {
            self.shared.stats.large_request_bytes.fetch_add(bytes as i64, Relaxed);
        }
        if is_large || bytes >= TRACKED_MIN_BYTES {
            let number = in_flight.forwarded;
            let cost = cost(op, bytes);
            in_flight.tracked.push_back(Tracked { number, bytes, cost, is_large });
            in_flight.tracked_bytes += cost;
            in_flight.is_write_admitted = false;
            self.large_writes.enter(cost);
        }
    }

    /// Releases the connection's oldest request.
    pub(crate) fn answered(&mut self, in_flight: &mut InFlight, op: OpCode) {
        in_flight.answered += 1;
        let reads = match op {
            OpCode::MultiRead => in_flight.multi_read_parts.pop_front().unwrap_or(1),
            _ => usize::from(is_read(op)),
        };
        in_flight.reads = in_flight.reads.saturating_sub(reads);
        let answered = in_flight.answered;
        while let Some(request) =
            in_flight.tracked.pop_front_if(|request| request.number <= answered)
        {
            in_flight.tracked_bytes -= request.cost;
            self.release(&request);
        }
    }

    /// Releases all requests of a closed connection.
    pub(crate) fn closed(&mut self, in_flight: &InFlight) {
        in_flight.tracked.iter().for_each(|request| self.release(request));
    }

    fn release(&mut self, request: &Tracked) {
        self.large_writes.leave(request.cost);
        if request.is_large {
            self.shared.stats.large_request_bytes.fetch_sub(request.bytes as i64, Relaxed);
        }
    }

    fn is_large(&self, bytes: usize) -> bool {
        self.shared.live.is_large_request(bytes)
    }

    fn multi_read_parts(&self, body: &[u8]) -> usize {
        let mut reader = Reader::with_limits(body, self.shared.limits);
        match Request::decode_in(self.shared.dialect, OpCode::MultiRead, &mut reader) {
            Ok(Request::MultiRead(multi)) => multi.parts.len().max(1),
            _ => 1,
        }
    }
}

fn cost(op: OpCode, bytes: usize) -> usize {
    if op == OpCode::Multi { bytes * MULTI_WEIGHT } else { bytes }
}

/// Whether the core answers the request from the tree.
pub(crate) fn is_read(op: OpCode) -> bool {
    !op.is_write() && op != OpCode::Sync
}
