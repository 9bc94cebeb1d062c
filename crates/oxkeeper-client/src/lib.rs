//! A client for Apache ZooKeeper, Oxkeeper and every server that speaks their protocol.
//!
//! ```no_run
//! use oxkeeper_client::{Client, CreateMode, ErrorCode};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), oxkeeper_client::Error> {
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
//! A client keeps one session. When its server fails, it fails over to another, authenticates again
//! and restores its watches. Requests in flight then fail with CONNECTIONLOSS, and only the caller
//! can know whether to retry them. A request is queued when its method is called, not when it is
//! awaited: see [`Pending`].
//!
//! Requests take effect in the order in which they were made, whether or not they are awaited.
//!
//! The client reports to `tracing`: a new connection at INFO, a failed one and the end of the session
//! at WARN, and each attempt to connect at DEBUG. No event has a password or the data of a node.
//!
//! # Features
//!
//! All are on by default. Only `tls` needs a C compiler, and `kerberos` does on Windows.
//!
//! | feature | adds |
//! | --- | --- |
//! | `tls` | `Options::tls_dir`, `Options::tls` and `Options::tls_with`, with rustls and AWS-LC |
//! | `sasl` | `Options::login` with a user name and password (DIGEST-MD5) |
//! | `kerberos` | `Identity::Kerberos` and `Tickets` (GSSAPI); implies `sasl` |
//!
//! # Layout
//!
//! The protocol logic is in `machine`, a state machine without sockets or a clock. `driver` runs it
//! as a tokio task.

pub mod clickhouse;
mod client;
mod compound;
mod connect_string;
mod driver;
mod error;
mod event;
mod linearizable;
mod machine;
mod multi;
mod new_node;
mod operations;
mod options;
mod paging;
pub mod path;
mod pending;
mod security;
mod watcher;

pub use client::{Client, Session};
pub use connect_string::{Server, split_chroot};
#[cfg(feature = "sasl")]
pub use credentials::Identity;
#[cfg(feature = "kerberos")]
pub use credentials::Tickets;
pub use error::Error;
pub use event::{Event, State, Unwatched};
pub use multi::{Op, OpResult, ReadOp, ReadResult};
pub use new_node::NewNode;
pub use operations::Watching;
pub use options::Options;
pub use paging::ChildrenPage;
pub use pending::Pending;
pub use proto::{
    Acl, AclList, AddWatchMode, CreateMode, Data, ErrorCode, EventKind, Id, PageCursor, Reconfig,
    SessionId, Stat, WatcherKind, Zxid, perms,
};
#[cfg(feature = "sasl")]
pub use sasl::Credentials;
#[cfg(feature = "kerberos")]
pub use sasl::KerberosLogin;
pub use watcher::Watcher;

/// Compiles the examples in the manual.
#[cfg(all(doctest, feature = "tls"))]
#[doc = include_str!("../../../docs/reference/rust-client.md")]
struct ManualExamples;
