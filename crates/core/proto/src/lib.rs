//! ZooKeeper's id types, codes, and every record of the wire and disk formats.
//!
//! This crate only defines and encodes them. Requests are decoded without copying ([`Request`]);
//! transactions are owned ([`Txn`]) because they live until they are applied. [`OpClass`] is the
//! one classification of opcodes into reads and writes.

mod acl;
pub mod clickhouse;
mod connect;
mod data;
mod digest_algorithm;
mod encode;
mod ephemeral;
mod error;
pub mod guard;
mod ids;
pub mod jute;
mod multi;
mod op;
mod op_class;
mod page;
pub mod path;
mod planted;
pub mod read_barrier;
mod reply;
mod request;
pub mod session;
mod split_mix;
mod stat;
mod txn;
mod writer;

pub use acl::{Acl, AclList, Id, perms};
pub use connect::{ConnectRequest, ConnectResponse};
pub use data::{Data, DataRef};
pub use digest_algorithm::DigestAlgorithm;
pub use ephemeral::{EphemeralRules, EphemeralType, InvalidOwner, TTL_MAX_MS};
pub use error::ErrorCode;
pub use ids::{ServerId, SessionId, Zxid};
pub use multi::{MultiHeader, MultiRequest, SubRequest};
pub use op::{CreateMode, OpCode};
pub use op_class::{Access, OpClass};
pub use page::{PageCursor, PageRequest};
pub use planted::Defect;
pub use reply::{EventKind, KeeperState, ReplyHeader, WatcherEvent, xid};
pub use request::{
    AddWatchMode, CreateRequest, Reconfig, Request, RequestError, RequestHeader, SetWatches,
    WatcherKind,
};
pub use split_mix::split_mix64;
pub use stat::{Stat, StatPersisted};
pub use txn::{CreateKind, CreateTxn, Txn, TxnDigest, TxnError, TxnHeader, TxnRecord, ZxidDigest};
pub use writer::Writer;
