//! Keeps servers that do not enforce users and roles out of an ensemble that has them enabled.

use membership::Configuration;
use proto::ServerId;

use super::machine::{Member, Role};
use super::voters::Report;
use crate::{ServerState, learner};

/// A leader that this server has left because it lacks access control.
#[derive(Debug, Clone, Copy)]
pub(super) struct LeftLeader {
    leader: ServerId,
    /// Until when this server stays away from that leader.
    until_ms: i64,
}

impl Member {
    /// The members that this leader does not know to have access control. It cannot see the observers
    /// of an observer master, which refuses them itself.
    pub fn without_access_control(&self) -> Vec<ServerId> {
        let Some(leader) = self.leader() else { return Vec::new() };
        let mut servers: Vec<ServerId> = self.quorums.voters().into_iter().collect();
        if let Ok(config) = Configuration::read(&self.config)
            && !self.settings.is_observer_master
        {
            servers.extend(config.list().observers().map(|observer| ServerId(observer.id.0)));
        }
        servers.retain(|server| *server != self.me && !leader.has_access_control_at(*server));
        servers.extend(leader.servers_without_access_control());
        servers.sort_unstable();
        servers.dedup();
        servers
    }

    pub(super) fn enforce_access_control(&mut self, now_ms: i64) {
        if !self.needs_access_control {
            return;
        }
        match &mut self.role {
            Role::Leading(leader) => leader.close_without_access_control(now_ms),
            Role::Learning { observers: Some(observers), .. } => {
                observers.close_without_access_control();
            }
            _ => {}
        }
    }

    /// Whether to ignore a server because it lacks access control. An established leader is
    /// followed once in a while all the same: it may know that access control was disabled.
    pub(super) fn is_barred(&self, from: ServerId, report: &Report) -> bool {
        let was_left = self
            .left_leader
            .is_some_and(|left| left.leader == from && report.at_ms < left.until_ms);
        self.needs_access_control
            && (report.state == ServerState::Looking || was_left)
            && report.status.is_none()
    }

    /// Leaves a leader without access control, for long enough that it loses its quorum if the
    /// other followers leave too.
    pub(super) fn leave_leader(&mut self, now_ms: i64) {
        let Some((_, leader)) = self.learner() else { return };
        let limits = self.settings.limits;
        let until_ms = now_ms + limits.init_ms() + limits.sync_ms();
        self.left_leader = Some(LeftLeader { leader, until_ms });
        self.stop_following(now_ms, learner::Ended::NoAccessControl);
    }
}
