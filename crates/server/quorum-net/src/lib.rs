//! The connections between the servers of an ensemble, compatible with Java 3.5 to 3.9.
//!
//! [`ElectionPort`] carries votes between all servers. A leader or observer master serves learners
//! on a [`LearnerPort`]; a learner has a [`LeaderLink`]. The protocol is in `zab`; this crate has
//! only sockets and threads.
//!
//! Every connection has a reader thread and a writer thread, which emit events to a callback. The
//! callback may call into this crate, but must not wait for a thread that is in `stop`. A
//! [`Reactor`] can take over reading; `stop` waits for it too, so a callback that runs on the
//! reactor must not call `stop`.
//!
//! Invariant: only starting, stopping and [`ElectionPort::forward`] block the caller.
//!
//! Invariant: after `stop` returns, nothing is sent, received or accepted. Only the writer to a learner can
//! still run, and finish a report of its progress; learner ids are never reused.

mod accept;
mod backpressure;
mod connect;
mod election;
mod handshake_slots;
mod inbound;
mod leader_link;
mod learners;
mod member_hosts;
mod out_buffer;
mod reactor;
mod read_buffer;
mod sasl;
mod sender;
mod shutdown;
mod stream;
mod thread_group;
mod tls;
mod tracker;
mod transfer;

pub use accept::PortError;
pub use election::{
    ElectionEvent, ElectionPort, ElectionSettings, ForwardError, MemberStream, query_vote,
};
pub use leader_link::{HistorySink, LeaderEvent, LeaderLink, LeaderLinkSettings};
pub use learners::{
    HistorySource, LearnerEvent, LearnerPort, LearnerPortError, LearnerPortSettings,
};
pub use member_hosts::MemberHosts;
pub use reactor::{Reactor, ReadHalf, ReadStatus};
pub use sasl::QuorumSasl;
pub use tls::{QuorumKeys, QuorumTls};
