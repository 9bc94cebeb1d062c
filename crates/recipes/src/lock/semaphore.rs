//! The semaphore recipe.

use std::num::NonZeroUsize;
use std::time::Duration;

use oxkeeper_client::Client;
use tokio::time::Instant;

use super::layout::{Entry, SEMAPHORE_PERMITS, SEMAPHORE_QUEUE};
use super::waiting::{Wait, has_passed, wait_for_event, wait_for_turn};
use super::{Guard, LockConfig, LockKind, deadline_after};
use crate::Error;
use crate::node::{self, join};
use crate::protected_node::ProtectedNode;

/// While permits are free, the queue moves at once. A contender whose timeout has passed stays in
/// it for this many further steps, so that simultaneous attempts do not fail each other.
const OVERTIME_STEPS: u32 = 50;
const OVERTIME_STEP: Duration = Duration::from_millis(20);

/// A lock with a fixed number of holders, shared with Curator's `InterProcessSemaphoreV2`.
///
/// All contenders must use the same number of permits.
#[derive(Debug, Clone)]
pub struct Semaphore {
    config: LockConfig,
    permits: NonZeroUsize,
}

impl Semaphore {
    /// The semaphore at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str, permits: NonZeroUsize) -> Self {
        Semaphore { config: LockConfig::new(client, path), permits }
    }

    lock_settings!();

    /// Waits for one permit.
    ///
    /// # Errors
    /// As [`Mutex::acquire`](crate::Mutex::acquire).
    pub async fn acquire(&self) -> Result<Guard, Error> {
        Ok(self.acquire_until(None).await?.expect("a wait without a deadline does not time out"))
    }

    /// [`acquire`](Self::acquire) with a timeout; see
    /// [`Mutex::try_acquire`](crate::Mutex::try_acquire).
    ///
    /// # Errors
    /// As [`Mutex::acquire`](crate::Mutex::acquire).
    pub async fn try_acquire(&self, timeout: Duration) -> Result<Option<Guard>, Error> {
        self.acquire_until(deadline_after(timeout)).await
    }

    /// Only the head of the queue creates a permit node and watches the other permits.
    async fn acquire_until(&self, deadline: Option<Instant>) -> Result<Option<Guard>, Error> {
        oxkeeper_client::path::check(&self.config.path)?;
        let queue = join(&self.config.path, SEMAPHORE_QUEUE);
        loop {
            let queued = self.config.enqueue(&queue, LockKind::Exclusive).await?;
            match self.wait_in_queue(&queued, deadline).await? {
                Wait::Ready => {}
                Wait::TimedOut => return Ok(None),
                Wait::Evicted => continue,
            }
            let permit = self.config.enqueue(&self.permits_path(), LockKind::Permit).await?;
            match self.wait_for_capacity(&permit, deadline).await? {
                Wait::Ready => drop(queued),
                Wait::TimedOut => return Ok(None),
                Wait::Evicted => continue,
            }
            if let Some(guard) = Guard::confirm(permit).await? {
                return Ok(Some(guard));
            }
        }
    }

    async fn wait_in_queue(
        &self,
        queued: &ProtectedNode,
        deadline: Option<Instant>,
    ) -> Result<Wait, Error> {
        let mut wait = wait_for_turn(queued, deadline).await?;
        for _ in 0..OVERTIME_STEPS {
            if wait != Wait::TimedOut {
                break;
            }
            let names = node::children(&self.config.client, &self.permits_path()).await?;
            if count_permits(&names) >= self.permits.get() {
                break;
            }
            wait = wait_for_turn(queued, deadline_after(OVERTIME_STEP)).await?;
        }
        Ok(wait)
    }

    async fn wait_for_capacity(
        &self,
        permit: &ProtectedNode,
        deadline: Option<Instant>,
    ) -> Result<Wait, Error> {
        let client = &self.config.client;
        let dir = self.permits_path();
        loop {
            let mut watcher = client.watcher();
            let names = node::watch_children(client, &watcher, &dir).await?;
            if !names.iter().any(|name| name == permit.name()) {
                return Ok(Wait::Evicted);
            }
            if count_permits(&names) <= self.permits.get() {
                return Ok(Wait::Ready);
            }
            if has_passed(deadline) {
                return Ok(Wait::TimedOut);
            }
            match wait_for_event(permit, &mut watcher, deadline).await? {
                Wait::Ready => {}
                ended => return Ok(ended),
            }
        }
    }

    fn permits_path(&self) -> String {
        join(&self.config.path, SEMAPHORE_PERMITS)
    }
}

fn count_permits(names: &[String]) -> usize {
    names.iter().filter_map(|name| Entry::parse(name)).count()
}
