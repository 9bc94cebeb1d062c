//! The bytes that servers exchange, as Java 3.5 to 3.9 writes and reads them.
//!
//! The election port carries an [`InitialMessage`] and then [framed](ElectionFrames)
//! [`Notification`]s. The quorum port carries [`QuorumPacket`]s, one after the other without
//! lengths; [`FromLeader`] and [`FromLearner`] are their decoded forms. With SASL a few
//! [`QuorumAuthPacket`]s come before either.
//!
//! Decoding never panics. What a peer may send wrong is one [`Error`].
//!
//! Source: `QuorumCnxManager`, `FastLeaderElection`, `Leader`, `LearnerHandler`, `Learner`.

mod auth_id_cache;
mod error;
mod extension;
mod forwarding;
mod frame;
mod from_leader;
mod from_learner;
mod initial_message;
mod learner_info;
mod notification;
mod packet;
mod quorum_auth;
mod sessions;
mod transfer;

pub use auth_id_cache::AuthIdCache;
pub use error::Error;
pub use extension::{Extension, Health, Status, Upstream};
pub use forwarding::{FORWARDING_TAG, Forwarding, Ticket};
pub use frame::{ELECTION_MESSAGE_MAX_BYTES, ElectionFrames, put_election_frame};
pub use from_leader::{FromLeader, ProposedTxn};
pub use from_learner::{ForwardedRequest, FromLearner};
pub use initial_message::{
    ANONYMOUS_OBSERVER, HANDSHAKE_ADDRESSES_MAX_BYTES, HostPort, InitialMessage,
};
pub use learner_info::{CUMULATIVE_ACKS_VERSION, LearnerInfo, PROTOCOL_VERSION};
pub use membership::ConfigText;
pub use notification::Notification;
pub use packet::{Decoded, PacketKind, QuorumPacket, put_packet};
pub use quorum_auth::{QuorumAuthPacket, QuorumAuthStatus};
pub use sessions::{Touched, decode_touched, encode_touched};
pub use transfer::Transfer;

/// Bytes that are passed on without being looked at; cheap to clone. They may be a part of a larger
/// buffer, which lives as long as they do.
pub type Payload = bytes::Bytes;
