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
        // A learner's id stands for this history only if no restore can lie between their epochs.
        let identities = self.peers.values().filter_map(|peer| peer.identity);
        let of_learners = identities
            .filter(|it| !Recovery::may_separate(it.accepted.0.into(), self.own.current))
            .filter_map(|it| it.extension?.ensemble);
        let known: Vec<EnsembleId> = self.ensemble.into_iter().chain(of_learners).collect();
        let confirmed = known.iter().find(|id| id.is_confirmed).copied();
        let new = EnsembleId { value: self.new_ensemble_id, is_confirmed: false };
        let unconfirmed = Some(known.first().copied().unwrap_or(new)).filter(|id| id.value != 0);
        // An oracle may let each of two voters lead alone.
        let is_storable = self.quorums.alone().is_none()
            && self.is_quorum_with_me(|_, peer| extension(peer).is_some());
        self.ensemble = confirmed.or(unconfirmed.filter(|_| is_storable));
    }
}
