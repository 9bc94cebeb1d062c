//! A held lock: its fencing token, its lease and the heartbeat that extends the lease.
//!
//! With `T` the session timeout:
//!
//! ```text
//! renewed          last heartbeat            in_doubt_at      expires_at
//!    |------ T/4 ------|---------- T/2 ----------|------ T/4 ------|
//! ```
//!
//! The heartbeat is a transaction. Pings and reads would not do: a server that is cut off from the
//! leader keeps answering them while the leader expires the session.
//!
//! Invariant: a holder learns by its own clock that it may have lost the lock, before its session
//! can expire.

use std::time::{Duration, Instant};

use oxkeeper_client::{Client, ErrorCode, Op, OpResult, State};
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::{sleep, sleep_until};

use super::layout::first_ignoring;
use crate::error::Tolerate;
use crate::protected_node::ProtectedNode;
use crate::retry::{is_transient, retry};
use crate::{Error, node};

/// Proof that a lock, permit or leadership is held. Dropping it releases the lock.
#[derive(Debug)]
#[must_use = "dropping the guard releases the lock"]
pub struct Guard {
    node: ProtectedNode,
    state: watch::Receiver<LeaseState>,
    _heartbeat: AbortOnDrop,
}

/// For how long a lock is safe, by the holder's monotonic clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// The holder must begin to stop at this time, unless the lease has been extended.
    pub in_doubt_at: Instant,
    /// The session cannot expire before this time, a quarter of the session timeout later.
    pub expires_at: Instant,
}

/// Why a lock is no longer held.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Loss {
    /// The lease was not extended in time, so the session may expire soon; or see
    /// [`Guard::refusal`].
    #[error("the ensemble did not confirm the session in time")]
    InDoubt,
    /// The session has expired or was closed.
    #[error("the session has ended")]
    SessionEnded,
    /// Another client deleted the lock's node.
    #[error("its node was deleted")]
    NodeDeleted,
}

#[derive(Debug, Clone, Copy)]
struct LeaseState {
    lease: Lease,
    loss: Option<Loss>,
    /// The error with which a server has answered the last heartbeat.
    refusal: Option<ErrorCode>,
    /// Whether a program has queued that does not respect this lock.
    is_ignored: bool,
}

#[derive(Debug)]
pub(crate) struct AbortOnDrop(pub AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Guard {
    /// Obtains a lease for a node whose turn has come. `None` if the node has been deleted.
    pub(super) async fn confirm(node: ProtectedNode) -> Result<Option<Self>, Error> {
        let client = &node.client;
        let interval = heartbeat_interval(client);
        let mut lease = Lease::of(client);
        // After a short wait, the transaction that created the node is recent enough.
        if lease.remaining() < interval * 3 {
            loop {
                let checked = retry(client, || client.multi(&[check(&node.path)])).await;
                if checked.tolerate(ErrorCode::NoNode)?.is_none() {
                    return Ok(None);
                }
                lease = Lease::of(client);
                if lease.remaining() >= interval {
                    break;
                }
                sleep(interval / 2).await;
            }
        }
        let (sender, state) =
            watch::channel(LeaseState { lease, loss: None, refusal: None, is_ignored: false });
        let task = tokio::spawn(run_heartbeat(client.clone(), node.path.clone(), sender));
        Ok(Some(Guard { node, state, _heartbeat: AbortOnDrop(task.abort_handle()) }))
    }

    /// The fencing token: the zxid that created the lock's node.
    ///
    /// It is higher than the token of every earlier conflicting holder, even if the lock's path was
    /// deleted in between. A resource that rejects tokens below the highest it has seen is safe
    /// from holders that were paused.
    pub fn token(&self) -> i64 {
        self.node.czxid.0
    }

    /// The path of the lock's node.
    pub fn path(&self) -> &str {
        &self.node.path
    }

    /// The current lease.
    pub fn lease(&self) -> Lease {
        self.state.borrow().lease
    }

    /// Whether the lock is held. This reads the clock, so it is right directly after a pause.
    pub fn is_held(&self) -> bool {
        self.loss().is_none()
    }

    /// Resolves when the holder must stop. A loss is final. Cancel safe.
    ///
    /// Unless the process is paused or another client deletes the node, this happens a quarter of
    /// the session timeout before anybody else can get the lock.
    pub async fn lost(&self) -> Loss {
        let mut state = self.state.clone();
        let lost = state.wait_for(|state| state.loss.is_some()).await;
        lost.ok().and_then(|state| state.loss).unwrap_or(Loss::SessionEnded)
    }

    /// The error with which a server has refused the holder's login or its last heartbeat, as after
    /// the end of a password or a role; or that another program ignores this lock. It is then the
    /// cause of a [`Loss`].
    pub fn refusal(&self) -> Option<Error> {
        if self.state.borrow().is_ignored {
            let reason = "Curator or kazoo contends here with names that ignore this lock; use the \
                          same kind of lock as that program";
            let path = node::parent(self.path()).unwrap_or("/").to_owned();
            return Some(Error::InvalidData { path, reason: reason.to_owned() });
        }
        let code = match self.node.client.state() {
            State::AuthFailed => ErrorCode::AuthFailed,
            _ => self.state.borrow().refusal?,
        };
        Some(oxkeeper_client::Error::new(code).at(self.path()).into())
    }

    /// Waits until the lease differs from `known`, to pass it on to a watchdog. Cancel safe.
    ///
    /// # Errors
    /// When the lock is lost.
    pub async fn extended(&self, known: Lease) -> Result<Lease, Loss> {
        let mut state = self.state.clone();
        let changed = state.wait_for(|state| state.loss.is_some() || state.lease != known).await;
        let state = *changed.map_err(|_| Loss::SessionEnded)?;
        state.loss.map_or(Ok(state.lease), Err)
    }

    /// Like [`Client::multi`], but the server applies the operations only while the lock is held.
    ///
    /// # Errors
    /// [`Error::Lost`] if the lock is not held; otherwise as [`Client::multi`]. The transaction is
    /// not repeated after a connection loss.
    pub async fn multi(&self, ops: &[Op<'_>]) -> Result<Vec<OpResult>, Error> {
        if let Some(loss) = self.loss() {
            return Err(loss.into());
        }
        let guarded: Vec<_> = std::iter::once(check(self.path())).chain(ops.to_vec()).collect();
        match self.node.client.multi(&guarded).await {
            Ok(results) => Ok(results.into_iter().skip(1).collect()),
            Err(error) => Err(match error.code() {
                ErrorCode::NoNode if error.path() == Some(self.path()) => Loss::NodeDeleted.into(),
                ErrorCode::SessionExpired => Loss::SessionEnded.into(),
                _ => error.into(),
            }),
        }
    }

    /// Releases the lock and waits until its node is gone or the session has ended.
    ///
    /// # Errors
    /// When the server refuses the deletion.
    pub async fn release(self) -> Result<(), Error> {
        Ok(self.node.delete().await?)
    }

    fn loss(&self) -> Option<Loss> {
        let LeaseState { lease, loss, .. } = *self.state.borrow();
        let ended = (!self.node.client.state().is_alive()).then_some(Loss::SessionEnded);
        loss.or(ended).or(lease.remaining().is_zero().then_some(Loss::InDoubt))
    }
}

impl Lease {
    fn of(client: &Client) -> Self {
        let expires_at = client.session_valid_until().unwrap_or_else(Instant::now);
        let in_doubt_at = expires_at.checked_sub(client.session().timeout / 4);
        Lease { in_doubt_at: in_doubt_at.unwrap_or_else(Instant::now), expires_at }
    }

    fn remaining(self) -> Duration {
        self.in_doubt_at.saturating_duration_since(Instant::now())
    }
}

pub(super) fn heartbeat_interval(client: &Client) -> Duration {
    client.session().timeout / 8
}

fn check(path: &str) -> Op<'_> {
    Op::Check { path, version: None }
}

/// Extends the lease until the lock is lost.
async fn run_heartbeat(client: Client, path: String, state: watch::Sender<LeaseState>) {
    let mut watcher = client.watcher();
    let loss = loop {
        let lease = state.borrow().lease;
        tokio::select! {
            // After a pause the deadline wins over a reply that was waiting.
            biased;
            () = sleep_until(lease.in_doubt_at.into()) => break Loss::InDoubt,
            () = async { while watcher.next().await.is_some() {} } => break Loss::SessionEnded,
            () = ignored(&client, &path) => {
                state.send_modify(|state| state.is_ignored = true);
                break Loss::InDoubt;
            }
            result = heartbeat(&client, &path, lease, &state) => match result {
                Ok(_) if lease.remaining().is_zero() => break Loss::InDoubt,
                Ok(lease) => state.send_modify(|state| state.lease = lease),
                Err(loss) => break loss,
            },
        }
    };
    state.send_modify(|state| state.loss = Some(loss));
}

/// Looks once, before the next heartbeat, and resolves if another program ignores the lock.
async fn ignored(client: &Client, path: &str) {
    sleep(heartbeat_interval(client) / 2).await;
    let (dir, own) = path.rsplit_once('/').unwrap_or_default();
    let names = client.children(if dir.is_empty() { "/" } else { dir }).await;
    if first_ignoring(own, &names.unwrap_or_default()).is_none() {
        std::future::pending().await
    }
}

async fn heartbeat(
    client: &Client,
    path: &str,
    lease: Lease,
    state: &watch::Sender<LeaseState>,
) -> Result<Lease, Loss> {
    let interval = heartbeat_interval(client);
    // A short lease is extended sooner.
    sleep((lease.remaining() / 3).clamp(interval / 8, interval)).await;
    loop {
        let result = client.multi(&[check(path)]).await;
        let refusal = result.as_ref().err().filter(|error| is_refusal(error));
        state.send_modify(|state| state.refusal = refusal.map(oxkeeper_client::Error::code));
        match result {
            Ok(_) => return Ok(Lease::of(client)),
            Err(error) if error.code() == ErrorCode::NoNode => return Err(Loss::NodeDeleted),
            Err(error) if is_transient(&error) => sleep(interval / 32).await,
            // Throttling, for example. The lease runs out if it persists.
            Err(_) => sleep(interval / 4).await,
        }
    }
}

/// Whether a heartbeat has failed for a reason that no [`Loss`] names.
fn is_refusal(error: &oxkeeper_client::Error) -> bool {
    !is_transient(error) && !matches!(error.code(), ErrorCode::NoNode | ErrorCode::SessionExpired)
}
