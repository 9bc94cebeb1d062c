//! Locks, leader election, membership, service discovery and other coordination recipes for
//! ZooKeeper 3.5 or later and every compatible server.
//!
//! ```no_run
//! use oxkeeper_client::{Client, Op};
//! use oxkeeper_recipes::Mutex;
//!
//! # async fn rebuild_index(_token: i64) {}
//! # async fn example() -> Result<(), oxkeeper_recipes::Error> {
//! let client = Client::connect("zk1:2181,zk2:2181,zk3:2181").await?;
//! let guard = Mutex::new(&client, "/locks/index").acquire().await?;
//! tokio::select! {
//!     () = rebuild_index(guard.token()) => {}
//!     loss = guard.lost() => return Err(loss.into()),
//! }
//! // The server applies this only if the lock is still held.
//! guard.multi(&[Op::Set { path: "/index/state", data: b"ready", version: None }]).await?;
//! guard.release().await
//! # }
//! ```
//!
//! | recipe | shares its nodes with Curator's |
//! | --- | --- |
//! | [`Mutex`] | `InterProcessMutex` |
//! | [`RwLock`] | `InterProcessReadWriteLock` |
//! | [`Semaphore`] | `InterProcessSemaphoreV2` |
//! | [`Election`] | `LeaderLatch` |
//! | [`Group`] | `GroupMember` |
//! | [`Registry`] | `ServiceDiscovery` |
//! | [`TreeCache`] | (only reads) |
//! | [`Barrier`] | `DistributedBarrier` |
//! | [`Queue`] | `SimpleDistributedQueue` |
//! | [`Counter`], [`IdGenerator`] | `DistributedAtomicLong` |
//!
//! [`Compat::Kazoo`] selects kazoo's node names for locks and elections.
//!
//! All recipes create missing parents and retry after a connection loss. Dropping a handle or
//! cancelling a future removes its nodes in the background. A lock ends with its session; groups,
//! registrations and caches continue in a new one if they are given a reconnecting
//! [`ClientSource`]. Everything must run inside a tokio runtime.

#![warn(missing_docs)]

mod barrier;
mod cache;
mod counter;
mod discovery;
mod election;
mod error;
mod exactly_once;
mod group;
mod lock;
mod node;
mod parents;
mod presence;
mod protected_node;
mod queue;
mod retry;
mod source;

pub use barrier::Barrier;
pub use cache::{CachedNode, Change, Tree, TreeCache};
pub use counter::{Counter, IdGenerator};
pub use discovery::{Instance, Instances, Registry, ServiceWatch};
pub use election::{Election, LeaderWatch};
pub use error::Error;
pub use group::{Group, GroupWatch, Members};
pub use lock::{
    Compat, Contender, Guard, Lease, LockKind, Loss, Mutex, RwLock, Semaphore, contenders,
    contenders_abridged,
};
pub use parents::{Parents, create_parents};
pub use presence::Presence;
pub use queue::Queue;
pub use source::ClientSource;
