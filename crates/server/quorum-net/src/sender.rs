//! The write side of a connection to a leader or learner.

use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Instant;

use queues::{Combiner, Turn};

use crate::out_buffer::OutBuffer;
use crate::stream::Writer;

/// A bounded queue of items for another server.
///
/// The sending thread writes what the socket accepts without blocking. Bulk transfers and the
/// backlog of a slow receiver are left to the connection's writer thread ([`PacketSender::run`]).
#[derive(Debug)]
pub(crate) struct PacketSender<T> {
    queue: Combiner<Batch<T>, WriteState<T>>,
    queued_bytes: AtomicUsize,
    max_bytes: usize,
}

/// Items that were sent together.
#[derive(Debug)]
pub(crate) struct Batch<T> {
    pub(crate) items: Vec<T>,
    pub(crate) bytes: usize,
    /// When it was queued.
    pub(crate) since: Instant,
}

#[derive(Debug)]
struct WriteState<T> {
    /// Dequeued, but not encoded yet.
    items: VecDeque<T>,
    out: OutBuffer<Writer>,
}

/// Turns items into bytes.
pub(crate) trait Encoder<T> {
    /// These batches leave the queue.
    fn dequeued(&self, _batches: &[Batch<T>]) {}

    /// Appends a packet. Returns the item if it is a bulk transfer.
    fn encode(&self, item: T, out: &mut Vec<u8>) -> Result<(), T>;

    /// Performs a bulk transfer; may block.
    ///
    /// # Errors
    /// The reason for the log; the connection must be closed.
    fn transfer(&self, item: T, out: &mut OutBuffer<Writer>) -> Result<(), String>;
}

type WriteTurn<'a, T> = Turn<'a, Batch<T>, WriteState<T>>;

impl<T> PacketSender<T> {
    pub(crate) fn new(max_bytes: usize) -> Self {
        PacketSender { queue: Combiner::default(), queued_bytes: AtomicUsize::new(0), max_bytes }
    }

    /// Sends items of about `bytes` in total, in order. Never blocks.
    ///
    /// # Errors
    /// The size of the queue, if it is above the limit.
    pub(crate) fn send(
        &self,
        items: Vec<T>,
        bytes: usize,
        encoder: &impl Encoder<T>,
    ) -> Result<(), usize> {
        let queued = self.queued_bytes.fetch_add(bytes, SeqCst) + bytes;
        // An empty queue accepts a batch of any size.
        if queued > self.max_bytes && queued > bytes {
            return Err(queued);
        }
        let since = Instant::now();
        if let Some(mut turn) = self.queue.submit(Batch { items, bytes, since })
            && !self.write_nonblocking(&mut turn, encoder)
        {
            turn.set_deadline(Some(since));
        }
        Ok(())
    }

    /// The writer thread; runs until [`PacketSender::close`].
    ///
    /// # Errors
    /// The reason for the log; the connection must be closed.
    pub(crate) fn run(&self, writer: Writer, encoder: &impl Encoder<T>) -> Result<(), String> {
        self.queue.open(WriteState { items: VecDeque::new(), out: OutBuffer::new(writer) });
        loop {
            let mut turn = self.queue.wait_for_turn();
            let written = if turn.is_last() { Ok(()) } else { self.write(&mut turn, encoder) };
            if turn.is_last() || written.is_err() {
                // Nothing may follow a partial packet.
                drop(turn.into_worker());
                return written;
            }
            turn.set_deadline(None);
        }
    }

    /// Ends [`PacketSender::run`].
    pub(crate) fn close(&self) {
        self.queue.close();
    }

    /// Returns whether everything was written. The writer thread finds and reports errors.
    fn write_nonblocking(&self, turn: &mut WriteTurn<'_, T>, encoder: &impl Encoder<T>) -> bool {
        if !turn.items.is_empty() || !turn.out.is_flushed() {
            return false;
        }
        self.dequeue(turn, encoder);
        while !turn.out.is_large()
            && let Some(item) = turn.items.pop_front()
        {
            if let Err(bulk) = encoder.encode(item, turn.out.bytes()) {
                turn.items.push_front(bulk);
                break;
            }
        }
        turn.out.flush_nonblocking().is_ok() && turn.out.is_flushed() && turn.items.is_empty()
    }

    fn write(&self, turn: &mut WriteTurn<'_, T>, encoder: &impl Encoder<T>) -> Result<(), String> {
        self.dequeue(turn, encoder);
        while let Some(item) = turn.items.pop_front() {
            match encoder.encode(item, turn.out.bytes()) {
                Ok(()) => turn.out.flush_if_large().map_err(write_error)?,
                Err(bulk) => encoder.transfer(bulk, &mut turn.out)?,
            }
        }
        turn.out.flush().map_err(write_error)
    }

    fn dequeue(&self, turn: &mut WriteTurn<'_, T>, encoder: &impl Encoder<T>) {
        let mut batches = Vec::new();
        turn.take(&mut batches);
        if !batches.is_empty() {
            self.queued_bytes.fetch_sub(batches.iter().map(|batch| batch.bytes).sum(), SeqCst);
            encoder.dequeued(&batches);
            batches.into_iter().for_each(|batch| turn.items.extend(batch.items));
        }
    }
}

fn write_error(error: io::Error) -> String {
    format!("write failed: {error}")
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Bytes;

    impl Encoder<u8> for Bytes {
        fn encode(&self, item: u8, out: &mut Vec<u8>) -> Result<(), u8> {
            out.push(item);
            Ok(())
        }

        fn transfer(&self, _: u8, _: &mut OutBuffer<Writer>) -> Result<(), String> {
            unreachable!("no item is a bulk transfer")
        }
    }

    #[test]
    fn the_queue_is_bounded_but_accepts_one_batch_of_any_size() {
        let sender = PacketSender::new(100);
        assert_eq!(sender.send(vec![1], 500, &Bytes), Ok(()));
        assert_eq!(sender.send(vec![2], 1, &Bytes), Err(501));
    }
}
