//! An ensemble member: how each role handles elections, packets and clients.
//!
//! [`zab::member::Member`] decides who leads and what is committed. Here its outputs meet the
//! pipeline: a leader proposes what clients and learners ask for, a learner passes requests on and
//! answers when their transactions come back.
//!
//! Invariant: the tree holds only what is committed, apart from what was found on the disk at the
//! start, which no client sees before a leader has confirmed it. Invariant: nothing of a role
//! outlives it but committed and undecided transactions, and the clients that are kept.

mod digests;
mod disk;
mod kept_clients;
mod leading;
mod learning;
mod observer_master;
mod reconfigure;
mod resume;
mod roles;
mod session_moves;
mod session_queues;
mod touched_sessions;
mod transfer;

use std::collections::VecDeque;

use membership::View;
use membership::quorum::Quorums;
use proto::{ServerId, Zxid};
use zab::member::{Member, Recovered};
use zab::wire::ConfigText;
use zab::{ServerState, Timeline, member};

use crate::Output;
use kept_clients::KeptClients;
pub use kept_clients::NotKept;
use leading::Leading;
use learning::Learning;
use reconfigure::Changes;
pub use reconfigure::Reconfigure;
pub(crate) use session_moves::{Destination, SessionMove};
use session_queues::SessionQueues;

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

/// The part of a peer that only members of an ensemble have.
#[derive(Debug)]
pub(crate) struct Ensemble {
    pub(crate) member: Member,
    pub(crate) role: Role,
    /// Everything up to here may be applied.
    pub(crate) committed: Zxid,
    /// The end of the history that the disk has last reported as durable.
    pub(crate) durable: Zxid,
    /// The outputs of the ensemble role, in order.
    pub(crate) wants: VecDeque<Output>,
    timeline: Timeline,
    /// The history that is to replace the present one, while a snapshot of it comes in.
    staged: Option<Timeline>,
    me: ServerId,
    /// Epochs and integrity as the disk has them.
    recovered: Recovered,
    /// The tree is being reloaded, and may be empty meanwhile.
    is_reloading: bool,
    read_only: ReadOnly,
    queues: SessionQueues,
    kept: KeptClients,
    changes: Changes,
}

/// Serving without a leader (`ReadOnlyZooKeeperServer`).
#[derive(Debug)]
struct ReadOnly {
    after_ms: Option<i64>,
    /// When it begins; `None` while there is a role, or when it has begun.
    due_ms: Option<i64>,
    is_on: bool,
}

/// What the member does for clients.
#[derive(Debug)]
pub(crate) enum Role {
    /// Nothing: there is no leader.
    Idle,
    Leading(Leading),
    Learning(Learning),
}

impl Ensemble {
    pub(crate) fn new(settings: EnsembleSettings, timeline: Timeline, now_ms: i64) -> Self {
        let EnsembleSettings { me, member, quorums, config, recovered, .. } = settings;
        let kept = KeptClients::new(member.limits);
        let member = match settings.view {
            Some(view) => Member::dynamic(me, member, view),
            None => Member::new(me, member, quorums, config),
        };
        let after_ms = settings.read_only_after_ms;
        let due_ms = after_ms.map(|after_ms| now_ms + after_ms);
        Ensemble {
            member: member.with_former_members(settings.former_members),
            role: Role::Idle,
            committed: timeline.snapshot().0.max(recovered.position.committed),
            durable: timeline.last(),
            wants: VecDeque::new(),
            timeline,
            staged: None,
            me,
            recovered,
            is_reloading: false,
            read_only: ReadOnly { after_ms, due_ms, is_on: false },
            queues: SessionQueues::default(),
            kept,
            changes: Changes::default(),
        }
    }

    /// Whether reads are answered without a leader.
    pub(crate) fn is_read_only(&self) -> bool {
        self.read_only.is_on
    }

    /// Whether clients are served.
    pub(crate) fn is_serving(&self) -> bool {
        match &self.role {
            Role::Idle => false,
            Role::Leading(leading) => leading.is_serving,
            Role::Learning(learning) => learning.is_serving,
        }
    }

    /// The end of what this server has, durable or not.
    pub(crate) fn last(&self) -> Zxid {
        self.staged.as_ref().unwrap_or(&self.timeline).last()
    }

    pub(crate) fn state(&self) -> ServerState {
        self.member.state()
    }

    /// The durable state while no disk write is in flight.
    fn recovered(&self) -> Recovered {
        let mut recovered = self.recovered;
        recovered.position.last = self.timeline.last();
        recovered.position.committed = self.committed.min(self.timeline.last());
        recovered
    }
}
