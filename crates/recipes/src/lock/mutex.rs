//! The exclusive lock and the read-write lock.

use std::time::Duration;

use oxkeeper_client::Client;

use super::{Compat, Guard, LockConfig, LockKind, deadline_after};
use crate::Error;

/// An exclusive lock, shared with Curator's `InterProcessMutex` or kazoo's `Lock`.
///
/// The [crate documentation](crate) has an example.
#[derive(Debug, Clone)]
pub struct Mutex {
    config: LockConfig,
}

impl Mutex {
    /// The lock at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        Mutex { config: LockConfig::new(client, path) }
    }

    lock_settings!();

    /// Selects whose node names to use.
    #[must_use]
    pub fn compat(mut self, compat: Compat) -> Self {
        self.config.compat = compat;
        self
    }

    /// Waits for the lock. Cancelling the future leaves the queue.
    ///
    /// # Errors
    /// When the path is invalid, an ACL forbids the lock, another program contends with names that
    /// ignore this lock (see [`Compat`]), or the session ends.
    pub async fn acquire(&self) -> Result<Guard, Error> {
        self.config.acquire(LockKind::Exclusive).await
    }

    /// Returns `None` if others still hold the lock after `timeout`, which may be zero.
    ///
    /// The timeout does not cut requests short. Use [`tokio::time::timeout`] for a hard limit.
    ///
    /// # Errors
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self, timeout: Duration) -> Result<Option<Guard>, Error> {
        self.config.acquire_until(LockKind::Exclusive, deadline_after(timeout)).await
    }
}

/// A lock for many readers or one writer, shared with Curator's `InterProcessReadWriteLock` or
/// kazoo's `ReadLock` and `WriteLock`.
///
/// A waiting writer blocks later readers. A [`Mutex`] on the same path counts as a writer.
#[derive(Debug, Clone)]
pub struct RwLock {
    config: LockConfig,
}

impl RwLock {
    /// The lock at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        RwLock { config: LockConfig::new(client, path) }
    }

    lock_settings!();

    /// Selects whose node names to use.
    #[must_use]
    pub fn compat(mut self, compat: Compat) -> Self {
        self.config.compat = compat;
        self
    }

    /// Waits for shared access.
    ///
    /// # Errors
    /// As [`Mutex::acquire`].
    pub async fn read(&self) -> Result<Guard, Error> {
        self.config.acquire(LockKind::Read).await
    }

    /// Waits for exclusive access.
    ///
    /// # Errors
    /// As [`Mutex::acquire`].
    pub async fn write(&self) -> Result<Guard, Error> {
        self.config.acquire(LockKind::Write).await
    }

    /// [`read`](Self::read) with a timeout; see [`Mutex::try_acquire`].
    ///
    /// # Errors
    /// As [`Mutex::acquire`].
    pub async fn try_read(&self, timeout: Duration) -> Result<Option<Guard>, Error> {
        self.config.acquire_until(LockKind::Read, deadline_after(timeout)).await
    }

    /// [`write`](Self::write) with a timeout; see [`Mutex::try_acquire`].
    ///
    /// # Errors
    /// As [`Mutex::acquire`].
    pub async fn try_write(&self, timeout: Duration) -> Result<Option<Guard>, Error> {
        self.config.acquire_until(LockKind::Write, deadline_after(timeout)).await
    }
}
