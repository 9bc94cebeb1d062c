//! Wires up [`Member`], which decides who leads and what is committed: passes inputs to it, and
//! dispatches its outputs to the role, the disk and the driver.
//!
//! Invariant: the tree holds only what is committed, apart from what was found on the disk at the
//! start, which no client sees before a leader has confirmed it.

use proto::jute::Reader;
use proto::{TxnError, TxnRecord, Zxid, planted};
use tree::DataTree;
use zab::disk::{DiskCommand, Durable, SnapshotOrigin};
use zab::leader::LearnerId;
use zab::member::{Digests, Member};
use zab::wire::{FromLeader, FromLearner, ProposedTxn};
use zab::{Epoch, ServerState, leader, learner, member};

use super::Peer;
use crate::ensemble::leading::Leading;
use crate::ensemble::learning::Learning;
use crate::ensemble::{Role, digests};
use crate::read::linearizable::Waiter;
use crate::sessions::reconnects::{Destination, Reconnect};
use crate::write::pending::Pending;
use crate::{NotKept, Notice, Output, Restored, StorageCommand};

impl Peer {
    /// Passes an input to the member.
    pub(super) fn handle_member_input(&mut self, input: member::Input, tree: &DataTree) {
        match &input {
            member::Input::Notification { .. } => self.report_digests(tree),
            member::Input::FailedCheck => {
                self.ensemble_mut().history.found_tree_wrong();
                self.report_digests(tree);
            }
            member::Input::Durable(durable) => {
                self.ensemble_mut().history.note_durable(*durable);
                if let Durable::CopyConfirmed = durable {
                    self.report_digests(tree);
                }
            }
            member::Input::Leader(leader::Input::Disconnected(learner)) => {
                self.doubt_snapshot_of(*learner);
                self.forget_learner(*learner);
            }
            member::Input::Learner(learner::Input::SnapshotReceived { digest }) => {
                self.ensemble_mut().history.snapshot_received(*digest);
            }
            member::Input::Learner(learner::Input::Packet(
                FromLeader::Proposal(txn)
                | FromLeader::Inform(txn)
                | FromLeader::InformAndActivate { txn, .. },
            )) => {
                if let Err(error) = self.read_txn(txn) {
                    let reason = error.to_string();
                    self.notices.push(Notice::UnreadableTxn { zxid: txn.zxid, reason });
                    return self.feed(member::Input::Learner(learner::Input::Disconnected));
                }
            }
            _ => {}
        }
        self.feed(input);
    }

    /// Reports to the member that no disk write is in flight.
    pub(super) fn drained(&mut self, tree: &DataTree) {
        self.report_digests(tree);
        self.feed(member::Input::Drained(self.ensemble().history.recovered()));
    }

    /// Runs the member's timeout if it is due.
    pub(super) fn member_timeout(&mut self, tree: &DataTree) {
        let due_ms = self.member().and_then(Member::poll_timeout);
        if due_ms.is_some_and(|due_ms| due_ms <= self.now.monotonic_ms) {
            // The member may send its status, which must describe the present tree.
            self.report_digests(tree);
            self.feed(member::Input::Timeout);
            self.close_clients_out_of_contact();
        }
    }

    /// Gives the member an input. Its outputs wait for [`Peer::drain_member_outputs`].
    pub(super) fn feed(&mut self, input: member::Input) {
        let now_ms = self.now.monotonic_ms;
        let ensemble = self.ensemble_mut();
        ensemble.member.handle(now_ms, input, ensemble.history.timeline());
    }

    /// Decodes a proposal, so that a transaction that cannot be applied is detected before it is
    /// logged.
    fn read_txn(&mut self, txn: &ProposedTxn) -> Result<(), TxnError> {
        let record = TxnRecord::decode(&mut Reader::new(&txn.record))?;
        // A packet may arrive after its role has ended.
        if let Role::Learning(learning) = &mut self.ensemble_mut().role {
            learning.receive(record);
        }
        Ok(())
    }

    /// Drops the held requests of a learner that has disconnected, if this server leads.
    pub(super) fn forget_learner(&mut self, learner: LearnerId) {
        if let Role::Leading(leading) = &mut self.ensemble_mut().role {
            leading.forget_learner(learner);
        }
    }

    /// Closes the connection of a learner, for a reason that the member does not know of.
    pub(super) fn close_learner(&mut self, learner: LearnerId, why: leader::Closed) {
        self.forget_learner(learner);
        self.feed(member::Input::Leader(leader::Input::Disconnected(learner)));
        self.emit(Output::CloseLearner(learner, why));
    }

    fn report_digests(&mut self, tree: &DataTree) {
        let history = &self.ensemble().history;
        let is_unused = !history.is_reloading() && digests::is_unused(tree, &self.pipeline);
        self.feed(member::Input::Digests(Digests {
            recent: digests::recent_digests(tree),
            differs: tree.digest_differs(),
            are_disabled: !self.settings.digest,
            unused_upto: is_unused.then(|| history.timeline().last()),
        }));
    }

    /// After a mismatch the member asks the others which tree is right.
    pub(super) fn verify_tree(&mut self, tree: &DataTree) {
        if tree.digest_differs() && self.member().is_some_and(|it| !it.knows_of_mismatch()) {
            self.report_digests(tree);
            self.drain_member_outputs(tree);
        }
    }

    // The member's outputs.

    /// Handles the member's outputs until there are none.
    pub(super) fn drain_member_outputs(&mut self, tree: &DataTree) {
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
            Out::Confirm(server) => self.emit(Output::Confirm(server)),
            Out::Lead => {
                if !self.ensemble().member.leads_with_clients() {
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
            Out::Notice(notice) => {
                if notice == member::Notice::Removed {
                    self.emit(Output::RefuseNewClients);
                }
                self.emit(Output::Notice(Notice::Member(notice)));
            }
        }
    }

    fn on_leader_output(&mut self, output: leader::Output, tree: &DataTree) {
        use leader::Output as Out;
        match output {
            Out::ToLearner(learner, item) => self.send_to_learner(learner, item, tree),
            Out::Close(learner, why) => {
                self.forget_learner(learner);
                self.emit(Output::CloseLearner(learner, why));
            }
            Out::Disk(command) => self.disk(command, tree),
            Out::Established { epoch } => {
                self.expect_leading().established();
                self.established(epoch);
            }
            Out::Commit { upto } => self.ensemble_mut().history.commit(upto),
            // The member has already handled these.
            Out::Proposed(_) | Out::Activate(_) | Out::TransferFailed(_) => {}
            Out::Synced => self.pipeline.confirm_sync(),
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

    /// Handles an output of the observer master. What only a leader can decide is forwarded.
    fn on_observer_master_output(&mut self, output: leader::Output, tree: &DataTree) {
        use leader::Output as Out;
        match output {
            Out::Request(observer, request) => self.forward_for_observer(observer, request),
            Out::Revalidate { learner, session, timeout_ms } => {
                let to = Destination::Learner(learner);
                self.request_revalidation(session, Reconnect { to, timeout_ms });
            }
            Out::Touched(_, sessions) => self.touched_at_observer(&sessions),
            other => self.on_leader_output(other, tree),
        }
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
                self.ensemble_mut().history.stage_snapshot(zxid);
            }
            Out::Commit { upto } => self.ensemble_mut().history.commit(upto),
            Out::Ignored { zxid } => self.notices.push(Notice::ConfigurationIgnored { zxid }),
            // The member has already handled these.
            Out::Proposed(_) | Out::Activate { .. } | Out::TransferFailed(_) => {}
            Out::Elsewhere(sessions) => self.sessions_elsewhere(&sessions),
            Out::Established { epoch } => self.established(epoch),
            Out::Serve => self.expect_learning().synchronized(),
            Out::Pinged { zxid } => self.pinged(zxid),
            Out::Revalidated { session, valid, record } => self.revalidated(session, valid, record),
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
        if let FromLearner::Ack { zxid } = message
            && zxid.counter() > 0
        {
            let durable = self.ensemble().history.durable();
            assert!(*zxid <= durable, "only what is durable is acknowledged");
        }
    }

    /// Logs the establishment, unless the role has ended already.
    fn established(&mut self, epoch: Epoch) {
        let ensemble = self.ensemble();
        let (state, leader) = match (&ensemble.role, ensemble.member.learner()) {
            (Role::Leading(_), _) => (ServerState::Leading, ensemble.me),
            (_, Some((_, leader))) => (ensemble.member.state(), leader),
            _ => return,
        };
        self.notices.push(Notice::Established { epoch, state, leader });
    }

    fn role_ends(&mut self, is_handed_over: bool, notice: Notice) {
        self.ensemble_mut().kept.set_handed_over(is_handed_over);
        self.notices.push(notice);
    }

    pub(super) fn emit(&mut self, output: Output) {
        self.ensemble_mut().outputs.push_back(output);
    }

    /// Emits an output after the pending log batch.
    pub(super) fn emit_after_log(&mut self, output: Output) {
        if !self.log.is_empty() {
            let batch = self.log.take();
            self.emit(Output::Append(batch));
        }
        self.emit(output);
    }

    // The disk.

    /// Passes a disk command to the driver. Appends are collected in the log batch.
    fn disk(&mut self, command: DiskCommand, tree: &DataTree) {
        let command = match command {
            DiskCommand::Append(txn) => return self.append(txn),
            DiskCommand::PersistAcceptedEpoch(epoch) => StorageCommand::AcceptedEpoch(epoch),
            DiskCommand::Trial => StorageCommand::Trial,
            DiskCommand::PersistCurrentEpoch(epoch) => StorageCommand::CurrentEpoch(epoch),
            DiskCommand::PersistEnsembleId(id) => StorageCommand::EnsembleId(id),
            DiskCommand::BeginRepair(reason) => StorageCommand::BeginRepair(reason),
            DiskCommand::Truncate { to } => {
                self.pipeline.truncate(to);
                self.ensemble_mut().history.truncate(to, tree.last_processed())
            }
            DiskCommand::InstallSnapshot { zxid, upto, origin } => self.install(zxid, upto, origin),
            DiskCommand::MarkOpposed => StorageCommand::MarkOpposed,
            DiskCommand::PersistDispute(zxid) => StorageCommand::Dispute(zxid),
            DiskCommand::ConfirmCopy => StorageCommand::ConfirmCopy,
            DiskCommand::PersistView(view) => {
                return self.emit_after_log(Output::PersistView(view));
            }
        };
        if command.replaces_tree() || matches!(command, StorageCommand::BeginRepair(_)) {
            self.close_kept_clients(NotKept::Snapshot);
        }
        self.emit_after_log(Output::Disk(command));
    }

    fn append(&mut self, txn: ProposedTxn) {
        let ensemble = self.ensemble_mut();
        ensemble.history.append(&txn);
        // A leader has its own proposals in the pipeline already, and what follows a staged
        // snapshot comes back with the reload.
        if let Role::Learning(learning) = &mut ensemble.role
            && let Some(record) = learning.take_received(txn.zxid)
            && !ensemble.history.is_staging()
        {
            self.pipeline.push(Pending::txn(record));
        }
        self.snapshots.logged(txn.record.len());
        self.log.share(txn.zxid, txn.record);
    }

    fn install(&mut self, zxid: Zxid, upto: Zxid, origin: SnapshotOrigin) -> StorageCommand {
        self.pipeline.clear();
        let ensemble = self.ensemble_mut();
        ensemble.history.install_staged(zxid, origin);
        let committed = ensemble.member.learner().map_or(upto, |(learner, _)| learner.committed());
        StorageCommand::Install { zxid, upto, committed, origin }
    }

    /// Takes over the sessions and the undecided transactions that came with a reloaded tree.
    pub(super) fn reloaded(&mut self, restored: Restored) {
        self.sessions.forget_all();
        for (session, timeout_ms) in restored.sessions {
            self.sessions.restore(session, timeout_ms, self.now.monotonic_ms);
        }
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.history.reloaded(restored.timeline.as_ref());
            self.pipeline.prepend(restored.undecided);
        }
    }

    /// The log is durable up to `upto`.
    pub(super) fn log_durable(&mut self, upto: Zxid) {
        self.checkpoints.log_durable(upto);
        match self.ensemble {
            None => self.proposals.log_durable(upto),
            Some(_) => {
                self.ensemble_mut().history.note_durable(Durable::Log { upto });
                self.feed(member::Input::Durable(Durable::Log { upto }));
            }
        }
    }
}
