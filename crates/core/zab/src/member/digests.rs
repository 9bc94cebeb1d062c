//! Settles disputes about the tree.
//!
//! A mismatch shows that two trees differ, not which one is wrong. A server that a quorum of
//! witnesses contradicts is repaired, also if it leads. Without such a quorum every server goes on
//! with its tree, and raises an alarm.

use proto::{ServerId, Zxid};

use super::comparison::{Comparison, Match};
use super::machine::{Member, Role};
use super::{Notice, Output};
use crate::ZabState;
use crate::disk::DiskCommand;
use crate::integrity::{Cause, EnsembleId};

/// How long a server waits for the digests of the others. It does not begin to serve meanwhile.
const INQUIRY_MS: i64 = 1000;

/// The digests of a member's tree.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Digests {
    /// The tree's digest now and at some zxids before, the newest first. Every server picks the
    /// same ones.
    pub recent: Vec<(Zxid, i64)>,
    /// Whether the latest digest that came with a transaction or snapshot differed from the tree's.
    pub differs: bool,
    /// Whether digests are turned off, so that nothing can ever be compared.
    pub are_disabled: bool,
    /// The end of the history, if no transaction up to there changes a node.
    pub unused_upto: Option<Zxid>,
}

/// What a member knows about its present tree.
#[derive(Debug, Clone, Default)]
pub(super) struct Verification {
    pub(super) digests: Digests,
    /// See [`super::Input::FailedCheck`].
    pub(super) has_failed_check: bool,
    dispute: Option<Dispute>,
}

/// A mismatch with a transaction or with another voter. Agreement before `zxid` proves nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dispute {
    Open {
        zxid: Zxid,
        until_ms: i64,
    },
    Unresolved {
        zxid: Zxid,
    },
    /// A quorum of witnesses has this server's tree.
    Won,
}

impl Verification {
    pub(super) fn deadline_ms(&self) -> Option<i64> {
        match self.dispute {
            Some(Dispute::Open { until_ms, .. }) => Some(until_ms),
            _ => None,
        }
    }

    fn last(&self) -> Zxid {
        self.digests.recent.first().map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }
}

impl Member {
    /// Whether this server waits for the digests of the others, and must not begin to serve.
    pub fn is_verifying(&self) -> bool {
        self.verification.deadline_ms().is_some()
    }

    /// Whether this server polls the voters for their digests.
    pub fn is_comparing(&self) -> bool {
        let is_unsettled = self.verification.dispute.is_some()
            || self.verification.has_failed_check
            || self.recovered.disputed_at.is_some()
            || self.copy_of().is_some()
            || self.repairs.is_unconfirmed();
        self.is_verifying() || (is_unsettled && self.zab_state() == ZabState::Broadcast)
    }

    /// Whether this server's tree is in doubt, and no quorum has decided.
    pub fn is_disputed(&self) -> bool {
        self.verification.dispute.is_some_and(|dispute| dispute != Dispute::Won)
    }

    /// Whether the last [`super::Input::Digests`] has shown a mismatch.
    pub fn knows_of_mismatch(&self) -> bool {
        self.verification.digests.differs
    }

    /// Whether this tree has differed from another, and no quorum has confirmed either since.
    pub(super) fn has_unsettled_difference(&self) -> bool {
        self.knows_of_mismatch() || self.recovered.disputed_at.is_some()
    }

    /// See [`super::Recovered::copy_of`].
    pub fn copy_of(&self) -> Option<ServerId> {
        self.recovered.copy_of
    }

    /// Judges the compared digests. Returns the cause if this server has to be repaired.
    pub(super) fn verify(&mut self, now_ms: i64, comparison: &Comparison) -> Option<Cause> {
        if let Some(Match::Different(zxid)) = comparison.quorum {
            return Some(Cause::Diverged(zxid));
        }
        let agreed = comparison.agreed();
        let is_shared = agreed == Some(self.verification.last()) || comparison.is_mismatch_common;
        if self.verification.has_failed_check && self.verification.digests.differs && is_shared {
            self.verification.has_failed_check = false;
            self.verification.dispute = Some(Dispute::Won);
            self.outputs.push_back(Output::Notice(Notice::DigestConfirmed));
        }
        self.confirm_new_tree(comparison);
        self.advance_dispute(now_ms, comparison);
        self.record_dispute(agreed);
        let is_disputed = self.is_disputed() || self.recovered.disputed_at.is_some();
        if let Role::Leading(leader) = &mut self.role {
            leader.set_disputed(is_disputed);
        }
        None
    }

    /// Keeps a dispute on disk until a quorum has this tree. The other side may stop, or this server may
    /// restart, while these files still hold the last right tree.
    fn record_dispute(&mut self, agreed: Option<Zxid>) {
        let disputed_at = match self.verification.dispute {
            Some(Dispute::Open { zxid, .. } | Dispute::Unresolved { zxid }) => Some(zxid),
            Some(Dispute::Won) | None => self.recovered.disputed_at,
        };
        let undecided = disputed_at.filter(|zxid| agreed < Some(*zxid));
        if std::mem::replace(&mut self.recovered.disputed_at, undecided) != undecided {
            self.outputs.push_back(Output::Disk(DiskCommand::PersistDispute(undecided)));
        }
    }

    fn advance_dispute(&mut self, now_ms: i64, comparison: &Comparison) {
        let dissents = |(voter, found): (&ServerId, &Match)| {
            matches!(found, Match::Different(_)) && self.has_same_history(*voter)
        };
        let has_mismatch = self.knows_of_mismatch() || comparison.servers.iter().any(dissents);
        let (next, notice) = match self.verification.dispute {
            _ if !has_mismatch => (None, None),
            // Without a role, a tree may still be replaced, and the voters may all be down.
            None if matches!(self.role, Role::Looking) => return,
            None => {
                self.probe.restart(now_ms);
                let zxid = self.verification.last();
                (Some(Dispute::Open { zxid, until_ms: now_ms + INQUIRY_MS }), None)
            }
            Some(Dispute::Open { zxid, .. } | Dispute::Unresolved { zxid })
                if comparison.agreed() >= Some(zxid) =>
            {
                (Some(Dispute::Won), Some(Notice::DigestConfirmed))
            }
            Some(Dispute::Open { zxid, until_ms }) if now_ms >= until_ms => {
                (Some(Dispute::Unresolved { zxid }), Some(Notice::DigestUnresolved))
            }
            Some(_) => return,
        };
        self.verification.dispute = next;
        self.outputs.extend(notice.map(Output::Notice));
    }

    /// Whether another digest of that voter is a dispute, and not another history with the same
    /// zxids. A mismatch in its own log shows that a tree is wrong, whichever history that is.
    fn has_same_history(&self, voter: ServerId) -> bool {
        let Some(status) = self.reports.last(voter).and_then(|it| it.status.as_ref()) else {
            return false;
        };
        let own_id = self.ensemble_id();
        let has_same_leader = self.zab_state() == ZabState::Broadcast
            && status.history_end.peer_epoch == i64::from(self.current_epoch().0);
        let has_same_id = own_id.is_some() && own_id == EnsembleId::confirmed(status.ensemble);
        has_same_leader || has_same_id || status.digest_differs
    }

    /// Ends the probation of a tree that came by snapshot or by a repair.
    fn confirm_new_tree(&mut self, comparison: &Comparison) {
        // Before the broadcast phase, the digests may still be those of the old tree.
        if self.zab_state() != ZabState::Broadcast || self.verification.has_failed_check {
            return;
        }
        let is_confirmed = comparison.agreed().is_some()
            || self.verification.digests.are_disabled
            || self.quorums.voters().into_iter().all(|voter| comparison.agrees_with(voter));
        if !is_confirmed {
            return;
        }
        self.repairs.confirmed();
        if self.recovered.copy_of.take().is_some() {
            self.outputs.push_back(Output::Disk(DiskCommand::ConfirmCopy));
        }
    }
}
