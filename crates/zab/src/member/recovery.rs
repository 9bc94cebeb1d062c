//! Keeps the servers from before and after a [`Recovery`] apart. The later one always wins, whoever
//! has a quorum.

use membership::Configuration;
use proto::ServerId;

use super::machine::{Member, Role};
use super::voter_status::Report;
use crate::Recovery;
use crate::history::History;
use crate::integrity::{Cause, Integrity};
use crate::wire::Notification;

const ANNOUNCE_INTERVAL_MS: i64 = 1000;

/// The servers that a recovery has removed. They may have a leader, and then ask nobody.
#[derive(Debug, Clone, Default)]
pub(super) struct FormerMembers {
    servers: Vec<ServerId>,
    due_ms: i64,
}

impl FormerMembers {
    pub(super) fn due_ms(&self) -> Option<i64> {
        (!self.servers.is_empty()).then_some(self.due_ms)
    }
}

impl Member {
    /// Makes it send its status to these servers, which a recovery has removed.
    pub fn with_former_members(mut self, servers: Vec<ServerId>) -> Self {
        self.former.servers = servers;
        self
    }

    pub(super) fn announce_recovery_if_due(&mut self, now_ms: i64, history: &dyn History) {
        if self.former.due_ms().is_none_or(|due_ms| now_ms < due_ms) {
            return;
        }
        self.former.due_ms = now_ms + ANNOUNCE_INTERVAL_MS;
        self.former.servers.retain(|server| !self.quorums.is_voter(*server));
        for server in self.former.servers.clone() {
            self.send_status(server, false, history);
        }
    }

    /// Acts on a notification from a recovered ensemble that this server is not yet part of. Returns
    /// whether the notification must be dropped.
    pub(super) fn meet_recovery(
        &mut self,
        now_ms: i64,
        from: ServerId,
        notification: &Notification,
        history: &dyn History,
    ) -> bool {
        let (own, integrity) = (self.recovered.ensemble, self.recovered.integrity);
        let theirs = notification.status.as_ref().and_then(|status| Recovery::of(status.ensemble));
        let Some(recovery) = theirs.filter(|_| theirs != Recovery::of(own)) else { return false };
        if matches!(self.role, Role::Draining) || !self.is_listed(from) {
            return true;
        }
        let is_replaced = recovery.replaces(own, self.current_epoch());
        if is_replaced && integrity.has_usable_history() {
            self.begin_repair(now_ms, Cause::Recovered(from), history);
            return true;
        }
        let list = notification.config.as_ref().and_then(|text| Configuration::read(text).ok());
        if list.is_some_and(|list| self.may_join(&list, is_replaced)) {
            return false;
        }
        self.peers.expire(from);
        if integrity == Integrity::New {
            self.begin_repair(now_ms, Cause::MetHistory(from), history);
        }
        true
    }

    /// Whether a vote is for a history from before this server's recovery. Java states no id.
    pub(super) fn predates_recovery(&self, report: &Report) -> bool {
        let Some(recovery) = Recovery::of(self.recovered.ensemble) else { return false };
        report.vote.is_some_and(|(_, end)| end.peer_epoch < recovery.epoch().0.into())
    }

    fn is_listed(&self, server: ServerId) -> bool {
        self.consulted_quorums().is_voter(server)
            || Configuration::read(&self.config).is_ok_and(|config| config.is_observer(server))
    }

    fn may_join(&self, theirs: &Configuration, is_replaced: bool) -> bool {
        if self.view.is_some() {
            return !is_replaced || theirs.list().members.contains_key(&self.me);
        }
        // With the recovered data and the old static list, removed servers would be a second quorum.
        theirs.verifier().voters() == self.quorums.committed().voters()
    }
}
