//! Which learners enforce users and roles.

use proto::ServerId;

use super::Closed;
use super::machine::Leader;
use super::peer::{Identity, Peer};

fn has_access_control(identity: &Identity) -> bool {
    identity.extension.is_some()
}

impl Leader {
    pub(crate) fn has_access_control_at(&self, server: ServerId) -> bool {
        self.identities().any(|identity| identity.server == server && has_access_control(&identity))
    }

    /// The connected learners that do not enforce users and roles.
    pub(crate) fn servers_without_access_control(&self) -> impl Iterator<Item = ServerId> {
        self.identities()
            .filter(|identity| !has_access_control(identity))
            .map(|identity| identity.server)
    }

    pub(crate) fn close_without_access_control(&mut self, now_ms: i64) {
        let lacks_it =
            |peer: &Peer| peer.identity.is_some_and(|identity| !has_access_control(&identity));
        for learner in self.learners(lacks_it) {
            self.close(learner, Closed::NoAccessControl);
            self.end_if_quorum_lost(now_ms);
        }
    }
}
