//! Keeps the servers from before and after a [`Recovery`] apart. A later recovery of any
//! server in its list binds a server, whoever has a quorum, once the listed address has confirmed it.

use membership::Configuration;
use proto::{ServerId, Zxid};

use super::machine::{Member, Role};
use super::{Notice, Output};
use crate::history::History;
use crate::integrity::{Cause, Integrity};
use crate::wire::Notification;
use crate::{Epoch, Recovery};

const ANNOUNCE_INTERVAL_MS: i64 = 1000;
const LOG_RIVAL_INTERVAL_MS: i64 = 60_000;

/// The servers that a recovery has removed. They may have a leader, and then ask nobody.
#[derive(Debug, Clone, Default)]
pub(super) struct FormerMembers {
    servers: Vec<ServerId>,
    due_ms: i64,
    log_rival_due_ms: i64,
}

impl FormerMembers {
    pub(super) fn due_ms(&self) -> Option<i64> {
        (!self.servers.is_empty()).then_some(self.due_ms)
    }
}

impl Member {
    /// Makes this member send its status to these servers, which a recovery has removed.
    pub fn with_former_members(mut self, servers: Vec<ServerId>) -> Self {
        self.former.servers = servers;
        self
    }

    /// Every survivor calls the servers that a recovery has removed, since the others may be down.
    pub(super) fn note_former_members(&mut self, before: &Configuration) {
        let Some(list) = self.view.as_ref().map(|view| view.committed().list()) else { return };
        if Recovery::has_kept(self.me, list) {
            let old = before.list().members.keys();
            self.former.servers.extend(old.filter(|server| !list.members.contains_key(server)));
        }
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
        let own = self.recovered.ensemble;
        let integrity = self.recovered.integrity;
        let Some(recovery) = recovery_of(notification) else { return false };
        if Some(recovery) == Recovery::of(own) {
            return false;
        }
        if matches!(self.role, Role::Draining) {
            return true;
        }
        let list = notification.config.as_ref().and_then(|text| Configuration::read(text).ok());
        if !self.is_listed(from) {
            let has_removed_me =
                list.is_some_and(|config| !config.list().members.contains_key(&self.me));
            if has_removed_me && self.former.servers.contains(&from) {
                self.log_rival(now_ms, from);
            }
            return true;
        }
        if self.is_newly_replaced_by(recovery) {
            // The sender may be a rehearsal on another host, which uses the id of a member.
            self.outputs.push_back(Output::Confirm(from));
            return true;
        }
        let is_replaced = recovery.replaces(own, self.current_epoch());
        // Recovered files without an id may be of any ensemble. They stop this member, but only an
        // operator can tell that they should replace its data.
        let may_be_foreign = is_replaced && !recovery.is_origin_of(own);
        if !may_be_foreign && list.is_some_and(|list| self.may_join(&list, is_replaced)) {
            return false;
        }
        self.reports.expire(from);
        if integrity == Integrity::New && !integrity.is_restored(own) {
            self.begin_repair(now_ms, Cause::MetHistory(from), history);
        }
        true
    }

    /// The server at the listed address of `from` has answered [`Output::Confirm`].
    pub(super) fn confirmed(
        &mut self,
        now_ms: i64,
        from: ServerId,
        answer: &Notification,
        history: &dyn History,
    ) {
        if let Some(recovery) = recovery_of(answer)
            && self.is_newly_replaced_by(recovery)
            && self.is_listed(from)
            && !matches!(self.role, Role::Draining)
        {
            self.begin_repair(now_ms, Cause::Recovered(from, recovery.epoch()), history);
        }
    }

    fn is_newly_replaced_by(&self, recovery: Recovery) -> bool {
        recovery.replaces(self.recovered.ensemble, self.current_epoch())
            && self.recovered.integrity.awaited() < Some(recovery.epoch())
    }

    /// Logs that `rival` and this server were recovered separately. Neither gives way, because the
    /// later recovery may have the older data.
    fn log_rival(&mut self, now_ms: i64, rival: ServerId) {
        if now_ms >= self.former.log_rival_due_ms {
            self.former.log_rival_due_ms = now_ms + LOG_RIVAL_INTERVAL_MS;
            self.outputs.push_back(Output::Notice(Notice::RecoveredSeparately(rival)));
        }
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

fn recovery_of(notification: &Notification) -> Option<Recovery> {
    Recovery::of(notification.status.as_ref()?.ensemble)
}

/// A recovered list counts only from a sender with the recovered history. Any other sender does not
/// set the receiver aside, which could then elect a leader of that list in an old epoch.
pub(super) fn drop_second_hand_list(notification: &mut Notification) {
    let Some(status) = &notification.status else { return };
    let Some(config) = &notification.config else { return };
    let listed = Epoch::of(Zxid(config.version().unwrap_or(0)));
    if Recovery::may_separate(status.history_end.peer_epoch, listed) {
        notification.config = None;
        notification.proposed = None;
    }
}
