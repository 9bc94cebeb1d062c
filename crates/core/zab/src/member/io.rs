//! The settings, inputs and outputs of a member.

use proto::{ServerId, Zxid};
use thiserror::Error;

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
    /// An epoch that no earlier restore of the same data has used. The first leader of restored data
    /// begins above it.
    pub fresh_epoch: crate::Epoch,
    /// `leaderServes=no`.
    pub is_leader_without_clients: bool,
    /// The plaintext client port, which other servers show to operators; 0 for none.
    pub client_port: u16,
}

/// The inputs of a member.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// No disk write is in flight, and this is the durable state. Always the first input.
    Drained(Recovered),
    /// A notification came.
    Notification {
        /// The sender.
        from: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// The answer to [`Output::Confirm`].
    Confirmed {
        /// The server that was asked.
        from: ServerId,
        /// Its vote.
        notification: Notification,
    },
    /// There is an election connection to this server again.
    LinkUp(ServerId),
    /// Nothing answers at this server's election address.
    LinkDown(ServerId),
    /// The oracle of two voters (`oraclePath`) grants or revokes the right to decide alone. A grant
    /// must be renewed before it expires.
    Oracle {
        /// When the grant expires, counted from before the oracle was queried; a past time is a
        /// refusal.
        until_ms: i64,
    },
    /// The tree's current digests. Must precede the inputs that make the member send them.
    Digests(Digests),
    /// The tree contradicts the digest of a snapshot that was loaded or written.
    FailedCheck,
    /// The whole process has just stood still, as an otherwise idle thread has measured it. A server
    /// that is merely busy has no pauses.
    Paused {
        /// For how long, ms.
        paused_ms: i64,
    },
    /// A disk command has completed.
    Durable(Durable),
    /// For the leader, or a follower that is an observer master; ignored in other roles.
    Leader(leader::Input),
    /// For the learner; ignored in other roles.
    Learner(learner::Input),
    /// An operator wants another leader. See [`super::Member::transfer_failure`].
    Transfer {
        /// The successor; without one, the follower that is furthest ahead.
        target: Option<ServerId>,
        /// Whether this server is about to stop. It takes no further role then.
        is_leaving: bool,
    },
    /// While access control is enabled, servers without access control are neither elected nor
    /// served.
    AccessControl {
        /// Whether the tree's users and roles are enabled.
        is_enabled: bool,
    },
    /// Access control is still enabled after synchronizing with a leader that does not have it.
    LeaveLeaderWithoutAccessControl,
    /// The answer to [`Notice::Removed`].
    ClientsClosed,
    /// [`super::Member::poll_timeout`] has passed.
    Timeout,
}

/// The outputs of a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send a notification; only the newest for each server matters.
    Notify {
        /// The recipient.
        to: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// Connect to those voters that there is no election connection to.
    Reconnect,
    /// Ask for the vote of this server on a new connection to its listed address, and report it with
    /// [`Input::Confirmed`]. The request is repeated while it matters.
    Confirm(ServerId),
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
    /// A configuration was committed or proposed; the view has the current addresses.
    Reconfigured(View),
    /// The follower serves, and observers may learn from it: listen for them.
    ListenForObservers,
    /// An output of the leader, or of a follower's observer master.
    Leader(leader::Output),
    /// An output of the learner.
    Learner(learner::Output),
    /// The role is over: close its connections, stop serving, finish or drop what waits for the
    /// disk, forget what is not on it, and answer with [`Input::Drained`].
    Drain,
    /// An event to log.
    Notice(Notice),
}

/// What operators have to know about damaged, empty, diverged or sick servers.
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
    /// This server finds no leader, and takes no part with these voters of another ensemble.
    StaysOut {
        /// Those voters.
        others: Vec<ServerId>,
        /// The voters that do not answer. They may give one of the ensembles a quorum.
        absent: Vec<ServerId>,
    },
    /// This server has begun to ignore the votes of that one.
    Ignores(ServerId, Ignored),
    /// No voter is left to wait for, so this server votes for the best history although it is not intact.
    Supports {
        /// The server with the best history.
        candidate: ServerId,
        /// Where that server's history ends.
        zxid: Zxid,
    },
    /// A digest mismatch is not this server's fault: enough others have the same tree.
    DigestConfirmed,
    /// No majority agrees on a digest, so this server keeps its own tree.
    DigestUnresolved,
    /// The named server and this one have removed each other in two recoveries.
    RecoveredSeparately(ServerId),
    /// This server stands last in elections for a while.
    GaveWay(Sickness),
    /// This observer is no longer in the server list. The driver answers and closes its clients, and
    /// accepts none until the next role.
    Removed,
}

/// Why a server ignores a vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Ignored {
    /// The sender would let in those whom users and roles keep out.
    #[error("access control is enabled, and it does not enforce that")]
    NoAccessControl,
    /// The sender, or its candidate, has data of another ensemble.
    #[error("it is for another ensemble")]
    OtherEnsemble,
    /// The candidate's history has been replaced by a recovery.
    #[error("it is for data from before `oxkeeper member recover`")]
    BeforeRecovery,
    /// This server does not join a leader for a while.
    #[error("the last repair of this server has not helped, so the next one waits")]
    RepairPaused,
    /// The sender is about to leave its leader.
    #[error("a quorum waits for that leader in vain")]
    DesertedLeader,
}

/// Why a server gives way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Sickness {
    /// A quorum has waited for it in vain.
    #[error(
        "a quorum of voters has lost its heartbeats or waited for it in vain. Check its disk, its \
         quorum port, and its links and their MTU"
    )]
    Deserted,
    /// It was elected, and too few followers came.
    #[error("too few voters have joined it. Check its quorum port")]
    NotJoined,
    /// Its disk has not finished a write.
    #[error("its disk is full or slow")]
    Disk,
    /// Its process often stands still.
    #[error(
        "its process stands still for over a third of the time, and the other voters do not. Check \
         its CPU limit, swapping and the load of its host"
    )]
    Starved,
}

/// What matters of a role after its end, above all for whether its clients can stay connected.
#[derive(Debug, Clone, Copy, Default)]
pub struct EndedRole {
    /// Its epoch.
    pub epoch: crate::Epoch,
    /// The last time at which its leader, or as a leader its quorum, was certainly reachable.
    pub contact_ms: i64,
    /// Whether it was cut off from a quorum within the last heartbeat timeout.
    pub was_cut_off: bool,
    /// How long it had been waiting for its own disk, ms. For a leader, 0 until it exceeds `syncLimit`.
    pub disk_lag_ms: i64,
    /// See [`crate::wire::Upstream::logs_session_moves`].
    pub logs_session_moves: bool,
}
