//! The QuorumPeer as a state machine: sessions, the request pipeline, and the standalone
//! and ensemble roles. It knows no clock, socket, file, thread or random source.
//!
//! Two halves share one tree:
//!
//! - [`Peer`] is fed with [`Input`]s and gives [`Output`]s. It decides transactions, and it alone
//!   changes the tree, in [`Peer::apply`].
//! - [`read`] answers reads anywhere the tree can be read. [`Fence`] says which reads may do so:
//!   those of a session with no write on its way.
//!
//! A reply to a write exists only after [`Input::LogDurable`], so no driver can answer too early.
//!
//! ```text
//!  frames ──Fence──┬─ read::serve ───────────────────────────────► reply
//!                  └─ Input::Requests ─► prep ─► Output::Append
//!                                         │ Outstanding          ▼ the driver writes and syncs
//!          Output::ToIo ◄── apply ◄── zab::Proposals ◄── Input::LogDurable
//! ```

mod access_node;
mod apply;
pub mod auth;
mod batch_capacity;
pub mod changes;
mod checkpoint;
mod children_page;
mod clickhouse;
mod clients;
mod container_manager;
mod eager_acl;
mod ensemble;
mod expiry_grace;
mod fan_out;
mod fence;
mod frame;
mod io;
mod linearizable;
mod local_sessions;
mod log_batch;
mod memory_budget;
mod outstanding;
mod peer;
mod pending;
mod prefetch;
mod prep;
mod propose;
mod quota;
pub mod read;
mod repair_backoff;
mod reply_body;
mod send_queue;
mod sessions;
mod set_watches_slices;
mod settings;
mod snapshot_policy;

pub use batch_capacity::take_with_capacity;
pub use clickhouse::{Effects, reads_features};
pub use ensemble::{EnsembleSettings, NotKept, Reconfigure};
pub use fan_out::EventCursor;
pub use fence::{Fence, Route};
pub use frame::Frame;
pub use io::{
    CloseReason, ConnId, Connect, Forwarded, Input, IoBatch, IoItem, Notice, Now, Output,
    RequestBatch, Restored, Snapshot, StorageCommand,
};
pub use linearizable::{Admission, BarrierQueue, BarrierTicket, LinearizableReads};
pub use log_batch::LogBatch;
pub use memory_budget::{OUT_OF_MEMORY, PeerMemory, first_change_bytes};
pub use peer::Peer;
pub use quota::fits_quota;
pub use send_queue::{SendQueue, SharedBytes, Splice};
pub use sessions::{ExpiryBucket, SessionInfo};
pub use set_watches_slices::{MalformedSetWatches, SetWatchesSlice, SetWatchesSlices};
pub use settings::{LocalSessions, Settings};
