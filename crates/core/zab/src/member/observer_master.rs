//! Connects the learner of a follower to its [`ObserverMaster`].

use super::Output;
use super::machine::{Member, Role};
use crate::history::History;
use crate::learner;
use crate::observer_master::ObserverMaster;
use crate::wire::{FromLeader, Upstream};

impl Member {
    /// The observer master, while this server is a follower that has one.
    pub fn observer_master(&self) -> Option<&ObserverMaster> {
        match &self.role {
            Role::Learning { observers, .. } => observers.as_deref(),
            _ => None,
        }
    }

    /// As [`Member::observer_master`], mutable.
    pub(super) fn observers(&mut self) -> Option<&mut ObserverMaster> {
        match &mut self.role {
            Role::Learning { observers, .. } => observers.as_deref_mut(),
            _ => None,
        }
    }

    /// Passes an input to the learner, and the resulting commits to its observers.
    pub(super) fn learn(&mut self, now_ms: i64, input: learner::Input, history: &dyn History) {
        let Role::Learning { leader, learner, observers } = &mut self.role else { return };
        if let learner::Input::Packet(FromLeader::LeaderInfo { extension, .. }) = &input {
            // If the last repair replayed the log, doing so again would give the same tree.
            let prefers_snapshot =
                self.repairs.is_repeated() && !self.recovered.integrity.has_usable_history();
            learner.compare_histories(*leader, *extension, prefers_snapshot, history);
        }
        let designated_leader = match &input {
            learner::Input::Packet(FromLeader::CommitAndActivate { designated_leader, .. }) => {
                Some(*designated_leader)
            }
            _ => None,
        };
        learner.handle(now_ms, input);
        if let Some(observers) = observers {
            observers.commit(learner.committed(), designated_leader, history);
        }
    }

    /// Clients are served from now on, and observers, too.
    pub(super) fn open_observer_master(&mut self, now_ms: i64) {
        if let Role::Learning { learner, observers: Some(observers), .. } = &mut self.role {
            let upstream = Upstream { detection_ms: learner.detection_ms(), ..learner.upstream() };
            observers.open(now_ms, learner.epoch(), learner.leaders_ensemble(), upstream);
            self.outputs.push_back(Output::ListenForObservers);
        }
    }
}
