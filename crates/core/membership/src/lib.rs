//! Ensemble membership: the servers, their addresses and the quorum rules.
//!
//! A [`Membership`] is the list as files, clients and servers write it down, a [`Configuration`]
//! the same with its quorums. Where clients may change it (`reconfigEnabled`), a member keeps a
//! [`View`]: what is committed and what was proposed last. [`change`] computes the next one from a
//! reconfig request.
//!
//! Source: `QuorumPeerConfig.parseDynamicConfig`, `QuorumPeer.QuorumServer`, `QuorumMaj`,
//! `QuorumHierarchical`.

mod change;
mod config_text;
mod configuration;
mod java_string;
mod member;
mod membership;
mod properties;
pub mod quorum;
mod server_line;
mod view;

pub use change::{ChangeRules, change};
pub use config_text::ConfigText;
pub use configuration::{Configuration, Unreadable};
pub use java_string::trim;
pub use member::{ListenAddress, Member, PeerAddress, Role};
pub use membership::{Membership, MembershipError, Quorum, ReadOptions};
pub use properties::{Entry, MalformedEscape, Properties};
pub use view::View;
