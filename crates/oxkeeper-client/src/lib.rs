//! A client for Apache ZooKeeper, Oxkeeper and every server that speaks their protocol.
//!
//! ```no_run
//! use client::{Client, CreateMode, ErrorCode};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), client::Error> {
//! let client = Client::connect("zk1:2181,zk2:2181,zk3:2181/app").await?;
//!
//! client.create("/greeting", "hello").await?;
//! let (data, stat) = client.get("/greeting").await?;
//! println!("{:?}, version {}", data.bytes(), stat.version);
//!
//! // Gone when this client is.
//! let path = client.create("/workers/w-", CreateMode::EphemeralSequential).await;
//! match path {
//!     Err(error) if error.code() == ErrorCode::NoNode => println!("no /workers"),
//!     other => println!("I am {}", other?),
//! }
//!
//! // Watches outlive connections.
//! let mut watcher = client.watcher();
//! client.watching(&watcher).children("/").await?;
//! println!("{:?}", watcher.next().await);
//!
//! client.close().await
//! # }
//! ```
//!
//! A client keeps one session. When its server goes away it finds another, shows its credentials
//! and sets its watches again; what was on its way then fails with CONNECTIONLOSS, and only the
//! caller can know whether to repeat it. Every request is queued when its method is called, and
//! awaiting it is a matter of the answer only: see [`Pending`].
//!
//! Everything that decides is in `machine`, which knows no socket and no clock; `driver` gives it
//! both, as a task of tokio. Recipes (locks, elections, queues) will be modules beside them, made
//! of nothing but [`Client`].

mod client;
mod connect_string;
mod driver;
mod error;
mod event;
mod machine;
mod multi;
mod new_node;
mod operations;
mod options;
pub mod path;
mod pending;
mod watcher;

pub use client::{Client, Session};
pub use connect_string::Server;
pub use credentials::{Identity, Tickets};
pub use error::Error;
pub use event::{Event, State, Unwatched};
pub use multi::{Op, OpResult, ReadOp, ReadResult};
pub use new_node::NewNode;
pub use operations::Watching;
pub use options::Options;
pub use pending::Pending;
pub use proto::{
    Acl, AclList, AddWatchMode, CreateMode, Data, ErrorCode, EventKind, Id, Reconfig, SessionId,
    Stat, WatcherKind, Zxid, perms,
};
pub use sasl::{Credentials, KerberosLogin};
pub use watcher::Watcher;
