//! A client for each of some servers. It stays with its server, and has one write in flight.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Result;
use testkit::client::{Client, Hello};

use super::cluster::client_addr;

/// More than a packet.
const VALUE_BYTES: usize = 4000;
const SESSION_TIMEOUT_MS: i32 = 30_000;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Dropping it ends the clients.
pub struct Writers {
    writers: Vec<Arc<Writer>>,
    threads: Vec<JoinHandle<()>>,
}

struct Writer {
    server: SocketAddr,
    timeout: Duration,
    is_over: AtomicBool,
    /// From the request to the reply of each acknowledged write.
    writes: Mutex<Vec<Range<Instant>>>,
}

impl Writers {
    /// A client connects anew when it has no answer after `timeout`.
    pub fn start(hosts: &[usize], timeout: Duration) -> Self {
        let (mut writers, mut threads) = (Vec::new(), Vec::new());
        for host in hosts {
            let (server, is_over, writes) =
                (client_addr(*host), AtomicBool::new(false), Mutex::default());
            let writer = Arc::new(Writer { server, timeout, is_over, writes });
            writers.push(writer.clone());
            threads.push(thread::spawn(move || writer.run()));
        }
        Writers { writers, threads }
    }

    /// When every client had the answer to a write that it sent after `start`.
    pub fn all_wrote_after(&self, start: Instant) -> Option<Instant> {
        let mut last = start;
        for writer in &self.writers {
            last = last.max(writer.writes().iter().find(|write| write.start > start)?.end);
        }
        Some(last)
    }

    /// Waits for `time`, and returns how many writes were acknowledged meanwhile.
    pub fn count_for(&self, time: Duration) -> usize {
        let count = || self.writers.iter().map(|writer| writer.writes().len()).sum::<usize>();
        let before = count();
        thread::sleep(time);
        count() - before
    }
}

impl Drop for Writers {
    fn drop(&mut self) {
        for writer in &self.writers {
            writer.is_over.store(true, Ordering::Relaxed);
        }
        for thread in self.threads.drain(..) {
            // A panic has been printed already.
            let _ = thread.join();
        }
    }
}

impl Writer {
    fn run(&self) {
        while !self.is_over.load(Ordering::Relaxed) {
            if self.connect_and_write().is_err() {
                thread::sleep(RETRY_PAUSE);
            }
        }
    }

    fn connect_and_write(&self) -> Result<()> {
        let hello = Hello::with_timeout_ms(SESSION_TIMEOUT_MS);
        let mut client = Client::connect_within(self.server, &hello, self.timeout)?;
        while !self.is_over.load(Ordering::Relaxed) {
            let sent = Instant::now();
            client.set_data("/", &[b'x'; VALUE_BYTES], -1)?;
            self.writes().push(sent..Instant::now());
        }
        Ok(())
    }

    fn writes(&self) -> MutexGuard<'_, Vec<Range<Instant>>> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
