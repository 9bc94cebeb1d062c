//! Settles disputes about the tree.
//!
//! A mismatch shows that two trees differ, not which one is wrong. A server that a quorum of
//! witnesses contradicts is repaired, also if it leads. Without such a quorum every server keeps
//! its tree, and none copies it to another.

use std::collections::BTreeMap;

use proto::{ServerId, Zxid};

use super::comparison::{Comparison, Match};
use super::machine::{Member, Role};
use super::{Notice, Output};
use crate::ZabState;
use crate::disk::DiskCommand;
use crate::integrity::{Cause, EnsembleId, Integrity};
use crate::leader::Doubts;

/// How long a server waits for the digests of the others. It accepts no clients meanwhile.
const INQUIRY_MS: i64 = 1000;
/// The time between two inquiries: after a mismatch, every transaction is likely to have one.
pub const INQUIRY_BACKOFF_MS: i64 = 5000;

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
    /// The voters that had another digest, and where. One that stops does not end the dispute.
    dissent: BTreeMap<ServerId, Zxid>,
    inquiry: Option<Inquiry>,
    next_inquiry_ms: Option<i64>,
    /// The outcome that was logged last.
    reported: Option<Notice>,
}

#[derive(Debug, Clone, Copy)]
struct Inquiry {
    /// Agreement before this zxid proves nothing.
    zxid: Zxid,
    until_ms: i64,
}

impl Verification {
    pub(super) fn deadline_ms(&self) -> Option<i64> {
        self.inquiry.map(|inquiry| inquiry.until_ms)
    }

    /// Ends the inquiry without a result. The next role asks again if the mismatch remains.
    pub(super) fn abandon_inquiry(&mut self) {
        self.inquiry = None;
    }

    fn last(&self) -> Zxid {
        self.digests.recent.first().map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }
}

impl Member {
    /// Whether this server waits for the digests of the others, and must accept no clients.
    pub fn is_verifying(&self) -> bool {
        self.verification.inquiry.is_some()
    }

    /// Whether this server polls the voters for their digests.
    pub fn is_comparing(&self) -> bool {
        let is_unsettled = self.is_disputed()
            || self.verification.has_failed_check
            || self.copy_of().is_some()
            || self.repairs.is_unconfirmed();
        self.is_verifying() || (is_unsettled && self.zab_state() == ZabState::Broadcast)
    }

    /// Whether a voter has another tree, and no quorum has decided between them.
    pub fn is_disputed(&self) -> bool {
        !self.verification.dissent.is_empty()
    }

    /// See [`super::Recovered::copy_of`].
    pub fn copy_of(&self) -> Option<ServerId> {
        self.recovered.copy_of
    }

    /// Whether a mismatch would make this server ask the voters for their digests now.
    pub fn would_verify(&self, now_ms: i64) -> bool {
        matches!(self.role, Role::Leading(_) | Role::Learning { .. })
            && self.recovered.integrity == Integrity::Intact
            && !self.is_verifying()
            && self.verification.next_inquiry_ms.is_none_or(|at_ms| now_ms >= at_ms)
    }

    pub(super) fn digests(&mut self, now_ms: i64, digests: Digests) {
        self.verification.digests = digests;
        if self.verification.digests.differs {
            self.begin_inquiry(now_ms);
        }
    }

    fn begin_inquiry(&mut self, now_ms: i64) {
        if self.would_verify(now_ms) {
            let zxid = self.verification.last();
            let until_ms = now_ms + INQUIRY_MS;
            self.verification.inquiry = Some(Inquiry { zxid, until_ms });
            self.probe.restart(now_ms);
        }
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
            self.end_inquiry(now_ms, Notice::DigestConfirmed);
        }
        self.note_dissent(comparison);
        self.confirm_new_tree(comparison);
        match self.verification.inquiry {
            Some(inquiry) if agreed >= Some(inquiry.zxid) => {
                self.end_inquiry(now_ms, Notice::DigestConfirmed);
            }
            Some(inquiry) if now_ms >= inquiry.until_ms => {
                self.end_inquiry(now_ms, Notice::DigestUnresolved);
            }
            None if self.is_disputed() => self.begin_inquiry(now_ms),
            _ => {}
        }
        None
    }

    fn note_dissent(&mut self, comparison: &Comparison) {
        for (&voter, &found) in &comparison.servers {
            match found {
                Match::Different(zxid) if self.can_dispute(voter) => {
                    self.verification.dissent.insert(voter, zxid);
                }
                Match::Same(zxid) if self.verification.dissent.get(&voter) <= Some(&zxid) => {
                    self.verification.dissent.remove(&voter);
                }
                _ => {}
            }
        }
        self.verification.dissent.retain(|voter, zxid| {
            let has_given_up = self.peers.last(*voter).is_some_and(|report| !report.is_intact());
            self.quorums.is_voter(*voter) && !has_given_up && comparison.agreed() < Some(*zxid)
        });
    }

    /// Whether another digest of that voter is a dispute, and not another history with the same
    /// zxids. A mismatch in its own log shows that a tree is wrong, whichever history that is.
    fn can_dispute(&self, voter: ServerId) -> bool {
        let Some(status) = self.peers.last(voter).and_then(|report| report.status.as_ref()) else {
            return false;
        };
        let own_id = EnsembleId::confirmed(self.own_ensemble());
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

    /// Tells a leader whether it may copy its tree.
    pub(super) fn update_doubts(&mut self) {
        let is_disputed = self.is_disputed();
        let Role::Leading(leader) = &mut self.role else { return };
        let own = self.recovered.copy_of.map(|_| self.me);
        leader.set_doubts(Doubts { is_disputed, copies: self.peers.copies().chain(own).collect() });
    }

    fn end_inquiry(&mut self, now_ms: i64, outcome: Notice) {
        let verification = &mut self.verification;
        verification.inquiry = None;
        verification.next_inquiry_ms = Some(now_ms + INQUIRY_BACKOFF_MS);
        if verification.reported.replace(outcome.clone()).as_ref() != Some(&outcome) {
            self.outputs.push_back(Output::Notice(outcome));
        }
    }
}
