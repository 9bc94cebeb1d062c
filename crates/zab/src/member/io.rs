use proto::{ServerId, Zxid};

use super::{Digests, Recovered};
use crate::disk::{DiskCommand, Durable};
use crate::integrity::Integrity;
use crate::wire::Notification;
use crate::{Limits, election, leader, learner};
use membership::View;

/// The settings of a member.
#[derive(Debug, Clone, Copy, Default)]
pub struct Settings {
    /// For elections.
    pub election: election::Settings,
    /// For leading and following.
    pub limits: Limits,
    /// Whether observers learn from this server while it follows (`observerMasterPort`).
    pub is_observer_master: bool,
    /// A random number: the id of the ensemble, should this server be the one to assign it. With 0
    /// it assigns none.
    pub new_ensemble_id: u64,
}

/// The inputs of a member.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// Nothing is on its way to the disk, and this is what it has. The first input of all.
    Drained(Recovered),
    /// A notification came.
    Notification {
        /// Who sent it.
        from: ServerId,
        /// What it says.
        notification: Notification,
    },
    /// There is an election connection to this server again.
    LinkUp(ServerId),
    /// Nothing answers at this server's election address.
    LinkDown(ServerId),
    /// The oracle of two voters speaks (`oraclePath`): this server may decide without the other, or not
    /// any more. To be repeated before the time is over.
    Oracle {
        /// Until when it may, counted from before the oracle was asked; a time in the past says no.
        until_ms: i64,
    },
    /// What the tree's digests are now. Comes before the inputs that make the member tell them.
    Digests(Digests),
    /// A disk command has completed.
    Durable(Durable),
    /// For the leader, or a follower that is an observer master; ignored in other roles.
    Leader(leader::Input),
    /// For the learner; ignored in other roles.
    Learner(learner::Input),
    /// [`super::Member::poll_timeout`] has passed.
    Timeout,
}

/// The outputs of a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send a notification; only the newest for each server matters.
    Notify {
        /// To whom.
        to: ServerId,
        /// What.
        notification: Notification,
    },
    /// Connect to those voters that there is no election connection to.
    Reconnect,
    /// The role begins: listen for learners.
    Lead,
    /// The role begins: connect to the leader and report it with
    /// [`learner::Input::Connected`] or [`learner::Input::Disconnected`].
    Follow {
        /// The leader.
        leader: ServerId,
        /// How long to wait before connecting, because earlier attempts have failed.
        backoff_ms: i64,
    },
    /// A disk command.
    Disk(DiskCommand),
    /// The configuration changed, or one is on its way: this is where everybody is now.
    Reconfigured(View),
    /// The follower serves, and observers may learn from it: listen for them.
    ListenForObservers,
    /// What the leader wants, or a follower for its observers.
    Leader(leader::Output),
    /// What the learner wants.
    Learner(learner::Output),
    /// The role is over: close its connections, stop serving, finish or drop what waits for the
    /// disk, forget what is not on it, and answer with [`Input::Drained`].
    Drain,
    /// Something for the log.
    Notice(Notice),
}

/// What operators have to know about damaged, empty or diverged servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// There is no election because too few servers can trust their history.
    Waiting {
        /// The voters that do not answer. Any of them may have what the others lack.
        absent: Vec<ServerId>,
        /// The voters that abstain, this server among them.
        abstaining: Vec<(ServerId, Integrity)>,
        /// The voters whose data is of another ensemble than this server's, or than each other's.
        foreign: Vec<ServerId>,
    },
    /// All voters are present, so this server votes for the best history although it is not sound.
    Supports {
        /// Who has it.
        candidate: ServerId,
        /// Where it ends.
        zxid: Zxid,
    },
    /// A digest mismatch is not this server's fault: enough others have the same.
    DigestConfirmed,
    /// No majority says which tree is right, so this server goes on with its own.
    DigestUnresolved,
}
