//! The metrics of elections, proposals and commits.

use std::sync::atomic::{AtomicI64, AtomicU8, Ordering::Relaxed};

use peer::{Notice, Output};
use zab::ServerState;
use zab::leader::Ended;
use zab::wire::FromLearner;

use super::summary::share;
use super::{Advanced, Basic, Counter, Metrics, Runs};
use crate::clock::Clock;

/// Marks an unset timestamp.
const NEVER: i64 = -1;

/// The role and timestamps that the ensemble metrics depend on.
#[derive(Debug)]
pub(super) struct Role {
    /// The number of its [`ServerState`].
    state: AtomicU8,
    looking_since_ms: AtomicI64,
    last_election_ms: AtomicI64,
    unavailable_since_ms: AtomicI64,
    /// When this learner sent ACKEPOCH, which starts its synchronization.
    epoch_acked_ms: AtomicI64,
}

impl Default for Role {
    fn default() -> Self {
        Role {
            state: AtomicU8::new(ServerState::Looking as u8),
            looking_since_ms: AtomicI64::new(NEVER),
            last_election_ms: AtomicI64::new(0),
            unavailable_since_ms: AtomicI64::new(NEVER),
            epoch_acked_ms: AtomicI64::new(NEVER),
        }
    }
}

impl Metrics {
    /// Records the start of an election.
    pub(crate) fn looking(&self, clock: &Clock) {
        let now_ms = clock.monotonic_ms();
        self.count(Counter::LookingCount, 1);
        self.role.state.store(ServerState::Looking as u8, Relaxed);
        self.role.looking_since_ms.store(now_ms, Relaxed);
        // Keep the earlier timestamp if the server is already unavailable.
        let since = &self.role.unavailable_since_ms;
        let _ = since.compare_exchange(NEVER, now_ms, Relaxed, Relaxed);
    }

    pub(crate) fn last_election_ms(&self) -> i64 {
        self.role.last_election_ms.load(Relaxed)
    }

    /// Updates the ensemble metrics for an output of the peer.
    pub(crate) fn member_output(&self, output: &Output, clock: &Clock) {
        match output {
            Output::Drain => self.looking(clock),
            Output::Lead | Output::Follow { .. } => {
                self.proposal_sizes.reset();
                if let Some(took_ms) = since(&self.role.looking_since_ms, clock) {
                    self.role.last_election_ms.store(took_ms, Relaxed);
                    self.basic(Basic::ElectionTime).add(took_ms);
                }
            }
            Output::Serve(state) if *state != ServerState::Looking => {
                self.role.state.store(*state as u8, Relaxed);
                let Some(took_ms) = since(&self.role.unavailable_since_ms, clock) else { return };
                self.basic(Basic::UnavailableTime).add(took_ms);
                if *state == ServerState::Leading {
                    self.basic(Basic::LeaderUnavailableTime).add(took_ms);
                }
                let synced = match state {
                    ServerState::Observing => Basic::ObserverSyncTime,
                    _ => Basic::FollowerSyncTime,
                };
                if let Some(took_ms) = since(&self.role.epoch_acked_ms, clock) {
                    self.basic(synced).add(took_ms);
                }
            }
            Output::ToLeader(FromLearner::AckEpoch { .. }) => {
                self.role.epoch_acked_ms.store(clock.monotonic_ms(), Relaxed);
            }
            Output::Notice(Notice::LeadingEnded(Ended::DisloyalVoter(_))) => {
                self.count(Counter::QuitLeadingDueToDisloyalVoter, 1);
            }
            _ => {}
        }
    }

    /// Records were proposed here, or came from the leader.
    pub(super) fn member_proposed(&self, count: usize, age_ms: i64) {
        if self.leads() {
            self.count(Counter::ProposalCount, count as i64);
        } else if self.learns() {
            self.count(Counter::LearnerProposalReceivedCount, count as i64);
        }
        if self.is(ServerState::Following) {
            self.advanced(Advanced::ProposalLatency).add_times(age_ms.max(0), count);
        }
    }

    /// Records a round of commits that took `took_ms` to apply (`CommitProcessor`).
    pub(super) fn member_applied(&self, committed: usize, waiting: usize, took_ms: i64) {
        // Commits are applied immediately, so they have no queueing time.
        let processed = match (self.leads(), self.learns()) {
            (true, _) => Advanced::LocalWriteCommittedTimeMs,
            (_, true) => Advanced::ServerWriteCommittedTimeMs,
            _ => return,
        };
        self.count(Counter::RequestCommitQueued, committed as i64);
        self.basic(Basic::CommitCommitProcReqQueued).add(committed as i64);
        self.basic(Basic::WriteCommitProcReqQueued).add(waiting as i64);
        self.basic(Basic::WriteCommitProcIssued).add(committed as i64);
        self.basic(Basic::CommitProcessTime).add(took_ms);
        self.basic(Basic::WriteBatchTimeInCommitProcessor).add(took_ms);
        self.advanced(Advanced::WriteFinalProcTimeMs)
            .add_times(share(took_ms, committed), committed);
        self.advanced(processed).add_times(took_ms, committed);
    }

    /// Records the write latencies of a learner's clients. A leader records them on commit.
    pub(crate) fn member_wrote(&self, waited_ms: &Runs) {
        if self.learns() {
            self.advanced(Advanced::WriteCommitprocTimeMs).add_runs(waited_ms);
        }
    }

    /// Records transactions that were committed `waited_ms` after their proposal.
    pub(super) fn member_committed(&self, count: usize, waited_ms: i64, age_ms: i64) {
        if self.leads() {
            self.count(Counter::CommitCount, count as i64);
            self.advanced(Advanced::QuorumAckLatency).add_times(waited_ms, count);
            self.advanced(Advanced::WriteCommitprocTimeMs).add_times(waited_ms, count);
        } else if self.learns() {
            self.count(Counter::LearnerCommitReceivedCount, count as i64);
            self.advanced(Advanced::CommitPropagationLatency).add_times(age_ms.max(0), count);
        }
    }

    /// Records transactions that became durable after `took_ms`, which is when a voter ACKs them.
    pub(super) fn member_logged(&self, count: usize, took_ms: i64) {
        if self.leads() || self.is(ServerState::Following) {
            self.advanced(Advanced::ProposalAckCreationLatency).add_times(took_ms, count);
        }
    }

    /// Whether this server prepares transactions: a leader or a standalone server.
    pub(super) fn prepares(&self) -> bool {
        self.leads() || self.role.unavailable_since_ms.load(Relaxed) == NEVER && !self.learns()
    }

    fn leads(&self) -> bool {
        self.is(ServerState::Leading)
    }

    pub(super) fn learns(&self) -> bool {
        self.is(ServerState::Following) || self.is(ServerState::Observing)
    }

    fn is(&self, state: ServerState) -> bool {
        self.role.state.load(Relaxed) == state as u8
    }
}

/// Clears a timestamp and returns its age.
fn since(moment_ms: &AtomicI64, clock: &Clock) -> Option<i64> {
    let since_ms = moment_ms.swap(NEVER, Relaxed);
    (since_ms != NEVER).then(|| clock.monotonic_ms() - since_ms)
}

#[cfg(test)]
mod tests {
    use config::MetricsProvider;
    use proto::ServerId;

    use super::*;

    #[test]
    fn a_leader_that_a_voter_leaves_is_counted() {
        let metrics = Metrics::new(MetricsProvider::Default);
        let clock = Clock::start();
        let ended = |why| Output::Notice(Notice::LeadingEnded(why));
        metrics.member_output(&ended(Ended::ZxidRollover), &clock);
        metrics.member_output(&ended(Ended::DisloyalVoter(ServerId(1))), &clock);
        let count = &metrics.counters[Counter::QuitLeadingDueToDisloyalVoter as usize];
        assert_eq!(count.load(Relaxed), 1);
    }
}
