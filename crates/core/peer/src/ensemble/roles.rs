//! Passes inputs to the member and dispatches its outputs, by role.

use proto::jute::Reader;
use proto::{TxnRecord, Zxid, planted};
use tree::{DataTree, Watches};
use zab::leader::Item;
use zab::member::Member;
use zab::wire::{ConfigText, FromLeader, FromLearner};
use zab::{Epoch, ServerState, leader, learner, member};

use super::leading::Leading;
use super::learning::Learning;
use super::{Ensemble, NotKept, ReadOnly, Role};
use crate::read::linearizable::Waiter;
use crate::write::outstanding::Outstanding;
use crate::write::pending::Pending;
use crate::{Notice, Output, Peer};

impl Peer {
    /// Passes an input to the member.
    pub(crate) fn handle_member_input(&mut self, input: member::Input, tree: &DataTree) {
        match &input {
            member::Input::Notification { .. } | member::Input::FailedCheck => {
                self.report_digests(tree)
            }
            member::Input::Durable(durable) => {
                self.note_durable(*durable);
                if let zab::disk::Durable::CopyConfirmed(_) = durable {
                    self.report_digests(tree);
                }
            }
            member::Input::Leader(leader::Input::Disconnected(learner)) => {
                // The file may have failed the learner's check, and would fail it again.
                let leader = self.member().and_then(Member::leader);
                if leader.is_some_and(|leader| leader.is_sending_snapshot(*learner)) {
                    self.snapshots.want_repair();
                }
                self.forget_learner(*learner);
            }
            member::Input::Learner(learner::Input::SnapshotReceived { digest }) => {
                if let Some(staged) = self.ensemble.as_mut().and_then(|it| it.staged.as_mut()) {
                    staged.set_snapshot_digest(staged.snapshot().0, *digest);
                }
            }
            member::Input::Learner(learner::Input::Packet(packet)) => {
                if let Err((zxid, reason)) = self.read_txn(packet) {
                    self.notices.push(Notice::UnreadableTxn { zxid, reason });
                    return self.feed(member::Input::Learner(learner::Input::Disconnected));
                }
            }
            _ => {}
        }
        self.feed(input);
    }

    /// Reports to the member that no disk write is in flight.
    pub(crate) fn drained(&mut self, tree: &DataTree) {
        self.report_digests(tree);
        if let Some(ensemble) = &self.ensemble {
            let recovered = ensemble.recovered();
            self.feed(member::Input::Drained(recovered));
        }
    }

    /// Runs the member's timeout if it is due.
    pub(crate) fn member_timeout(&mut self, tree: &DataTree) {
        let due_ms = self.member().and_then(Member::poll_timeout);
        if due_ms.is_some_and(|due_ms| due_ms <= self.now.monotonic_ms) {
            // The member may send its status, which must describe the present tree.
            self.report_digests(tree);
            self.feed(member::Input::Timeout);
        }
    }

    pub(crate) fn feed(&mut self, input: member::Input) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.member.handle(self.now.monotonic_ms, input, &ensemble.timeline);
        }
    }

    /// Decodes a proposal, so that a transaction that cannot be applied is detected before it is
    /// logged.
    fn read_txn(&mut self, packet: &FromLeader) -> Result<(), (Zxid, String)> {
        let txn = match packet {
            FromLeader::Proposal(txn) | FromLeader::Inform(txn) => txn,
            FromLeader::InformAndActivate { txn, .. } => txn,
            _ => return Ok(()),
        };
        let mut reader = Reader::with_limits(&txn.record, self.settings.limits);
        let record =
            TxnRecord::decode(&mut reader).map_err(|error| (txn.zxid, error.to_string()))?;
        if let Some(Ensemble { role: Role::Learning(learning), .. }) = self.ensemble.as_deref_mut()
        {
            learning.received.push_back(record);
        }
        Ok(())
    }

    /// Handles the member's outputs until there are none.
    pub(crate) fn drain_member_outputs(&mut self, tree: &DataTree) {
        while let Some(output) =
            self.ensemble.as_mut().and_then(|ensemble| ensemble.member.poll_output())
        {
            self.on_member_output(output, tree);
        }
    }

    fn on_member_output(&mut self, output: member::Output, tree: &DataTree) {
        use member::Output as Out;
        match output {
            Out::Notify { to, notification } => self.emit(Output::Notify { to, notification }),
            Out::Reconnect => self.emit(Output::Reconnect),
            Out::Lead => {
                if self.member().is_some_and(|member| !member.leads_with_clients()) {
                    self.close_kept_clients(NotKept::OwnRole);
                }
                self.begin_role(Role::Leading(Leading::default()));
                self.emit(Output::Lead);
            }
            Out::Follow { leader, backoff_ms } => {
                let report_ms = self.now.monotonic_ms;
                self.begin_role(Role::Learning(Learning::new(report_ms)));
                self.emit(Output::Follow { leader, backoff_ms });
            }
            Out::ListenForObservers => self.emit(Output::ListenForObservers),
            Out::Disk(command) => self.disk(command, tree),
            Out::Reconfigured(view) => self.emit(Output::Reconfigured(view)),
            Out::Leader(output) if self.learning().is_some() => {
                self.on_observer_master_output(output, tree)
            }
            Out::Leader(output) => self.on_leader_output(output, tree),
            Out::Learner(output) => self.on_learner_output(output, tree),
            Out::Drain => self.end_role(),
            Out::Notice(notice) => self.emit(Output::Notice(Notice::Repair(notice))),
        }
    }

    pub(super) fn emit(&mut self, output: Output) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.wants.push_back(output);
        }
    }

    fn begin_role(&mut self, role: Role) {
        match self.paused_epoch() {
            Some(_) => self.sessions.begin_role_connected(),
            None => self.sessions.begin_role(),
        }
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.role = role;
            ensemble.read_only.due_ms = None;
            if std::mem::take(&mut ensemble.read_only.is_on) {
                ensemble.wants.push_back(Output::CloseClients);
            }
        }
    }

    /// Whether this server answers reads only.
    pub(crate) fn is_read_only(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| ensemble.is_read_only())
    }

    /// When [`Peer::try_read_only`] is due.
    pub(crate) fn next_read_only_ms(&self) -> Option<i64> {
        let has_tree =
            |ensemble: &&Ensemble| !ensemble.is_reloading && ensemble.member.is_trusted();
        self.ensemble.as_deref().filter(has_tree)?.read_only.due_ms
    }

    /// Serves reads if there has been no leader for long.
    pub(crate) fn try_read_only(&mut self) {
        let now_ms = self.now.monotonic_ms;
        if self.next_read_only_ms().is_none_or(|due_ms| now_ms < due_ms) {
            return;
        }
        self.close_kept_clients(NotKept::ReadOnly);
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.read_only.due_ms = None;
            ensemble.read_only.is_on = true;
            ensemble.wants.push_back(Output::Serve(ServerState::Looking));
        }
    }

    /// Only transactions outlive a role, and the clients that are kept.
    fn end_role(&mut self) {
        self.pause_clients();
        self.pending.retain_mut(|pending| match pending {
            Pending::Txn { origin, .. } => {
                *origin = None;
                true
            }
            _ => false,
        });
        self.outstanding = Outstanding::new(self.settings.digest);
        self.memory.forget_proposed();
        self.read_barriers.role_ended();
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.role = Role::Idle;
            ensemble.staged = None;
            ensemble.changes.role_ended();
            let ReadOnly { after_ms, due_ms, is_on } = &mut ensemble.read_only;
            *is_on = false;
            *due_ms = after_ms.map(|after_ms| self.now.monotonic_ms + after_ms);
        }
        self.emit_after_log(Output::Drain);
    }

    fn role_ends(&mut self, is_handed_over: bool, notice: Notice) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.kept.is_handed_over = is_handed_over;
        }
        self.notices.push(notice);
    }

    pub(super) fn on_leader_output(&mut self, output: leader::Output, tree: &DataTree) {
        use leader::Output as Out;
        match output {
            Out::ToLearner(learner, item) => {
                if let Some(item) = self.with_real_entries(item) {
                    self.emit(Output::ToLearner(learner, item));
                }
            }
            Out::Close(learner, why) => {
                self.forget_learner(learner);
                self.emit(Output::CloseLearner(learner, why));
            }
            Out::Disk(command) => self.disk(command, tree),
            Out::Established { epoch } => {
                if let Some(leading) = self.leading() {
                    leading.is_established = true;
                }
                self.established(epoch);
            }
            Out::Commit { upto } => self.committed(upto),
            // The member has already handled these.
            Out::Proposed(_) | Out::Activate(_) | Out::TransferFailed(_) => {}
            Out::Synced { token } => self.synced(token, tree),
            Out::ReadBarrierConfirmed => self.read_barriers.confirm(self.committed_upto()),
            Out::ReadBarrierWanted(observer) => {
                self.read_barriers.request(Waiter::Observer(observer))
            }
            Out::Request(learner, request) => self.forwarded(learner, request, tree),
            Out::Revalidate { learner, session, timeout_ms } => {
                self.revalidate(learner, session, timeout_ms, tree);
            }
            Out::Alone(is_alone) => self.notices.push(Notice::DecidesAlone(is_alone)),
            Out::Touched(_, sessions) => self.touched(&sessions),
            Out::Ended(why) => self
                .role_ends(matches!(why, leader::Ended::Transferred(_)), Notice::LeadingEnded(why)),
        }
    }

    /// Names the last entry of each epoch, so that a log that is missing there is noticed. A
    /// history may also end with a snapshot at the start of an epoch, which is no entry to send.
    fn with_real_entries(&self, item: Item) -> Option<Item> {
        let Item::Entries { after, ends } = item else { return Some(item) };
        let upto = *ends.last()?;
        let mut ends = self.ensemble.as_ref()?.timeline.epoch_ends(after, upto);
        if upto.counter() > 0 && ends.last() != Some(&upto) {
            // Its log was removed since the learner came: sending has to fail.
            ends.push(upto);
        }
        (!ends.is_empty()).then_some(Item::Entries { after, ends })
    }

    fn on_learner_output(&mut self, output: learner::Output, tree: &DataTree) {
        use learner::Output as Out;
        match output {
            Out::ToLeader(message) => {
                self.assert_ack_is_durable(&message);
                self.emit(Output::ToLeader(message));
            }
            Out::Disk(command) => self.disk(command, tree),
            // The driver stages the snapshot as it arrives.
            Out::ReceiveSnapshot { zxid } => {
                self.close_kept_clients(NotKept::Snapshot);
                if let Some(ensemble) = &mut self.ensemble {
                    ensemble.staged = Some(ensemble.timeline.restarted(zxid, 0));
                }
            }
            Out::Commit { upto } => self.committed(upto),
            Out::Ignored { zxid } => self.notices.push(Notice::ConfigurationIgnored { zxid }),
            // The member has already handled these.
            Out::Proposed(_) | Out::Activate { .. } | Out::TransferFailed(_) => {}
            Out::Elsewhere(sessions) => self.sessions_elsewhere(&sessions),
            Out::Established { epoch } => self.established(epoch),
            Out::Serve => {
                if let Some(learning) = self.learning() {
                    learning.may_serve = true;
                }
            }
            Out::Pinged { zxid } => self.pinged(zxid),
            Out::Revalidated { session, valid } => self.revalidated(session, valid),
            Out::Synced => self.sync_answered(),
            Out::ReadBarrierConfirmed => self.read_barriers.confirm(self.committed_upto()),
            Out::Ended(why) => self.role_ends(
                matches!(why, learner::Ended::Transferred(_)),
                Notice::FollowingEnded(why),
            ),
        }
    }

    /// Checks the learner against what the disk itself has reported.
    fn assert_ack_is_durable(&self, message: &FromLearner) {
        planted!(ProposalAckedEarly | NewLeaderBeforeSnapshot => return);
        // The ACKs of NEWLEADER and UPTODATE have the counter 0 and name no transaction.
        if let (FromLearner::Ack { zxid }, Some(ensemble)) = (message, &self.ensemble)
            && zxid.counter() > 0
        {
            assert!(*zxid <= ensemble.durable, "only what is durable is acknowledged");
        }
    }

    /// Logs the establishment, unless the role has ended already.
    fn established(&mut self, epoch: Epoch) {
        let Some(ensemble) = &self.ensemble else { return };
        let (state, leader) = match (&ensemble.role, ensemble.member.learner()) {
            (Role::Leading(_), _) => (ServerState::Leading, ensemble.me),
            (_, Some((_, leader))) => (ensemble.state(), leader),
            _ => return,
        };
        self.notices.push(Notice::Established { epoch, state, leader });
    }

    fn committed(&mut self, upto: Zxid) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.committed = ensemble.committed.max(upto);
        }
    }

    /// Whether everything is applied that clients may have seen elsewhere, but they are not served.
    pub(crate) fn may_begin_serving(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| match &ensemble.role {
            Role::Idle => false,
            _ if ensemble.member.is_verifying() => false,
            Role::Leading(leading) => leading.is_established && !leading.is_serving,
            Role::Learning(learning) => learning.may_serve && !learning.is_serving,
        })
    }

    /// Starts to serve clients. Everything committed so far is applied.
    pub(crate) fn begin_serving(&mut self, tree: &mut DataTree, watches: &mut Watches) {
        for conn in self.sessions.take_left() {
            self.close(conn, crate::CloseReason::Reconnected);
        }
        let state = self.state();
        if self.member().is_some_and(|member| !has_config(tree, member.config())) {
            self.close_kept_clients(NotKept::Reconfigured);
        }
        self.check_kept_clients();
        self.sessions.restart_timeouts(self.now.monotonic_ms);
        let Some(ensemble) = &mut self.ensemble else { return };
        if ensemble.kept.pause.is_none() {
            set_config(ensemble.member.config(), self.now.wall_ms, tree, watches);
        }
        ensemble.wants.push_back(Output::Serve(state));
        match &mut ensemble.role {
            Role::Idle => {}
            Role::Learning(learning) => learning.is_serving = true,
            Role::Leading(leading) => {
                leading.is_serving = true;
                for (learner, request) in std::mem::take(&mut leading.early) {
                    self.forwarded(learner, request, tree);
                }
                self.log_early_moves(tree);
            }
        }
        self.resume_clients(tree);
        self.drain_member_outputs(tree);
    }
}

fn has_config(tree: &DataTree, config: &ConfigText) -> bool {
    let is_same = |node| tree.node(node).data().bytes() == Some(config.as_str().as_bytes());
    tree.find(proto::path::CONFIG).is_some_and(is_same)
}

/// `/zookeeper/config` is each server's own view, no transaction.
fn set_config(config: &ConfigText, wall_ms: i64, tree: &mut DataTree, watches: &mut Watches) {
    let version = Zxid(config.version().unwrap_or(0));
    let data = Some(config.as_str().as_bytes()).into();
    // No client is connected yet, so no watch can fire.
    tree.set_config(data, version, wall_ms, watches, &mut Vec::new());
}
