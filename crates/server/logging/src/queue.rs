//! A bounded queue in front of one output, and the thread that empties it.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// A pipe never interleaves a write of this size with those of other processes.
const CHUNK_BYTES: usize = 4096;
/// The pause after a failed write, as to a full disk.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Writes wait once the audit records fill the capacity, but those in flight, ended sessions and the
/// admin port still add some. They are dropped only at this multiple of it.
const AUDIT_RESERVE_FACTOR: usize = 4;

/// Each kind has its own share of a queue, so that neither displaces the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Ordinary,
    Audit,
}

const KINDS: [Kind; 2] = [Kind::Ordinary, Kind::Audit];

/// What became of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pushed {
    Queued,
    /// Dropped, as the first line of a gap.
    BeginsGap,
    Dropped,
}

/// Lines on their way to one output. Adding one never waits for the output.
#[derive(Clone)]
pub(super) struct Queue(Arc<Shared>);

struct Shared {
    /// For each kind.
    capacity_bytes: usize,
    state: Mutex<State>,
    has_work: Condvar,
    has_progressed: Condvar,
}

struct State {
    chunks: VecDeque<Chunk>,
    /// What is queued or being written, by kind.
    pending: [Amount; 2],
    /// The lines in the current gap, by kind.
    dropped: [u64; 2],
    /// Whether everything is written.
    is_idle: bool,
    /// How often that became true.
    drains: u64,
    last_progress: Instant,
    /// Whether the last write failed, which is not the same as being slow.
    is_failing: bool,
    /// What [`server::report_audit_output`] was told last.
    holds_writes: bool,
}

/// Whole lines that are written together.
#[derive(Default)]
struct Chunk {
    text: String,
    amounts: [Amount; 2],
}

#[derive(Clone, Copy, Default)]
struct Amount {
    bytes: usize,
    lines: u64,
}

impl Queue {
    /// Starts a thread that opens the output and writes to it. `gap_line` makes the line that
    /// stands for a number of dropped ones.
    pub(super) fn spawn<W: Write>(
        thread_name: &str,
        capacity_bytes: usize,
        open: impl FnOnce() -> Option<W> + Send + 'static,
        gap_line: impl Fn(Kind, u64) -> String + Send + 'static,
    ) -> io::Result<Self> {
        let state = State {
            chunks: VecDeque::new(),
            pending: Default::default(),
            dropped: [0; 2],
            is_idle: true,
            drains: 0,
            last_progress: Instant::now(),
            is_failing: false,
            holds_writes: false,
        };
        let shared = Arc::new(Shared {
            capacity_bytes,
            state: Mutex::new(state),
            has_work: Condvar::new(),
            has_progressed: Condvar::new(),
        });
        let writer = shared.clone();
        thread::Builder::new().name(thread_name.to_owned()).spawn(move || match open() {
            Some(output) => writer.write_forever(output, gap_line),
            None => writer.set_failing(true),
        })?;
        Ok(Queue(shared))
    }

    /// Once a line is dropped, so are the next of its kind until half of their share is free: a slow
    /// reader gets few large gaps instead of many small ones.
    pub(super) fn push(&self, kind: Kind, line: &str) -> Pushed {
        let mut state = self.0.lock();
        let bytes = state.pending[kind as usize].bytes;
        let dropped = &mut state.dropped[kind as usize];
        if *dropped > 0 || bytes >= self.0.max_bytes(kind) {
            *dropped += 1;
            return if *dropped == 1 { Pushed::BeginsGap } else { Pushed::Dropped };
        }
        state.append(kind, line, 1);
        self.0.update_backpressure(&mut state);
        if std::mem::take(&mut state.is_idle) {
            drop(state);
            self.0.has_work.notify_one();
        }
        Pushed::Queued
    }

    /// Waits until everything is written. Gives up at `deadline`, when the output fails, or when it
    /// has accepted nothing for `stall` since `start`.
    pub(super) fn flush(&self, start: Instant, stall: Duration, deadline: Instant) {
        let mut state = self.0.lock();
        let drains = state.drains;
        while !state.is_idle && state.drains == drains && !state.is_failing {
            let end = deadline.min(start.max(state.last_progress) + stall);
            let Some(left) = end.checked_duration_since(Instant::now()) else { return };
            let woken = self.0.has_progressed.wait_timeout(state, left);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// The lines that the output neither has nor knows to be missing.
    pub(super) fn unwritten(&self, kind: Kind) -> u64 {
        let state = self.0.lock();
        state.pending[kind as usize].lines + state.dropped[kind as usize]
    }

    pub(super) fn is_failing(&self) -> bool {
        self.0.lock().is_failing
    }
}

impl State {
    /// `lines` is the number of lines that `text` stands for.
    fn append(&mut self, kind: Kind, text: &str, lines: u64) {
        let mut chunk = match self.chunks.back() {
            Some(last) if last.text.len() + text.len() <= CHUNK_BYTES => self.chunks.pop_back(),
            _ => None,
        }
        .unwrap_or_default();
        // Amortized growth could double the memory of a full queue.
        chunk.text.reserve_exact(text.len());
        chunk.text += text;
        for amount in [&mut chunk.amounts[kind as usize], &mut self.pending[kind as usize]] {
            amount.bytes += text.len();
            amount.lines += lines;
        }
        self.chunks.push_back(chunk);
    }
}

impl Shared {
    /// From here on lines are dropped.
    fn max_bytes(&self, kind: Kind) -> usize {
        match kind {
            Kind::Ordinary => self.capacity_bytes,
            Kind::Audit => self.capacity_bytes * AUDIT_RESERVE_FACTOR,
        }
    }

    /// As in Java, writes wait for an output that blocks, and not for one that fails.
    fn update_backpressure(&self, state: &mut State) {
        let is_full = state.pending[Kind::Audit as usize].bytes >= self.capacity_bytes;
        let holds_writes = is_full && !state.is_failing;
        if std::mem::replace(&mut state.holds_writes, holds_writes) != holds_writes {
            server::report_audit_output(holds_writes);
        }
    }

    fn write_forever(&self, mut output: impl Write, gap_line: impl Fn(Kind, u64) -> String) {
        loop {
            let chunk = self.next_chunk();
            let mut rest = chunk.text.as_bytes();
            while !rest.is_empty() {
                let part = &rest[..rest.len().min(16 * CHUNK_BYTES)];
                let count = self.retry(|| match output.write(part) {
                    Ok(0) => Err(ErrorKind::WriteZero.into()),
                    written => written,
                });
                rest = &rest[count..];
            }
            self.retry(|| output.flush());
            self.finish(&chunk, &gap_line);
        }
    }

    fn next_chunk(&self) -> Chunk {
        let mut state = self.lock();
        loop {
            if let Some(chunk) = state.chunks.pop_front() {
                return chunk;
            }
            state = self.has_work.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// An output that fails is treated like one that blocks, so a full disk loses no queued line.
    fn retry<T>(&self, mut operation: impl FnMut() -> io::Result<T>) -> T {
        loop {
            match operation() {
                Ok(result) => {
                    self.set_failing(false);
                    return result;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    thread::sleep(Duration::from_millis(1));
                }
                Err(_) => {
                    self.set_failing(true);
                    thread::sleep(RETRY_INTERVAL);
                }
            }
        }
    }

    fn set_failing(&self, is_failing: bool) {
        let mut state = self.lock();
        state.is_failing = is_failing;
        self.update_backpressure(&mut state);
        if is_failing {
            self.has_progressed.notify_all()
        } else {
            state.last_progress = Instant::now();
        }
    }

    /// Frees the room of a written chunk, and ends a gap if there is enough now.
    fn finish(&self, chunk: &Chunk, gap_line: impl Fn(Kind, u64) -> String) {
        let mut state = self.lock();
        for kind in KINDS {
            let (pending, written) =
                (&mut state.pending[kind as usize], chunk.amounts[kind as usize]);
            pending.bytes -= written.bytes;
            pending.lines -= written.lines;
            if pending.bytes <= self.capacity_bytes / 2 && state.dropped[kind as usize] > 0 {
                let dropped = std::mem::take(&mut state.dropped[kind as usize]);
                state.append(kind, &gap_line(kind, dropped), dropped);
            }
        }
        self.update_backpressure(&mut state);
        if state.chunks.is_empty() {
            state.is_idle = true;
            state.drains += 1;
            self.has_progressed.notify_all();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Sender, channel};

    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    /// Takes a few bytes at a time, or fails as it is told.
    #[derive(Clone, Default)]
    struct Output(Arc<Mutex<(Vec<u8>, Option<ErrorKind>)>>);

    impl Write for Output {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let (written, error) = &mut *self.0.lock().unwrap();
            error
                .map_or_else(|| written.write(&bytes[..bytes.len().min(1000)]), |it| Err(it.into()))
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Output {
        fn fail(&self, error: Option<ErrorKind>) {
            self.0.lock().unwrap().1 = error;
        }

        fn text(&self) -> String {
            String::from_utf8(self.0.lock().unwrap().0.clone()).unwrap()
        }
    }

    /// The output blocks until the sender is dropped.
    fn blocked(capacity_bytes: usize) -> (Queue, Output, Sender<()>) {
        let (output, (gate, opened)) = (Output::default(), channel());
        let writer = output.clone();
        let open = move || opened.recv().is_err().then_some(writer);
        let gap_line = |kind, count| format!("{count} {kind:?}\n");
        (Queue::spawn("test", capacity_bytes, open, gap_line).unwrap(), output, gate)
    }

    fn flush(queue: &Queue, stall: Duration) {
        queue.flush(Instant::now(), stall, Instant::now() + LONG);
    }

    #[test]
    fn a_gap_is_marked_once_where_it_is() {
        let (queue, output, gate) = blocked(4);
        let pushed = ["a\n", "b\n", "c\n", "d\n"].map(|line| queue.push(Kind::Ordinary, line));
        assert_eq!(pushed, [Pushed::Queued, Pushed::Queued, Pushed::BeginsGap, Pushed::Dropped]);
        assert_eq!(queue.push(Kind::Audit, "audit\n"), Pushed::Queued);
        flush(&queue, Duration::from_millis(1));
        assert_eq!(KINDS.map(|kind| queue.unwritten(kind)), [4, 1]);
        drop(gate);
        flush(&queue, LONG);
        assert_eq!(queue.push(Kind::Ordinary, "longer than the queue\n"), Pushed::Queued);
        flush(&queue, LONG);
        assert_eq!(output.text(), "a\nb\naudit\n2 Ordinary\nlonger than the queue\n");
        assert_eq!(KINDS.map(|kind| queue.unwritten(kind)), [0, 0]);
    }

    #[test]
    fn a_burst_from_several_threads_arrives_whole_and_in_order() {
        let (queue, output, _) = blocked(1 << 20);
        let lines = |name: char| (0..20_000).map(move |number| format!("{name}{number}\n"));
        thread::scope(|scope| {
            for (name, kind) in ['a', 'b'].into_iter().zip(KINDS) {
                let queue = &queue;
                scope.spawn(move || lines(name).all(|it| queue.push(kind, &it) == Pushed::Queued));
            }
        });
        flush(&queue, LONG);
        let text = output.text();
        for name in ['a', 'b'] {
            assert!(text.split_inclusive('\n').filter(|it| it.starts_with(name)).eq(lines(name)));
        }
    }

    #[test]
    fn audit_records_hold_writes_back_before_they_are_dropped() {
        let (queue, output, gate) = blocked(4);
        let holds_writes = || queue.0.lock().holds_writes;
        queue.push(Kind::Ordinary, "a long line\n");
        queue.push(Kind::Audit, "1\n");
        assert!(!holds_writes());
        for _ in 0..7 {
            assert_eq!(queue.push(Kind::Audit, "2\n"), Pushed::Queued);
            assert!(holds_writes());
        }
        assert_eq!(queue.push(Kind::Audit, "3\n"), Pushed::BeginsGap);
        output.fail(Some(ErrorKind::BrokenPipe));
        drop(gate);
        flush(&queue, LONG);
        assert!(!holds_writes(), "nobody may ever read this output");
    }

    #[test]
    fn a_failing_output_delays_no_exit_and_loses_no_line() {
        let (queue, output, _) = blocked(100);
        output.fail(Some(ErrorKind::StorageFull));
        queue.push(Kind::Audit, "kept\n");
        flush(&queue, LONG);
        assert!(queue.is_failing());
        output.fail(None);
        while queue.is_failing() {
            thread::sleep(RETRY_INTERVAL);
        }
        flush(&queue, LONG);
        assert_eq!(output.text(), "kept\n");
    }
}
