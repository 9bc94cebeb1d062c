use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::out_buffer::OutBuffer;
use super::outbox::{Batch, Outbox};
use super::stream::Writing;

/// The way of items to another server.
///
/// Whoever sends something also writes it, if nobody else is at it and the connection takes it at
/// once: no thread has to be woken up for it. The rest is left to the thread of the connection
/// ([`Outlet::run`]), which may wait.
#[derive(Debug)]
pub(super) struct Outlet<T> {
    outbox: Outbox<T>,
    /// Taken by whoever writes. Empty until there is a connection.
    desk: Mutex<Option<Desk<T>>>,
}

#[derive(Debug)]
struct Desk<T> {
    /// Taken out of the outbox and not packed yet.
    items: VecDeque<T>,
    out: OutBuffer<Writing>,
}

/// How items become bytes.
pub(super) trait Packer<T> {
    /// These leave now.
    fn leaving(&self, _batches: &[Batch<T>]) {}

    /// Appends a packet. Gives back what is no packet but stands for something large.
    fn pack(&self, item: T, out: &mut Vec<u8>) -> Result<(), T>;

    /// Sends what [`Packer::pack`] gave back, however long it takes.
    ///
    /// # Errors
    /// A sentence; the connection is useless then.
    fn transfer(&self, item: T, out: &mut OutBuffer<Writing>) -> Result<(), String>;
}

impl<T> Outlet<T> {
    /// Holds up to so many bytes.
    pub(super) fn new(max_bytes: usize) -> Self {
        Outlet { outbox: Outbox::new(max_bytes), desk: Mutex::new(None) }
    }

    /// Sends items of about so many bytes, behind all that was sent before. Never waits; gives how
    /// many bytes do if they are too many now.
    pub(super) fn send(
        &self,
        items: Vec<T>,
        bytes: usize,
        packer: &impl Packer<T>,
    ) -> Result<(), usize> {
        self.outbox.push(items, bytes)?;
        let is_done = match self.desk.try_lock() {
            Ok(mut desk) => desk.as_mut().is_some_and(|desk| desk.write_now(&self.outbox, packer)),
            Err(_) => false,
        };
        // Others may have come for the desk while it was taken, and gone again.
        if !is_done || !self.outbox.is_empty() {
            self.outbox.nudge();
        }
        Ok(())
    }

    /// Writes what nobody could write at once, until the outlet is closed.
    ///
    /// # Errors
    /// A sentence, when the connection is useless.
    pub(super) fn run(&self, writing: Writing, packer: &impl Packer<T>) -> Result<(), String> {
        *self.desk() = Some(Desk { items: VecDeque::new(), out: OutBuffer::new(writing) });
        while self.outbox.wait() {
            if let Some(desk) = &mut *self.desk() {
                desk.write(&self.outbox, packer)?;
            }
        }
        Ok(())
    }

    /// Ends [`Outlet::run`].
    pub(super) fn close(&self) {
        self.outbox.close();
    }

    fn desk(&self) -> MutexGuard<'_, Option<Desk<T>>> {
        self.desk.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> Desk<T> {
    /// Writes one piece, as far as the connection takes it at once; gives whether that was all there
    /// is. An error is for the thread to find.
    fn write_now(&mut self, outbox: &Outbox<T>, packer: &impl Packer<T>) -> bool {
        if !self.items.is_empty() || !self.out.is_empty() {
            return false;
        }
        self.take(outbox, packer);
        while !self.out.is_large()
            && let Some(item) = self.items.pop_front()
        {
            if let Err(large) = packer.pack(item, self.out.bytes()) {
                self.items.push_front(large);
                break;
            }
        }
        self.out.flush_now().is_ok_and(|is_all| is_all) && self.items.is_empty()
    }

    fn write(&mut self, outbox: &Outbox<T>, packer: &impl Packer<T>) -> Result<(), String> {
        self.take(outbox, packer);
        while let Some(item) = self.items.pop_front() {
            match packer.pack(item, self.out.bytes()) {
                Ok(()) => self.out.flush_if_large().map_err(sentence)?,
                Err(large) => packer.transfer(large, &mut self.out)?,
            }
        }
        self.out.flush().map_err(sentence)
    }

    fn take(&mut self, outbox: &Outbox<T>, packer: &impl Packer<T>) {
        let batches = outbox.take();
        if !batches.is_empty() {
            packer.leaving(&batches);
            batches.into_iter().for_each(|batch| self.items.extend(batch.items));
        }
    }
}

fn sentence(error: io::Error) -> String {
    format!("it cannot be written to: {error}")
}
