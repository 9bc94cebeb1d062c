//! Log lines name a learner by its `myid` and address, not by the number of its connection. The
//! timeline has those that join and those that are lost.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use membership::Membership;
use proto::ServerId;
use quorum_net::LearnerEvent;
use tracing::info;
use zab::leader::LearnerId;
use zab::wire::FromLearner;

use crate::observe::events::{EventType, Events, Level};

type Names = BTreeMap<LearnerId, Learner>;

#[derive(Debug)]
struct Learner {
    address: SocketAddr,
    server: Option<ServerId>,
    /// Whether the end of its connection is an event.
    has_joined: bool,
}

#[derive(Debug)]
pub(super) struct LearnerNames {
    names: Mutex<Names>,
    events: Arc<Events>,
}

impl LearnerNames {
    pub(super) fn new(events: Arc<Events>) -> Self {
        LearnerNames { names: Mutex::default(), events }
    }

    /// Logs connects and disconnects.
    pub(super) fn observe(&self, event: &LearnerEvent) {
        match event {
            LearnerEvent::Connected(learner, address) => {
                self.lock().insert(
                    *learner,
                    Learner { address: *address, server: None, has_joined: false },
                );
            }
            LearnerEvent::Packets(learner, packets) => {
                let (role, info) = match packets.first() {
                    Some(FromLearner::FollowerInfo { info, .. }) => ("follower", info),
                    Some(FromLearner::ObserverInfo { info, .. }) => ("observer", info),
                    _ => return,
                };
                self.lock().entry(*learner).and_modify(|known| known.server = info.server);
                info!("Connection from {} as {role}", self.of(*learner));
            }
            LearnerEvent::Disconnected(learner, why) => {
                info!("Connection from {} closed: {why}", self.of(*learner));
                self.lost(*learner, why);
                self.lock().remove(learner);
            }
            _ => {}
        }
    }

    pub(super) fn of(&self, learner: LearnerId) -> String {
        match self.lock().get(&learner).map(|known| (known.address, known.server)) {
            Some((address, Some(server))) => format!("server {server} ({address})"),
            Some((address, None)) => address.to_string(),
            None => "a server that has disconnected".to_owned(),
        }
    }

    pub(super) fn joined(&self, learner: LearnerId, list: &Membership) {
        if self.set_joined(learner, true) == Some(false) {
            let server = self.lock().get(&learner).and_then(|known| known.server);
            let is_listed = server.is_some_and(|id| list.members.contains_key(&id));
            let remark = if is_listed { "" } else { ", which is not in the server list" };
            let message = format!("In sync with {}{remark}", self.of(learner));
            self.events.record(EventType::MemberBack, Level::Info, message);
        }
    }

    pub(super) fn lost(&self, learner: LearnerId, why: &dyn Display) {
        if self.set_joined(learner, false) == Some(true) {
            let message = format!("Lost {}: {why}", self.of(learner));
            self.events.record(EventType::MemberLost, Level::Warning, message);
        }
    }

    /// The learners leave because this server's role ends, so they are not lost.
    pub(super) fn dismiss_all(&self) {
        self.lock().values_mut().for_each(|learner| learner.has_joined = false);
    }

    /// Notes whether a learner has joined. Returns the earlier value; `None` for an unknown
    /// learner.
    fn set_joined(&self, learner: LearnerId, has_joined: bool) -> Option<bool> {
        Some(std::mem::replace(&mut self.lock().get_mut(&learner)?.has_joined, has_joined))
    }

    pub(super) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, Names> {
        self.names.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
