//! Test only: wrong answers to NEWLEADER, which the simulator has to find. See [`planted!`].

use proto::planted;

use super::machine::{Learner, Phase};
use crate::disk::DiskCommand;

impl Learner {
    /// Persists the epoch without waiting for the history.
    pub(super) fn planted_newleader(&mut self) {
        planted!(NewLeaderBeforeSnapshot => self.staged_snapshot = None);
        planted!(NewLeaderBeforeSnapshot => self.durable = self.durable.min(self.received));
        self.install_staged_snapshot();
        self.phase = Phase::CompletingEpoch;
        self.submit_to_disk(DiskCommand::PersistCurrentEpoch(self.epoch));
        planted!(NewLeaderAckedEarly => {
            self.current = self.epoch;
            self.complete();
        });
    }
}
