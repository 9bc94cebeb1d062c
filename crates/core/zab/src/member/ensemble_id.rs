//! Which ensemble id a member requires, assigns and stores.

use membership::Configuration;
use proto::ServerId;

use super::Output;
use super::machine::{Member, Role};
use crate::disk::DiskCommand;
use crate::integrity::EnsembleId;
use crate::{Epoch, Recovery};

impl Member {
    /// The ensemble id that this server requires of others. A damaged server accepts any.
    pub(super) fn own_ensemble(&self) -> Option<EnsembleId> {
        self.recovered.ensemble.filter(|_| self.recovered.integrity.has_usable_history())
    }

    /// The id of this server's ensemble, once it is confirmed.
    pub fn ensemble_id(&self) -> Option<u64> {
        EnsembleId::confirmed(self.own_ensemble())
    }

    /// The id to assign as a leader if no learner has one; 0 for none. A history that has had a
    /// leader gets one only if no server has an older one, which would then count as foreign.
    pub(super) fn new_ensemble_id(&self) -> u64 {
        let voters = self.quorums.voters();
        if self.current_epoch() == Epoch::ZERO {
            return self.settings.new_ensemble_id;
        }
        let has_none = |server: ServerId| server == self.me || self.without_id.contains(&server);
        let observers_have_none = Configuration::read(&self.config)
            .is_ok_and(|config| config.list().observers().all(|observer| has_none(observer.id)));
        let may_assign = observers_have_none && voters.into_iter().all(has_none);
        if may_assign { self.settings.new_ensemble_id } else { 0 }
    }

    /// Under a leader without an id, such as Java, a server keeps its own only if the epochs prove that
    /// no restore or recovery lies between. A gap has other causes too. Without an id, Java's rules
    /// hold until the next leader with an id passes it on.
    pub(super) fn give_up_id_beyond_restore(&mut self, epoch: Epoch) {
        let has_leader_without_id =
            self.learner().is_some_and(|(learner, _)| learner.leaders_ensemble().is_none());
        if has_leader_without_id
            && Recovery::may_separate(self.current_epoch().0.into(), epoch)
            && self.recovered.ensemble.is_some()
        {
            self.outputs.push_back(Output::Disk(DiskCommand::PersistEnsembleId(None)));
        }
    }

    /// Stores the id that the leader has announced: before the epoch, and confirmed after the
    /// establishment.
    pub(super) fn persist_ensemble_id(&mut self, is_established: bool) {
        let announced = match &self.role {
            Role::Leading(leader) => leader.ensemble(),
            Role::Learning { learner, .. } => learner.leaders_ensemble(),
            Role::Looking | Role::Draining => None,
        };
        let Some(mut id) = announced else { return };
        let known = self.recovered.ensemble;
        id.is_confirmed |= is_established || EnsembleId::confirmed(known) == Some(id.value);
        if known != Some(id) {
            self.outputs.push_back(Output::Disk(DiskCommand::PersistEnsembleId(Some(id))));
        }
    }
}
