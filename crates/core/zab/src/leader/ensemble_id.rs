//! Which ensemble id a leader announces, see [`EnsembleId`].

use super::machine::Leader;
use super::peer::Peer;
use crate::integrity::EnsembleId;
use crate::wire::Extension;
use crate::{PeerMisbehaved, Recovery};

impl Leader {
    /// Sets this server's ensemble id, and the id to assign if no server has one; 0 assigns none.
    pub(crate) fn set_ensemble(&mut self, own: Option<EnsembleId>, new_id: u64) {
        self.ensemble = own;
        self.new_ensemble_id = new_id;
    }

    /// The ensemble id that this leader has announced.
    pub fn ensemble(&self) -> Option<EnsembleId> {
        self.ensemble
    }

    pub(super) fn check_ensemble(&self, learner: Option<Extension>) -> Result<(), PeerMisbehaved> {
        let theirs = EnsembleId::confirmed(learner.and_then(|learner| learner.ensemble));
        match theirs.zip(EnsembleId::confirmed(self.ensemble)) {
            Some((theirs, ours)) if theirs != ours => {
                Err(PeerMisbehaved::OtherEnsemble { theirs, ours })
            }
            _ => Ok(()),
        }
    }

    /// Chooses the id once a quorum has connected. An id that is not confirmed is announced only if
    /// a quorum can store it: Java servers cannot, and would let a later leader assign another one.
    pub(super) fn choose_ensemble_id(&mut self) {
        let extension = |peer: &Peer| peer.identity.and_then(|identity| identity.extension);
        let identities = self.peers.values().filter_map(|peer| peer.identity);
        let with_id = Vec::from_iter(
            identities.filter_map(|it| Some((it.accepted, it.extension?.ensemble?))),
        );
        // A learner's id stands for this history only if no restore can lie between their epochs. It
        // may still be this history's, so none is assigned beside it.
        let of_learners = with_id
            .iter()
            .filter(|(accepted, _)| !Recovery::may_separate(accepted.0.into(), self.own.current));
        let known = Vec::from_iter(self.ensemble.into_iter().chain(of_learners.map(|(_, id)| *id)));
        let confirmed = known.iter().find(|id| id.is_confirmed).copied();
        let may_assign = self.new_ensemble_id != 0 && with_id.is_empty();
        let new =
            may_assign.then_some(EnsembleId { value: self.new_ensemble_id, is_confirmed: false });
        let unconfirmed = known.first().copied().or(new);
        // An oracle may let each of two voters lead alone.
        let is_storable = self.quorums.alone().is_none()
            && self.is_quorum_with_me(|_, peer| extension(peer).is_some());
        self.ensemble = confirmed.or(unconfirmed.filter(|_| is_storable));
    }
}
