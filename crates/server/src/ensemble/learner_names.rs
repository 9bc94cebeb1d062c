//! Log lines name a learner by its `myid` and address, not by the number of its connection.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use proto::ServerId;
use quorum_net::LearnerEvent;
use tracing::info;
use zab::leader::LearnerId;
use zab::wire::FromLearner;

type Names = BTreeMap<LearnerId, (SocketAddr, Option<ServerId>)>;

#[derive(Debug, Default)]
pub(super) struct LearnerNames(Mutex<Names>);

impl LearnerNames {
    /// Logs connects and disconnects.
    pub(super) fn observe(&self, event: &LearnerEvent) {
        match event {
            LearnerEvent::Connected(learner, address) => {
                self.lock().insert(*learner, (*address, None));
            }
            LearnerEvent::Packets(learner, packets) => {
                let (role, info) = match packets.first() {
                    Some(FromLearner::FollowerInfo { info, .. }) => ("follower", info),
                    Some(FromLearner::ObserverInfo { info, .. }) => ("observer", info),
                    _ => return,
                };
                self.lock().entry(*learner).and_modify(|(_, server)| *server = info.server);
                info!("Connection from {} as {role}", self.of(*learner));
            }
            LearnerEvent::Disconnected(learner, why) => {
                info!("Connection from {} closed: {why}", self.of(*learner));
                self.lock().remove(learner);
            }
            _ => {}
        }
    }

    pub(super) fn of(&self, learner: LearnerId) -> String {
        match self.lock().get(&learner) {
            Some((address, Some(server))) => format!("server {server} ({address})"),
            Some((address, None)) => address.to_string(),
            None => "a server that has disconnected".to_owned(),
        }
    }

    pub(super) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, Names> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
