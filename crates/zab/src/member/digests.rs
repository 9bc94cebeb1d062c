//! Digest mismatches, resolved by majority.
//!
//! A mismatch shows that two trees differ, not which one is wrong. So the voters exchange their
//! digests at the same zxid. A server that a quorum contradicts is repaired, also if it leads.
//! Without such a quorum all servers continue.

use proto::Zxid;

use super::machine::{Member, Role};
use super::voter_status::{Present, Report};
use super::{Notice, Output};
use crate::integrity::{Cause, EnsembleId, Integrity};
use crate::learner;
use crate::wire::Status;

/// How long a server waits for the digests of the others. It accepts no clients meanwhile.
const INQUIRY_MS: i64 = 1000;
/// The time between two inquiries: after a mismatch, every transaction is likely to have one.
pub const INQUIRY_BACKOFF_MS: i64 = 5000;
/// Java servers cannot be asked, and raise false alarms. This is the minimum interval between
/// repairs on their evidence alone.
const UNPROVEN_REPAIR_BACKOFF_MS: i64 = 24 * 3_600_000;

/// The digests of a member's tree.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Digests {
    /// Its digest now and at some zxids before, the newest first. Every server picks the same ones.
    pub recent: Vec<(Zxid, i64)>,
    /// Whether the latest digest that came with a transaction or snapshot was another one.
    pub differs: bool,
    /// Whether its log shows that the mismatch came from a leader's digests, not from its snapshot.
    pub is_inherited: bool,
}

/// What a member is doing about its digests.
#[derive(Debug, Clone, Default)]
pub(super) struct Verification {
    pub(super) digests: Digests,
    /// The server started with a mismatch, and no server has confirmed its tree yet.
    pub(super) is_unverified: bool,
    inquiry: Option<Inquiry>,
    next_inquiry_ms: Option<i64>,
    next_unproven_repair_ms: Option<i64>,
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

    /// The next role asks again, if there is reason to.
    pub(super) fn abandon_inquiry(&mut self) {
        self.inquiry = None;
    }

    /// The tree is going to be replaced.
    pub(super) fn reset(&mut self) {
        let next_unproven_repair_ms = self.next_unproven_repair_ms;
        *self = Verification { next_unproven_repair_ms, ..Verification::default() };
    }

    fn last(&self) -> Zxid {
        self.digests.recent.first().map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }
}

/// The result of comparing this server's digests with those of the reachable servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Comparison {
    /// The newest zxid at which a quorum has one digest, and whether this server has it too.
    majority: Option<(Zxid, bool)>,
    /// Whether any server has another digest.
    is_contradicted: bool,
    /// Whether a quorum has a mismatch, and none of it another tree than this server.
    is_common: bool,
    /// Whether the digests of its last epoch come from a tree that was outvoted.
    is_log_disproved: bool,
}

impl Comparison {
    pub(super) fn of(own: &Digests, ensemble: Option<EnsembleId>, present: &Present<'_>) -> Self {
        let digest_at = |report: &Report, zxid: Zxid| {
            let status = report.status.as_ref().filter(|status| {
                status.integrity == Integrity::Intact
                    && !EnsembleId::conflict(status.ensemble, ensemble)
            })?;
            status.digests.iter().find(|(at, _)| *at == zxid).map(|(_, digest)| *digest)
        };
        let majority = own.recent.iter().find_map(|&(zxid, own)| {
            let mut digests = present.iter().filter_map(|(_, report)| digest_at(report, zxid));
            let is_majority =
                |digest: &i64| present.is_quorum(|r| digest_at(r, zxid) == Some(*digest));
            digests.find(is_majority).map(|digest| (zxid, digest == own))
        });
        let contradicts = |report: &Report| {
            let mut common = own.recent.iter();
            let newest = common.find_map(|&(zxid, own)| Some(digest_at(report, zxid)? != own));
            newest.unwrap_or(false)
        };
        let has_mismatch =
            |report: &Report| report.status.as_ref().is_some_and(|s| s.digest_differs);
        let disproves_log = |status: &Status| {
            let Integrity::Damaged { had: Some(had) } = status.integrity else { return false };
            status.has_wrong_digests
                && !EnsembleId::conflict(status.ensemble, ensemble)
                && own.recent.first().is_some_and(|(last, _)| last.epoch() == had.zxid.epoch())
        };
        Comparison {
            majority,
            is_log_disproved: present
                .iter()
                .any(|(_, report)| report.status.as_ref().is_some_and(disproves_log)),
            is_contradicted: present.iter().any(|(_, report)| contradicts(report)),
            is_common: present.is_quorum(|report| has_mismatch(report) && !contradicts(report)),
        }
    }
}

impl Member {
    /// Whether it waits for the digests of the others, and must accept no clients.
    pub fn is_verifying(&self) -> bool {
        self.verification.inquiry.is_some()
    }

    /// Whether a mismatch would make it ask the others now.
    pub fn would_verify(&self, now_ms: i64) -> bool {
        matches!(self.role, Role::Leading(_) | Role::Learning { .. })
            && self.recovered.integrity == Integrity::Intact
            && !self.verification.is_unverified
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
            self.inquire(now_ms, self.verification.last());
        }
    }

    /// Asks the voters whether they agree with this server's tree at `zxid` or later.
    pub(super) fn inquire(&mut self, now_ms: i64, zxid: Zxid) {
        self.verification.inquiry = Some(Inquiry { zxid, until_ms: now_ms + INQUIRY_MS });
        self.probe.restart(now_ms);
    }

    /// Returns the cause if this server has to be repaired.
    pub(super) fn verify(&mut self, now_ms: i64, comparison: Comparison) -> Option<Cause> {
        let verification = &self.verification;
        let agreed = match comparison.majority {
            Some((zxid, false)) => return Some(Cause::Diverged(zxid)),
            Some((zxid, true)) => Some(zxid),
            None => None,
        };
        if verification.is_unverified {
            let inquiry = verification.inquiry;
            // The mismatch may be later than an older digest that all have in common.
            let since = inquiry.map_or(verification.last(), |inquiry| inquiry.zxid);
            // The same mismatch on most servers has one cause, and it is not their disks.
            if agreed >= Some(since) || comparison.is_common {
                self.verification.is_unverified = false;
                self.end_inquiry(now_ms, Notice::DigestConfirmed);
                if matches!(self.role, Role::Learning { .. }) {
                    self.stop_following(now_ms, learner::Ended::Repaired);
                }
                return None;
            }
            let is_over = inquiry.is_some_and(|inquiry| now_ms >= inquiry.until_ms);
            return is_over.then_some(Cause::InconsistentFiles);
        }
        match verification.inquiry {
            Some(inquiry) if agreed >= Some(inquiry.zxid) => {
                self.end_inquiry(now_ms, Notice::DigestConfirmed);
            }
            Some(inquiry) if now_ms >= inquiry.until_ms => {
                if self.defers_to_leader(now_ms) {
                    return Some(Cause::Diverged(inquiry.zxid));
                }
                self.end_inquiry(now_ms, Notice::DigestUnresolved);
            }
            None if comparison.is_contradicted && agreed.is_none() => self.begin_inquiry(now_ms),
            _ => {}
        }
        None
    }

    /// All voters are present, none can confirm this server's tree, and there is no leader without
    /// its history. It goes on with that tree if its log, or a server that was outvoted, shows that a
    /// leader caused the mismatch.
    pub(super) fn accept_inherited_mismatch(&mut self, now_ms: i64, comparison: Comparison) {
        let is_inherited = self.verification.digests.is_inherited || comparison.is_log_disproved;
        if is_inherited && !comparison.is_contradicted {
            self.verification.is_unverified = false;
            self.end_inquiry(now_ms, Notice::DigestUnresolved);
        }
    }

    /// Voters that cannot be asked for their digest are taken to agree with the leader.
    fn defers_to_leader(&mut self, now_ms: i64) -> bool {
        let Role::Learning { leader, .. } = self.role else { return false };
        let sides_with_leader = |voter| {
            let has_no_status =
                self.peers.last(voter).is_some_and(|report| report.status.is_none());
            voter == leader || (has_no_status && !self.election.is_down(voter))
        };
        let verification = &self.verification;
        let defers = verification.digests.differs
            && verification.next_unproven_repair_ms.is_none_or(|at_ms| now_ms >= at_ms)
            && self.quorums.committed().is_quorum(sides_with_leader);
        if defers {
            self.verification.next_unproven_repair_ms = Some(now_ms + UNPROVEN_REPAIR_BACKOFF_MS);
        }
        defers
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
