//! The connections between the servers of an ensemble, as Java 3.5 to 3.9 makes and expects them.
//!
//! [`ElectionPort`] carries votes between all servers for as long as they live. While a server
//! leads, its [`LearnerPort`] serves those that follow; a server that follows has a [`LeaderLink`].
//! What the bytes mean is known by `zab`; here are sockets and threads only.
//!
//! Every connection has a thread that reads and one that writes. What happens is told to a
//! callback on these threads. It may call anything here, but must never wait for somebody who is
//! inside of `stop`. A [`Reactor`] may read in place of a thread; `stop` waits for it, too, so what is
//! told there must not call that.
//!
//! Invariant: but for starting and stopping nothing here makes its caller wait.
//! Invariant: after `stop` has returned nothing is told, sent or taken any more.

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
pub use election::{ElectionEvent, ElectionPort, ElectionSettings};
pub use leader_link::{HistorySink, LeaderEvent, LeaderLink, LeaderLinkSettings};
pub use learners::{
    HistorySource, LearnerEvent, LearnerPort, LearnerPortError, LearnerPortSettings,
};
pub use member_hosts::MemberHosts;
pub use reactor::{Reactor, ReadHalf, ReadStatus};
pub use sasl::QuorumSasl;
pub use tls::{QuorumKeys, QuorumTls};
