//! Leader transfer: the leader lets all requests finish, then names its successor.
//!
//! ```text
//!  leader ── Prepare ──► learners    every server holds new requests back
//!  leader ◄── Ready ─── learners    all earlier ones are answered
//!  leader ── HandOver ─► learners    everything is committed; the successor begins an epoch
//! ```
//!
//! The successor goes through discovery and synchronization like an elected leader, so safety does
//! not depend on any of this. Because no request is in flight, clients can stay connected.

use std::collections::BTreeSet;

use proto::{ServerId, SessionId};

use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use super::{Ended, LearnerId, Output};
use crate::TransferError;
use crate::wire::{FromLeader, Transfer};

/// After this time the transfer is cancelled.
const PREPARE_MAX_MS: i64 = 1000;
/// How long learners that the successor does not need are waited for.
const LAGGARD_MAX_MS: i64 = 200;
/// How long the leader waits for its learners to leave, which shows that they know the successor.
const LEAVE_MAX_MS: i64 = 200;
/// Keeps a packet below any usable `jute.maxbuffer`.
const SESSIONS_PER_PACKET: usize = 256;

/// A transfer in progress.
#[derive(Debug, Clone)]
pub(super) struct Handoff {
    successor: ServerId,
    /// Whether this server stops afterwards, and so cannot be part of the successor's quorum.
    is_leaving: bool,
    step: Step,
    pub(super) due_ms: i64,
    prepared: BTreeSet<LearnerId>,
    ready: BTreeSet<LearnerId>,
    /// Requests of learners that are not waited for. They go on if the transfer is cancelled.
    deferred: Vec<Output>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    WaitingForAll,
    WaitingForQuorum,
    HandedOver,
}

impl Leader {
    /// Whether requests of this server's own clients have to wait.
    pub fn is_transferring(&self) -> bool {
        self.handoff.is_some()
    }

    pub(super) fn has_handed_over(&self) -> bool {
        self.handoff.as_ref().is_some_and(|handoff| handoff.step == Step::HandedOver)
    }

    pub(super) fn begin_transfer(
        &mut self,
        now_ms: i64,
        target: Option<ServerId>,
        is_leaving: bool,
    ) -> Result<(), TransferError> {
        if self.phase != Phase::Broadcasting {
            return Err(TransferError::NoLeader);
        }
        if self.is_changing() {
            return Err(TransferError::Busy);
        }
        let takes_part = |peer: &Peer| peer.supports_transfer() && self.is_alive(now_ms, peer);
        let prepared: BTreeSet<_> = self.learners(takes_part).into_iter().collect();
        if let Some(target) = target {
            self.check_target(now_ms, target)?;
        }
        let candidates = self.lags().filter(|(voter, _)| self.check_target(now_ms, *voter).is_ok());
        // As in an election, the highest id wins a tie.
        let rank = |(voter, lag): &(ServerId, i64)| (!self.given_way.contains(voter), -lag);
        let best = || candidates.max_by_key(rank).map(|(voter, _)| voter);
        let successor = target.or_else(best).filter(|_| self.is_quorum_of(&prepared, is_leaving));
        let successor = successor.ok_or(TransferError::NoQuorum)?;
        for learner in &prepared {
            self.send_packet(*learner, FromLeader::Transfer(Transfer::Prepare));
        }
        self.handoff = Some(Handoff {
            successor,
            is_leaving,
            step: Step::WaitingForAll,
            due_ms: now_ms + LAGGARD_MAX_MS,
            prepared,
            ready: BTreeSet::new(),
            deferred: Vec::new(),
        });
        Ok(())
    }

    /// The voters that could take over now without any client noticing. There is none while a voter
    /// has given way, or while a learner would close its clients for a transfer.
    pub fn quiet_successors(&self, now_ms: i64) -> Vec<ServerId> {
        let is_quiet = self.phase == Phase::Broadcasting
            && self.given_way.is_empty()
            && self.peers.values().all(|peer| peer.identity.is_none() || peer.supports_transfer());
        let is_fit = |voter: &ServerId| is_quiet && self.check_target(now_ms, *voter).is_ok();
        self.acknowledging(now_ms).filter(is_fit).collect()
    }

    fn follower(&self, server: ServerId) -> Option<(&LearnerId, &Peer)> {
        let follows =
            |peer: &Peer| peer.stage == Stage::Serving && peer.counted_as() == Some(server);
        self.peers.iter().find(|(_, peer)| follows(peer))
    }

    fn check_target(&self, now_ms: i64, target: ServerId) -> Result<(), TransferError> {
        let follower = self.follower(target).filter(|_| self.quorums.may_lead(target));
        let (_, peer) = follower.ok_or(TransferError::NotAFollower)?;
        if !peer.supports_transfer() {
            return Err(TransferError::TargetUnsupported);
        }
        let lags = peer.unacked.overdue(now_ms, PREPARE_MAX_MS).is_some();
        if lags || !self.is_alive(now_ms, peer) { Err(TransferError::TargetLags) } else { Ok(()) }
    }

    fn is_quorum_of(&self, learners: &BTreeSet<LearnerId>, is_leaving: bool) -> bool {
        let counted = |learner| self.peers.get(learner)?.counted_as();
        let mut servers: Vec<ServerId> = learners.iter().filter_map(counted).collect();
        if !is_leaving {
            servers.push(self.me);
        }
        self.quorums.committed().is_quorum(|server| servers.contains(&server))
    }

    pub(super) fn on_transfer(&mut self, now_ms: i64, learner: LearnerId, message: Transfer) {
        match (message, &mut self.handoff) {
            (Transfer::Request(target), _) => {
                if let Err(why) = self.begin_transfer(now_ms, target, false) {
                    self.send_packet(learner, FromLeader::Transfer(Transfer::Cancel(why)));
                }
            }
            (Transfer::Ready, Some(handoff)) if handoff.prepared.contains(&learner) => {
                handoff.ready.insert(learner);
            }
            // A late answer to a transfer that was cancelled.
            _ => {}
        }
    }

    /// Passes a learner's request on, unless it would keep a transfer from completing.
    pub(super) fn emit_request(&mut self, learner: LearnerId, request: Output) {
        match &mut self.handoff {
            Some(handoff)
                if handoff.step == Step::HandedOver
                    || handoff.ready.contains(&learner)
                    || !handoff.prepared.contains(&learner) =>
            {
                handoff.deferred.push(request);
            }
            _ => self.emit(request),
        }
    }

    /// Whether the successor has everything, and enough learners are ready.
    pub fn may_hand_over(&self) -> bool {
        let Some(handoff) = &self.handoff else { return false };
        let is_done = |learner: &LearnerId| {
            handoff.ready.contains(learner) || !self.peers.contains_key(learner)
        };
        let has_waited = match handoff.step {
            Step::WaitingForAll => handoff.prepared.iter().all(is_done),
            Step::WaitingForQuorum => true,
            Step::HandedOver => false,
        };
        let has_all = |(learner, peer): (&LearnerId, &Peer)| {
            handoff.ready.contains(learner) && peer.unacked.is_empty()
        };
        has_waited
            && self.outstanding.is_empty()
            && !self.is_handing_over()
            && self.quorums.may_lead(handoff.successor)
            && self.follower(handoff.successor).is_some_and(has_all)
            && self.is_quorum_of(&handoff.ready, handoff.is_leaving)
    }

    pub(super) fn hand_over(&mut self, now_ms: i64, owners: &[(SessionId, Option<LearnerId>)]) {
        if !self.may_hand_over() {
            return;
        }
        let handoff = self.handoff.as_mut().expect("only a running transfer may hand over");
        handoff.step = Step::HandedOver;
        handoff.due_ms = now_ms + LEAVE_MAX_MS;
        let successor = handoff.successor;
        for learner in handoff.prepared.clone() {
            // The successor does not know the owners, so it could not reject a stale connection.
            let elsewhere = owners.iter().filter(|(_, owner)| *owner != Some(learner));
            let elsewhere: Vec<SessionId> = elsewhere.map(|(session, _)| *session).collect();
            for sessions in elsewhere.chunks(SESSIONS_PER_PACKET) {
                let message = Transfer::Elsewhere(sessions.to_vec());
                self.send_packet(learner, FromLeader::Transfer(message));
            }
            self.send_packet(learner, FromLeader::Transfer(Transfer::HandOver(successor)));
        }
    }

    /// Reacts to a deadline, or to a learner that has left.
    pub(super) fn review_transfer(&mut self, now_ms: i64) {
        let Some(handoff) = &self.handoff else { return };
        let successor = handoff.successor;
        let is_due = now_ms >= handoff.due_ms;
        let have_left = !handoff.ready.iter().any(|learner| self.peers.contains_key(learner));
        match handoff.step {
            Step::HandedOver if is_due || have_left => self.end(Ended::Transferred(successor)),
            Step::HandedOver => {}
            _ if self.follower(successor).is_none() => self.cancel(TransferError::NotAFollower),
            Step::WaitingForQuorum if is_due => self.cancel(TransferError::TargetLags),
            Step::WaitingForAll if is_due => {
                let handoff = self.handoff.as_mut().expect("the transfer is still running");
                handoff.step = Step::WaitingForQuorum;
                handoff.due_ms += PREPARE_MAX_MS - LAGGARD_MAX_MS;
            }
            Step::WaitingForAll | Step::WaitingForQuorum => {}
        }
    }

    fn cancel(&mut self, why: TransferError) {
        let Some(handoff) = self.handoff.take() else { return };
        for learner in handoff.prepared {
            self.send_packet(learner, FromLeader::Transfer(Transfer::Cancel(why)));
        }
        for request in handoff.deferred {
            if let Output::Request(learner, _) | Output::Revalidate { learner, .. } = &request
                && self.peers.contains_key(learner)
            {
                self.emit(request);
            }
        }
        self.emit(Output::TransferFailed(why));
    }
}
