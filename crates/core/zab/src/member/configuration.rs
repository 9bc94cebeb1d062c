//! Dynamic reconfiguration in a member, which alone owns the configuration.
//!
//! Invariant: without `reconfigEnabled`, the server list never changes.

use std::borrow::Cow;

use proto::ServerId;

use super::machine::{Member, Role};
use super::{Notice, Output};
use crate::disk::DiskCommand;
use crate::wire::{ConfigText, Notification};
use crate::{election, learner};
use membership::quorum::Quorums;
use membership::{Configuration, View};

/// How long a removed observer may take to answer the requests of its clients.
const REMOVAL_WAIT_MAX_MS: i64 = 5000;

impl Member {
    /// A configuration was proposed. Its voters also take part in elections from now on.
    pub(super) fn see(&mut self, now_ms: i64, proposed: Configuration) {
        let Some(view) = &mut self.view else { return };
        let before = view.last_seen().version();
        view.see(proposed);
        if view.last_seen().version() != before {
            self.view_changed(now_ms);
        }
    }

    /// Activates a configuration; returns the previous one if this one is new.
    pub(super) fn activate(&mut self, now_ms: i64, next: Configuration) -> Option<Configuration> {
        let before = self.view.as_mut()?.activate(next)?;
        self.note_former_members(&before);
        self.view_changed(now_ms);
        Some(before)
    }

    fn view_changed(&mut self, now_ms: i64) {
        let Some(view) = self.view.clone() else { return };
        self.quorums = view.quorums();
        self.config = view.committed().text().clone();
        self.advertised = None;
        self.configure_election(now_ms);
        if let Some(observers) = self.observers() {
            observers.configure(view.last_seen().text().clone());
        }
        self.outputs.push_back(Output::Disk(DiskCommand::PersistView(view.clone())));
        self.outputs.push_back(Output::Reconfigured(view));
    }

    pub(super) fn configure_election(&mut self, now_ms: i64) {
        let Some(view) = &self.view else { return };
        let observes = view.committed().is_observer(self.me);
        let mut quorums = self.quorums.clone();
        let config = self.config.clone();
        if let Some(advertised) = &self.advertised {
            quorums = quorums.with_advertised(advertised.verifier().clone());
        }
        let proposed = self.advertised.as_ref().or(view.pending()).map(|next| next.text().clone());
        let quorums = Box::new(quorums);
        let input = election::Input::Configured { quorums, config, proposed, observes };
        self.election.handle(now_ms, input);
    }

    /// The configurations whose voters this server asks for their status. A server that cannot
    /// trust its history, and has no vote in the committed one, may owe its vote to a proposal that
    /// it only hears of now. The others do not wait for the voters of such a proposal, which may be
    /// stale.
    pub(super) fn consulted_quorums(&self) -> Cow<'_, Quorums> {
        let is_joiner = !self.recovered.integrity.may_vote() && !self.quorums.is_voter(self.me);
        match self.advertised.as_ref().filter(|_| is_joiner) {
            Some(next) => {
                let committed = self.quorums.committed().clone();
                Cow::Owned(Quorums::with_proposed(committed, next.verifier().clone()))
            }
            None => Cow::Borrowed(&self.quorums),
        }
    }

    /// Follows a new configuration, which may end the present role: this server's role or the
    /// leader changes (`QuorumPeer.processReconfig`).
    pub(super) fn follow_config(
        &mut self,
        now_ms: i64,
        next: Configuration,
        designated_leader: Option<ServerId>,
    ) {
        let Some(before) = self.activate(now_ms, next.clone()) else { return };
        let Role::Learning { leader, .. } = &self.role else { return };
        let other_role = before.is_observer(self.me) != next.is_observer(self.me);
        let other_leader = match designated_leader {
            Some(designated) => designated != *leader,
            None => !before.keeps_leader(*leader, &next),
        };
        if before.has_same_servers(&next) || !(other_role || other_leader) {
            return;
        }
        if other_leader || next.list().members.contains_key(&self.me) {
            self.successor = designated_leader;
            self.stop_following(now_ms, learner::Ended::Reconfigured);
        } else {
            self.removal_due_ms = Some(now_ms + REMOVAL_WAIT_MAX_MS);
            self.outputs.push_back(Output::Notice(Notice::Removed));
        }
    }

    /// Whether this observer has been removed, and keeps its role until its clients are closed.
    pub fn awaits_closed_clients(&self) -> bool {
        self.removal_due_ms.is_some()
    }

    pub(super) fn complete_removal(&mut self, now_ms: i64) {
        if self.awaits_closed_clients() {
            self.stop_following(now_ms, learner::Ended::Reconfigured);
        }
    }

    /// A peer has a newer configuration than this looking server, which was down or is joining, or
    /// the leader failed before it could notify all servers.
    pub(super) fn newer_config(&mut self, now_ms: i64, from: ServerId, notification: Notification) {
        let read = |text: &Option<ConfigText>| Configuration::read(text.as_ref()?).ok();
        let committed = read(&notification.config);
        let proposed = read(&notification.proposed);
        let is_activated = committed.is_some_and(|next| self.activate(now_ms, next).is_some());
        let is_heard = proposed.is_some_and(|next| self.note_advertised_config(now_ms, next));
        if !is_activated && !is_heard {
            let notification = Notification { config: None, proposed: None, ..notification };
            self.election.handle(now_ms, election::Input::Notification { from, notification });
        }
    }

    /// Peers report a proposed configuration. Its voters may have a longer history than all current
    /// voters, and then one of them has to lead: they become candidates, and this server has to
    /// connect to them. They are not needed for a quorum, since the proposal is not in the local
    /// log.
    fn note_advertised_config(&mut self, now_ms: i64, next: Configuration) -> bool {
        let Some(view) = &self.view else { return false };
        let newest = self.advertised.as_ref().unwrap_or(view.last_seen()).version();
        if next.version() <= newest {
            return false;
        }
        let view = View::new(view.committed().clone(), Some(next.clone()));
        self.outputs.push_back(Output::Reconfigured(view));
        self.advertised = Some(next);
        self.configure_election(now_ms);
        true
    }

    /// Forgets the advertised configuration once a leader has sent the proposed one.
    pub(super) fn forget_advertised_config(&mut self, now_ms: i64) {
        if self.advertised.take().is_some() {
            self.outputs.extend(self.view.clone().map(Output::Reconfigured));
            self.configure_election(now_ms);
        }
    }
}
