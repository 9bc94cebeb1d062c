//! The parts that only a member of an ensemble has: its role, and what it keeps between two roles.

pub(crate) mod digests;
pub(crate) mod kept_clients;
pub(crate) mod leading;
pub(crate) mod learning;
pub(crate) mod read_only;
pub(crate) mod reconfigure;
pub(crate) mod session_moves;
pub(crate) mod session_queues;
mod touched_sessions;

use membership::View;
use membership::quorum::Quorums;
use proto::ServerId;
use zab::member;
use zab::member::Recovered;
use zab::wire::ConfigText;

use crate::ensemble::leading::Leading;
use crate::ensemble::learning::Learning;

pub use kept_clients::NotKept;
pub use reconfigure::Reconfigure;

/// The ensemble settings of a member.
#[derive(Debug, Clone)]
pub struct EnsembleSettings {
    /// This server.
    pub me: ServerId,
    /// Its timeouts and limits.
    pub member: member::Settings,
    /// The quorum rules.
    pub quorums: Quorums,
    /// The list of members, for `/zookeeper/config` and for the others.
    pub config: ConfigText,
    /// The stored view, if dynamic reconfiguration is enabled. It overrides the two fields above.
    pub view: Option<View>,
    /// The servers that `member recover` has removed.
    pub former_members: Vec<ServerId>,
    /// What the disk has.
    pub recovered: Recovered,
    /// How long a server looks for a leader before it answers reads without one
    /// (`readonlymode.enabled`), ms; `None` for never.
    pub read_only_after_ms: Option<i64>,
}

/// What the member does for clients.
#[derive(Debug)]
pub(crate) enum Role {
    /// Nothing: there is no leader.
    Idle,
    Leading(Leading),
    Learning(Learning),
}

impl Role {
    /// Whether clients are served.
    pub(crate) fn is_serving(&self) -> bool {
        match self {
            Role::Idle => false,
            Role::Leading(leading) => leading.is_serving(),
            Role::Learning(learning) => learning.is_serving(),
        }
    }

    /// Whether the role does not serve yet, but may once all commits are applied.
    pub(crate) fn may_begin_serving(&self) -> bool {
        match self {
            Role::Idle => false,
            Role::Leading(leading) => leading.may_begin_serving(),
            Role::Learning(learning) => learning.may_begin_serving(),
        }
    }
}
