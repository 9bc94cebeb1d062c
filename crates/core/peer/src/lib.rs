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
//!
//! Start with `io.rs`, then `peer/`, which wires together the parts in the other folders.

pub mod auth;
pub mod changes;
mod clickhouse;
mod disk;
mod ensemble;
mod io;
mod output;
mod peer;
pub mod read;
mod sessions;
mod settings;
mod write;

pub use clickhouse::{Effects, reads_features};
pub use disk::log_batch::LogBatch;
pub use ensemble::{EnsembleSettings, NotKept, Reconfigure};
pub use io::{
    CloseReason, CommittedVersion, ConnId, Connect, Forwarded, Input, IoBatch, IoItem, Notice, Now,
    Output, RequestBatch, Restored, StorageCommand,
};
pub use output::batch_capacity::take_with_capacity;
pub use output::fan_out::EventCursor;
pub use output::frame::Frame;
pub use output::send_queue::{SendQueue, SharedBytes, Splice};
pub use peer::Peer;
pub use read::fence::{Fence, Route};
pub use read::linearizable::{Admission, BarrierQueue, BarrierTicket, LinearizableReads};
pub use read::set_watches_slices::{MalformedSetWatches, SetWatchesSlice, SetWatchesSlices};
pub use sessions::table::{ExpiryBucket, SessionInfo};
pub use settings::{LocalSessions, Settings};
pub use write::memory_budget::{OUT_OF_MEMORY, PeerMemory, first_change_bytes};
pub use write::quota::fits_quota;
pub use zab::history::Snapshot;
