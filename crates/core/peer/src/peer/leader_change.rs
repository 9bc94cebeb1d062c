//! Wires up a change of leader: a role ends, its clients are paused or closed, and the next role
//! takes them over. `ensemble/kept_clients.rs` decides which clients are kept. Before a leader
//! transfer, new requests are held until those in flight are answered.
//!
//! Invariant: nothing of a role outlives it but committed and undecided transactions, and the
//! clients that are kept.
//!
//! Invariant: the history of a later epoch has every transaction of the earlier ones that will ever
//! be committed. So a forwarded request that synchronization has not answered can be submitted again.

use proto::{OpCode, SessionId, Zxid};
use tree::{DataTree, Watches};
use zab::history::History;
use zab::wire::ConfigText;
use zab::{Epoch, ServerState, leader, learner, member};

use super::{Authority, Ensemble, Peer};
use crate::ensemble::Role;
use crate::ensemble::kept_clients::{AfterRole, Overdue, Pause, RoleEnd};
use crate::ensemble::leading::EarlyRequest;
use crate::ensemble::session_moves::EarlySyncs;
use crate::ensemble::session_queues::{Asked, SessionQueues, Waiting};
use crate::sessions::reconnects::Reconnects;
use crate::write::outstanding::Outstanding;
use crate::write::pending::{Origin, Pending};
use crate::{CloseReason, Input, NotKept, Notice, Output};

impl Peer {
    /// Gives the input back unless it has to wait for the next leader.
    pub(super) fn hold(&mut self, input: Input) -> Option<Input> {
        match &mut self.ensemble {
            Some(ensemble) if ensemble.holds_clients() => ensemble.kept.hold(input, &self.settings),
            _ => Some(input),
        }
    }

    /// The epoch that the paused clients come from.
    pub(super) fn paused_epoch(&self) -> Option<Epoch> {
        self.ensemble.as_ref()?.kept.paused_epoch()
    }

    /// Takes the next step of a removal, a transfer or a pause, if there is one.
    pub(super) fn advance_leader_change(&mut self, tree: &DataTree) {
        if self.member().is_some_and(member::Member::awaits_closed_clients)
            && self.sessions.connections().next().is_none()
        {
            self.feed(member::Input::ClientsClosed);
            self.drain_member_outputs(tree);
        }
        if !self.ensemble.as_deref().is_some_and(Ensemble::holds_clients) {
            return;
        }
        self.drain_member_outputs(tree);
        if self.paused_epoch().is_some() {
            self.close_overdue_clients();
        } else if self.ensemble().member.is_transferring() {
            self.report_if_idle();
        } else {
            self.release_held_inputs(tree);
        }
        self.drain_member_outputs(tree);
    }

    /// Lets a transfer go on once this server has no request in flight.
    fn report_if_idle(&mut self) {
        if let Some(leader) = self.ensemble().member.leader() {
            if leader.may_hand_over() && self.is_idle() {
                self.feed(member::Input::Leader(leader::Input::HandOver(self.sessions.owners())));
            }
        } else if self.is_idle() {
            self.feed(member::Input::Learner(learner::Input::TransferReady));
        }
    }

    /// Whether this server serves, and owes its clients no reply.
    fn is_idle(&self) -> bool {
        let Ensemble { role, queues, reconnects, .. } = self.ensemble();
        let is_role_idle = match role {
            Role::Idle => false,
            Role::Leading(_) => true,
            Role::Learning(learning) => !learning.has_unanswered_sync() && queues.is_empty(),
        };
        role.is_serving() && is_role_idle && reconnects.is_empty() && !self.pipeline.owes_reply()
    }

    /// Closes the connections of sessions that the leader knows to be at other servers.
    pub(super) fn sessions_elsewhere(&mut self, sessions: &[SessionId]) {
        for session in sessions {
            self.close_kept_session(*session, NotKept::SessionMoved);
        }
    }

    // The end of a role.

    /// Only transactions outlive a role, and the clients that are kept.
    pub(super) fn end_role(&mut self) {
        if self.ensemble().role.is_serving() && self.ensemble().member.ended_role().was_cut_off {
            self.emit(Output::RenewElectionLinks);
        }
        self.pause_clients();
        self.pipeline.role_ended();
        self.outstanding = Outstanding::new(self.settings.digest);
        self.memory.forget_proposed();
        self.read_barriers.role_ended();
        let now_ms = self.now.monotonic_ms;
        let ensemble = self.ensemble_mut();
        ensemble.set_role(Role::Idle);
        ensemble.history.discard_staged();
        ensemble.reconfigurations.role_ended();
        ensemble.read_only.role_ended(now_ms);
        self.emit_after_log(Output::Drain);
    }

    fn pause_clients(&mut self) {
        let Ensemble { member, role, .. } = self.ensemble();
        let end = RoleEnd {
            ended: member.ended_role(),
            was_serving: role.is_serving(),
            is_leaving: member.is_leaving(),
        };
        let now_ms = self.now.monotonic_ms;
        match self.ensemble_mut().kept.role_ended(&end, now_ms) {
            AfterRole::Pause(pause) => self.begin_pause(pause),
            AfterRole::StayPaused => {}
            AfterRole::RefuseNew => self.emit(Output::RefuseNewClients),
            AfterRole::Close(reason) => self.close_all_clients(reason),
        }
    }

    fn begin_pause(&mut self, mut pause: Pause) {
        if self.is_leading() {
            self.queue_own_requests();
        }
        for session in self.sessions.connected_with_changed_timeout() {
            self.close_kept_session(session, NotKept::TimeoutChanged);
        }
        for (conn, timeout_ms) in self.sessions.connections() {
            pause.add_connection(conn, timeout_ms);
        }
        if !pause.is_transfer() {
            self.emit(Output::RefuseNewClients);
        }
        let ensemble = self.ensemble.as_mut().expect("only a member of an ensemble has roles");
        let handshakes = ensemble.reconnects.take_handshakes();
        let queued_bytes = ensemble.queues.memory_bytes();
        let dropped = ensemble.kept.begin_pause(pause, handshakes, queued_bytes, &self.settings);
        ensemble.reconfigurations.fail_among(&dropped);
        self.outbox.set_paused(true);
    }

    // Between two roles.

    /// Closes the connections that have waited for too long, and ends a pause that has none left.
    fn close_overdue_clients(&mut self) {
        let now_ms = self.now.monotonic_ms;
        let Ensemble { kept, member, .. } = self.ensemble_mut();
        let reaches_quorum = member.election().reaches_quorum();
        let overdue = match kept.take_overdue(now_ms, reaches_quorum, member.has_left_early()) {
            Overdue::All => return self.close_kept_clients(NotKept::Timeout),
            Overdue::Only(conns) => conns,
        };
        let mut count = 0;
        for conn in overdue {
            count += usize::from(self.sessions.detach_connection(conn));
            self.outbox.close(conn, CloseReason::NotServing);
        }
        self.report_not_kept(count, NotKept::Timeout);
    }

    /// Closes the connection of a session, if it has one here.
    pub(super) fn close_kept_session(&mut self, session: SessionId, reason: NotKept) {
        if let Some(conn) = self.sessions.detach(session) {
            self.outbox.close(conn, CloseReason::Reconnected);
            self.report_not_kept(1, reason);
        }
    }

    /// Disconnects the clients of the previous role, if they are still there.
    pub(super) fn close_kept_clients(&mut self, reason: NotKept) {
        if self.ensemble_mut().kept.end_pause().is_some() {
            self.close_all_clients(reason);
            self.outbox.set_paused(false);
        }
    }

    fn close_all_clients(&mut self, reason: NotKept) {
        let ensemble = self.ensemble_mut();
        ensemble.queues = SessionQueues::default();
        ensemble.early_syncs = EarlySyncs::default();
        ensemble.reconfigurations.fail_among(&ensemble.kept.take_held());
        self.report_not_kept(self.sessions.connections().count(), reason);
        self.outbox.forget_plans();
        self.sessions.begin_role();
        self.emit_after_log(Output::CloseClients);
    }

    pub(super) fn report_not_kept(&mut self, count: usize, reason: NotKept) {
        if count > 0 {
            self.notices.push(Notice::ConnectionsNotKept { count, reason });
        }
    }

    /// When [`Peer::try_read_only`] is due.
    pub(super) fn next_read_only_ms(&self) -> Option<i64> {
        let Ensemble { history, member, read_only, .. } = self.ensemble();
        let has_tree = !history.is_reloading() && member.is_trusted();
        if has_tree { read_only.due_ms() } else { None }
    }

    /// Serves reads if there has been no leader for long.
    pub(super) fn try_read_only(&mut self) {
        let now_ms = self.now.monotonic_ms;
        if self.next_read_only_ms().is_none_or(|due_ms| now_ms < due_ms) {
            return;
        }
        self.close_kept_clients(NotKept::ReadOnly);
        self.ensemble_mut().read_only.turn_on();
        self.emit(Output::Serve(ServerState::Looking));
    }

    // The start of a role.

    pub(super) fn begin_role(&mut self, role: Role) {
        match self.paused_epoch() {
            Some(_) => self.sessions.begin_role_connected(),
            None => self.sessions.begin_role(),
        }
        let ensemble = self.ensemble_mut();
        ensemble.set_role(role);
        if ensemble.read_only.role_began() {
            self.emit(Output::CloseClients);
        }
    }

    /// Whether the role begins to serve as soon as all commits are applied.
    pub(super) fn may_begin_serving(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| {
            ensemble.role.may_begin_serving() && !ensemble.member.is_verifying()
        })
    }

    /// Starts to serve clients. Everything committed so far is applied.
    pub(super) fn begin_serving(&mut self, tree: &mut DataTree, watches: &mut Watches) {
        for conn in self.sessions.take_left() {
            self.outbox.close(conn, CloseReason::Reconnected);
        }
        if let Err(reason) = self.check_kept_clients(tree) {
            self.close_kept_clients(reason);
        }
        self.close_unrecorded_reconnects();
        self.sessions.restart_timeouts(self.now.monotonic_ms);
        if self.paused_epoch().is_none() {
            set_config(self.ensemble().member.config(), self.now.wall_ms, tree, watches);
        }
        self.emit(Output::Serve(self.state()));
        if self.is_leading() {
            for (learner, early) in self.expect_leading().begin_serving() {
                match early {
                    EarlyRequest::Forwarded(request) => self.forwarded(learner, request, tree),
                    EarlyRequest::Revalidate { session, timeout_ms } => {
                        self.revalidate(learner, session, timeout_ms, tree);
                    }
                }
            }
        } else {
            self.expect_learning().begin_serving();
        }
        self.resume_clients(tree);
        self.drain_member_outputs(tree);
    }

    /// Checks that the role that begins to serve can take over paused clients.
    fn check_kept_clients(&self, tree: &DataTree) -> Result<(), NotKept> {
        let Ensemble { kept, member, .. } = self.ensemble();
        if !has_config(tree, member.config()) {
            return Err(NotKept::Reconfigured);
        }
        let Some(epoch) = self.current_epoch() else { return Ok(()) };
        kept.check_next_role(epoch, self.is_leading() || self.upstream().logs_session_moves)
    }

    /// Closes the paused connections whose move was lost with the old leader. The session's earlier
    /// connection may have been kept elsewhere.
    fn close_unrecorded_reconnects(&mut self) {
        let Some(epoch) = self.paused_epoch() else { return };
        let end = self.ensemble().history.timeline().floor(Epoch(epoch.0 + 1).start());
        for session in self.sessions.connected_after(end.unwrap_or(Zxid::ZERO)) {
            self.close_kept_session(session, NotKept::SessionMoved);
        }
    }

    /// Ends the pause: submits what is unanswered, and then what has arrived since.
    fn resume_clients(&mut self, tree: &DataTree) {
        let Some(pause) = self.ensemble_mut().kept.end_pause() else { return };
        if let Some(epoch) = self.current_epoch() {
            assert!(epoch > pause.epoch(), "requests are submitted again only in a later epoch");
        }
        self.outbox.set_paused(false);
        for (session, queue) in self.ensemble_mut().queues.take_waiting() {
            for waiting in queue {
                self.submit_again(session, waiting, tree);
            }
        }
        self.release_held_inputs(tree);
        let count = self.sessions.connections().count();
        self.notices.push(Notice::ConnectionsKept { count, is_transfer: pause.is_transfer() });
    }

    fn release_held_inputs(&mut self, tree: &DataTree) {
        for input in self.ensemble_mut().kept.take_held() {
            self.dispatch(input, tree);
        }
    }

    fn submit_again(&mut self, session: SessionId, waiting: Waiting, tree: &DataTree) {
        match waiting {
            // The request that needed the upgrade comes next, and upgrades the session again.
            Waiting::Upgrade => self.sessions.set_local(session, true),
            Waiting::Leader(Asked { origin, .. }) if origin.op == OpCode::CreateSession => {
                self.open_again(origin, tree);
            }
            Waiting::Leader(Asked { origin, request, .. }) => {
                let body = if self.outbox.forget_plan(&origin) {
                    crate::clickhouse::unwrap(request.body())
                } else {
                    request.body()
                };
                self.client_request(origin.request(request.ids().into()), body, tree);
            }
            Waiting::Here(Pending::Read { origin, ids, body }) => {
                self.client_request(origin.request(ids), &body, tree);
            }
            Waiting::Here(Pending::CloseLocal { origin }) => {
                self.client_request(origin.request([].into()), &[], tree);
            }
            Waiting::Here(refusal @ Pending::Refusal { .. }) => match self.authority() {
                Authority::Leader => self.pipeline.push(refusal),
                _ => self.ensemble_mut().queues.push_local(session, refusal),
            },
            Waiting::ReconnectSync => {}
            Waiting::Here(Pending::Txn { .. } | Pending::Sync { .. }) => {
                unreachable!("these wait only in the pipeline")
            }
        }
    }

    fn open_again(&mut self, origin: Origin, tree: &DataTree) {
        match self.sessions.open_timeout_ms(origin.session) {
            Some(timeout_ms) if self.sessions.of(origin.conn).is_some() => {
                self.create_session(origin, timeout_ms, tree);
            }
            _ => _ = self.sessions.remove(origin.session),
        }
    }
}

impl Ensemble {
    /// Whether the inputs of clients have to wait for the next leader.
    pub(super) fn holds_clients(&self) -> bool {
        self.kept.is_holding() || self.member.is_transferring()
    }

    /// Changes the role, and drops the reconnects that the old one has not answered.
    fn set_role(&mut self, role: Role) {
        self.role = role;
        self.reconnects = Reconnects::default();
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
