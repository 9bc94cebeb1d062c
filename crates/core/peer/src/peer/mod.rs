//! [`Peer`] and its public interface. This folder wires the parts of a server together: each part
//! owns its state, and the code here passes what one returns on to the next.
//!
//! | file | wires |
//! | --- | --- |
//! | `clients.rs` | handshakes, reconnects and the expiry of sessions |
//! | `requests.rs` | a request, until it is proposed, forwarded or queued |
//! | `apply.rs` | commits to the tree, and the replies, read barriers and snapshots that follow |
//! | `roles.rs` | the inputs and outputs of [`Member`], with its disk commands |
//! | `sent_history.rs` | what a learner gets from the files, and what from memory |
//! | `leader_change.rs` | the end of one role, the kept clients, and the start of the next |
//! | `out_of_contact.rs` | the clients of a server that keeps its role without a quorum's heartbeats |

mod apply;
mod clients;
mod leader_change;
mod out_of_contact;
mod own_requests;
mod requests;
mod roles;
mod sent_history;

use std::collections::VecDeque;
use std::sync::Arc;

use proto::{ErrorCode, ServerId, SessionId, Zxid, planted};
use tree::{DataTree, Watches};
use zab::integrity::Integrity;
use zab::member::Member;
use zab::wire::Upstream;
use zab::{Epoch, Proposals, ReplayLimits, ServerState, Timeline, member};

use crate::auth::{Rules, TableTracker, Writers};
use crate::changes::{AppliedTxns, CommitState, Recorder};
use crate::disk::checkpoint::Checkpoints;
use crate::disk::snapshot_policy::SnapshotPolicy;
use crate::disk::stored_history::StoredHistory;
use crate::ensemble::Role;
use crate::ensemble::kept_clients::KeptClients;
use crate::ensemble::leading::Leading;
use crate::ensemble::learning::Learning;
use crate::ensemble::read_only::ReadOnly;
use crate::ensemble::reconfigure::Reconfigurations;
use crate::ensemble::session_moves::EarlySyncs;
use crate::ensemble::session_queues::SessionQueues;
use crate::output::outbox::Outbox;
use crate::read::linearizable::{ReadBarriers, Waiter};
use crate::sessions::expiry_grace::ExpiryGrace;
use crate::sessions::reconnects::Reconnects;
use crate::sessions::table::{ExpiryBucket, SessionInfo, Sessions};
use crate::write::container_manager::ContainerManager;
use crate::write::memory_budget::{MemoryBudget, PeerMemory};
use crate::write::outstanding::Outstanding;
use crate::write::pipeline::Pipeline;
use crate::write::prefetch::prefetch_for_prep;
use crate::{
    EnsembleSettings, Input, LocalSessions, LogBatch, Notice, Now, Output, Restored, Settings,
};

/// A server: it orders or follows, logs, applies and answers.
///
/// After [`Peer::handle`], call [`Peer::apply`] if [`Peer::wants_apply`] says so, then drain
/// [`Peer::poll_output`].
#[derive(Debug)]
pub struct Peer {
    settings: Settings,
    rules: Arc<Rules>,
    access_table: TableTracker,
    sessions: Sessions,
    expiry_grace: ExpiryGrace,
    containers: ContainerManager,
    /// Assigns zxids in a standalone server.
    proposals: Proposals,
    /// `None` in a standalone server.
    ensemble: Option<Box<Ensemble>>,
    outstanding: Outstanding,
    pipeline: Pipeline,
    read_barriers: ReadBarriers,
    log: LogBatch,
    outbox: Outbox,
    snapshots: SnapshotPolicy,
    checkpoints: Checkpoints,
    memory: MemoryBudget,
    recorder: Recorder,
    writers: Writers,
    notices: Vec<Notice>,
    /// The time of the last input.
    now: Now,
    /// The tree's last zxid at the time of the last input.
    applied: Zxid,
}

/// The parts that only a member of an ensemble has.
#[derive(Debug)]
struct Ensemble {
    me: ServerId,
    member: Member,
    /// Changes only while the member's outputs are handled, so each output finds the role that
    /// made it. The member itself may be further ahead.
    role: Role,
    history: StoredHistory,
    read_only: ReadOnly,
    queues: SessionQueues,
    reconnects: Reconnects,
    kept: KeptClients,
    early_syncs: EarlySyncs,
    reconfigurations: Reconfigurations,
    /// The outputs that precede all others, in order.
    outputs: VecDeque<Output>,
}

/// The server that orders client requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Authority {
    /// This server, alone.
    Alone,
    /// This server, with its followers.
    Leader,
    /// The leader that this server follows.
    Another,
    /// None: the server is read-only.
    ReadOnly,
    /// None: the server serves no clients.
    Nobody,
}

impl Peer {
    /// A standalone server over a restored tree. `first_session` is the first id it gives out.
    pub fn new(
        settings: Settings,
        rules: Arc<Rules>,
        restored: Restored,
        first_session: SessionId,
        now: Now,
    ) -> Self {
        let mut sessions = Sessions::new(first_session, settings.tick_ms);
        for (id, timeout_ms) in restored.sessions {
            sessions.restore(id, timeout_ms, now.monotonic_ms);
        }
        Peer {
            expiry_grace: ExpiryGrace::default(),
            containers: ContainerManager::new(&settings, now.monotonic_ms),
            proposals: Proposals::standalone(settings.server, restored.last_zxid),
            ensemble: None,
            outstanding: Outstanding::new(settings.digest),
            snapshots: SnapshotPolicy::new(&settings),
            checkpoints: Checkpoints::default(),
            sessions,
            rules,
            access_table: TableTracker::default(),
            pipeline: Pipeline::default(),
            read_barriers: ReadBarriers::default(),
            log: LogBatch::default(),
            outbox: Outbox::new(settings.io_threads),
            memory: MemoryBudget::new(&settings),
            recorder: Recorder::default(),
            writers: Writers::new(settings.seed),
            notices: Vec::new(),
            now,
            applied: restored.last_zxid,
            settings,
        }
    }

    /// A member of an ensemble over a restored tree. It begins with [`Input::Drained`].
    pub fn in_ensemble(
        settings: Settings,
        ensemble: EnsembleSettings,
        rules: Arc<Rules>,
        mut restored: Restored,
        first_session: SessionId,
        now: Now,
    ) -> Self {
        let last = restored.last_zxid;
        let timeline = restored.timeline.take();
        let timeline = timeline.unwrap_or_else(|| Timeline::new(last, 0, ReplayLimits::default()));
        // A copy may be all that is left, so it keeps its vote. No learner installs its snapshot.
        let has_failed_check =
            restored.contradicts_snapshot && ensemble.recovered.integrity == Integrity::Intact;
        let committed_version = restored.committed_version.take();
        let history = StoredHistory::new(timeline, ensemble.recovered, committed_version);
        let mut peer = Peer::new(settings, rules, restored, first_session, now);
        if peer.settings.local_sessions != LocalSessions::Off {
            // A leader drops a silent learner within this time.
            let limits = ensemble.member.limits;
            peer.sessions.keep_ended(2 * (limits.init_ms() + limits.sync_ms()));
        }
        let ensemble = Ensemble::new(ensemble, history, now.monotonic_ms);
        peer.ensemble = Some(Box::new(ensemble));
        if has_failed_check {
            peer.feed(member::Input::FailedCheck);
        }
        peer
    }

    /// Makes a standalone server give out the zxids of a later epoch.
    pub fn begin_epoch(&mut self, epoch: Epoch) {
        self.proposals.begin_epoch(epoch);
    }

    /// Takes one input. `tree` is the tree as it was left by the last [`Peer::apply`].
    pub fn handle(&mut self, now: Now, input: Input, tree: &DataTree) {
        if self.member().and_then(Member::leader).is_some() {
            self.expiry_grace.on_input(
                self.now.monotonic_ms,
                now.monotonic_ms,
                self.settings.tick_ms,
            );
        }
        self.now = now;
        self.applied = tree.last_processed();
        self.offer_tree(tree);
        self.snapshots.set_time(now.monotonic_ms);
        self.update_access_control();
        if let Some(input) = self.hold(input) {
            self.dispatch(input, tree);
        }
        self.run_timers(tree);
        self.drain_member_outputs(tree);
        self.advance_leader_change(tree);
        self.release_early_syncs(tree);
        self.advance_read_barriers(tree);
        self.verify_tree(tree);
        self.checkpoints.update(now.monotonic_ms, self.committed_upto());
    }

    /// Whether [`Peer::apply`] has work.
    pub fn wants_apply(&self) -> bool {
        self.pipeline.has_ready(self.committed_upto())
            || self.may_begin_serving()
            || self.has_due(self.applied)
            || self.wants_snapshot()
    }

    /// Applies what is committed, and answers. Much of it is done in slices, so that the first
    /// answers need not wait for the last: call it again while [`Peer::wants_apply`] is true.
    ///
    /// The caller has exclusive access to the tree, and must hand the outputs to the I/O threads
    /// before any other read: a watch event must not arrive after the data it announces.
    pub fn apply(&mut self, tree: &mut DataTree, watches: &mut Watches) {
        self.apply_slice(tree, watches);
        if let Some(notice) = self.outbox.distribute_events() {
            self.notices.push(notice);
        }
        self.advance_leader_change(tree);
        self.release_early_syncs(tree);
        self.advance_read_barriers(tree);
    }

    /// The next thing to do for the driver.
    pub fn poll_output(&mut self) -> Option<Output> {
        if let Some(output) =
            self.ensemble.as_mut().and_then(|ensemble| ensemble.outputs.pop_front())
        {
            return Some(output);
        }
        if !self.log.is_empty() {
            return Some(Output::Append(self.log.take()));
        }
        if self.checkpoints.take_due() {
            return Some(Output::Checkpoint { committed: self.committed_upto() });
        }
        if let Some(output) = self.snapshots.poll_output() {
            return Some(output);
        }
        if let Some(notice) = self.notices.pop() {
            return Some(Output::Notice(notice));
        }
        self.outbox.poll()
    }

    /// When [`Input::Timeout`] is due, on the monotonic clock.
    pub fn poll_timeout(&self) -> Option<i64> {
        let member = self.member().and_then(Member::poll_timeout);
        [
            member,
            self.next_timer_ms(),
            self.checkpoints.due_ms(),
            self.ensemble.as_ref().and_then(|ensemble| ensemble.kept.due_ms()),
            self.access_table.due_ms(self.now),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Prefetches the nodes that the next inputs write. It only affects speed.
    pub fn prefetch<'a>(&self, inputs: impl Iterator<Item = &'a Input>, tree: &DataTree) {
        if self.state() == ServerState::Leading {
            prefetch_for_prep(inputs, tree);
        }
    }

    /// Changes [`Settings::memory_limit_bytes`] and [`Settings::memory_reserved_bytes`].
    pub fn set_memory_limit(&mut self, limit_bytes: Option<usize>, reserved_bytes: usize) {
        self.memory.set_limit(limit_bytes, reserved_bytes);
    }

    /// Reports the memory that the driver holds, which counts towards the memory limit.
    pub fn set_driver_memory(&mut self, bytes: usize) {
        self.memory.set_driver_bytes(bytes);
    }

    /// Sets whether [`Peer::apply`] keeps what it applies for [`Peer::take_applied`].
    pub fn record_applied(&mut self, is_on: bool) {
        self.recorder.set_on(is_on);
    }

    /// What was recorded since the last call, in order.
    pub fn take_applied(&mut self) -> impl Iterator<Item = AppliedTxns> {
        self.recorder.take()
    }

    /// How far the history reaches.
    pub fn commit_state(&self, tree: &DataTree) -> CommitState {
        let applied = tree.last_processed();
        // A standalone server applies only what is durable.
        let durable = self.ensemble.as_ref().map_or(applied, |ensemble| ensemble.history.durable());
        CommitState { is_serving: self.is_tree_decided(), applied, durable }
    }

    /// The rules of authentication and authorization that the peer was created with.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Whether a session exists here, also if it is being closed.
    pub fn has_session(&self, session: SessionId) -> bool {
        self.sessions.contains(session)
    }

    /// The memory that the peer holds.
    pub fn memory(&self) -> PeerMemory {
        let held_bytes = self.ensemble.as_ref().map_or(0, |ensemble| ensemble.kept.memory_bytes());
        PeerMemory::new(self.sessions.len(), self.outbox.event_bytes(), held_bytes)
    }

    /// The sessions, by id.
    pub fn sessions(&self) -> Vec<SessionInfo> {
        self.sessions.list()
    }

    /// How many sessions there are.
    pub fn session_count(&self) -> usize {
        self.sessions.len()
    }

    /// How many sessions only this server knows.
    pub fn local_session_count(&self) -> usize {
        match self.settings.local_sessions {
            LocalSessions::Off => 0,
            _ => self.sessions.local_count(),
        }
    }

    /// When local or global sessions expire unless they are touched, earliest first. Only a leader
    /// knows this for global sessions.
    pub fn expiry(&self, of_local: bool) -> Vec<ExpiryBucket> {
        if of_local || self.state() == ServerState::Leading {
            self.sessions.expiry(of_local)
        } else {
            Vec::new()
        }
    }

    /// How many requests wait for their turn.
    pub fn outstanding(&self) -> usize {
        self.pipeline.len()
    }

    /// The last zxid given out, or received from the leader.
    pub fn last_proposed(&self) -> Zxid {
        match &self.ensemble {
            None => self.proposals.proposed(),
            Some(ensemble) => ensemble.history.last(),
        }
    }

    /// The last transaction that is known as committed.
    pub fn committed_upto(&self) -> Zxid {
        match &self.ensemble {
            None => self.proposals.committed(),
            Some(ensemble) => ensemble.history.committed(),
        }
    }

    /// The part that elects and follows; none in a standalone server.
    pub fn member(&self) -> Option<&Member> {
        self.ensemble.as_ref().map(|ensemble| &ensemble.member)
    }

    /// What this server does in its ensemble; a standalone server leads itself.
    pub fn state(&self) -> ServerState {
        self.ensemble.as_ref().map_or(ServerState::Leading, |ensemble| ensemble.member.state())
    }

    /// Whether writes can be decided: alone, as a leader, or through one.
    pub fn has_leader(&self) -> bool {
        !matches!(self.authority(), Authority::ReadOnly | Authority::Nobody)
    }

    /// How many sessions reconnect here and wait for the leader's answer.
    pub fn pending_revalidations(&self) -> usize {
        self.ensemble.as_ref().map_or(0, |ensemble| ensemble.reconnects.session_count())
    }

    /// The result of [`Input::Reconfigure`], once there is one.
    pub fn reconfigure_outcome(&self, token: u64) -> Option<ErrorCode> {
        self.ensemble.as_ref()?.reconfigurations.outcome(token)
    }

    /// Panics unless the parts are consistent, each in itself and with the others. It scans all
    /// sessions and waiting requests, so it is for the simulator and for tests.
    pub fn assert_invariants(&self) {
        self.sessions.assert_invariants();
        self.outstanding.assert_invariants();
        self.pipeline.assert_invariants();
        self.memory.assert_invariants();
        if let Some(ensemble) = &self.ensemble {
            ensemble.assert_invariants();
        }
    }

    fn dispatch(&mut self, input: Input, tree: &DataTree) {
        match input {
            Input::Connect(connect) => self.connect(connect, tree),
            Input::Requests(batch) => self.client_requests(batch, tree),
            Input::ReadBarrier { io, number } => {
                self.read_barriers.request(Waiter::Io { io, number })
            }
            Input::Closed { conn, last_seen_ms } => self.closed(conn, last_seen_ms),
            Input::Activity { conn, last_seen_ms } => self.activity(conn, last_seen_ms, tree),
            Input::Active { conns } => self.active(&conns),
            Input::LogDurable { upto } => self.log_durable(upto),
            Input::SnapshotEnded => self.snapshots.writing_ended(),
            Input::SnapshotWanted => self.snapshots.want(),
            Input::CloseSession(session) => self.close_session(session, tree),
            Input::Reloaded(restored) => self.reloaded(*restored),
            // The driver may send the remaining inputs to a standalone server too.
            _ if self.ensemble.is_none() => {}
            Input::SnapshotWritten { zxid, bytes, digest } => {
                self.ensemble_mut().history.snapshot_written(zxid, bytes, digest);
            }
            Input::Reconfigure(request) => self.reconfigure(*request, tree),
            Input::Member(input) => self.handle_member_input(input, tree),
            Input::Drained => self.drained(tree),
            Input::Purged { first } => self.ensemble_mut().history.purged(first),
            Input::LogUnreadable { after } => self.log_unreadable(after),
            Input::SnapshotUnreadable { zxid } => self.snapshot_unreadable(zxid),
            Input::FilesHang { learner, from } => self.files_hang(learner, from),
            Input::SentTreeIsWrong => self.sent_tree_is_wrong(),
            Input::Timeout => self.member_timeout(tree),
        }
    }

    fn authority(&self) -> Authority {
        let Some(ensemble) = &self.ensemble else { return Authority::Alone };
        match &ensemble.role {
            Role::Idle if ensemble.read_only.is_on() => Authority::ReadOnly,
            _ if !ensemble.role.is_serving() => Authority::Nobody,
            Role::Idle => Authority::Nobody,
            Role::Leading(_) => Authority::Leader,
            Role::Learning(_) => Authority::Another,
        }
    }

    /// The epoch that this server leads or follows.
    fn current_epoch(&self) -> Option<Epoch> {
        let member = self.member()?;
        let led = member.leader().and_then(|leader| leader.established());
        led.or(member.learner().map(|(learner, _)| learner.epoch()))
    }

    /// Whether this server serves with a quorum, so that everything in the tree is committed.
    fn is_tree_decided(&self) -> bool {
        planted!(SnapshotOfUncommitted => return true);
        self.ensemble.as_ref().is_none_or(|ensemble| ensemble.role.is_serving())
    }

    /// The parts of a member, for code that a standalone server never runs.
    fn ensemble(&self) -> &Ensemble {
        self.ensemble.as_ref().expect("only a member of an ensemble gets here")
    }

    fn ensemble_mut(&mut self) -> &mut Ensemble {
        self.ensemble.as_mut().expect("only a member of an ensemble gets here")
    }

    fn is_leading(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| matches!(ensemble.role, Role::Leading(_)))
    }

    fn learning(&self) -> Option<&Learning> {
        match &self.ensemble.as_ref()?.role {
            Role::Learning(learning) => Some(learning),
            Role::Idle | Role::Leading(_) => None,
        }
    }

    /// The leader's state, for code that has checked the role or handles an output of the leader.
    fn expect_leading(&mut self) -> &mut Leading {
        match &mut self.ensemble_mut().role {
            Role::Leading(leading) => leading,
            Role::Idle | Role::Learning(_) => unreachable!("only a leader gets here"),
        }
    }

    /// The learner's state, for code that has checked the role or handles an output of the learner.
    fn expect_learning(&mut self) -> &mut Learning {
        match &mut self.ensemble_mut().role {
            Role::Learning(learning) => learning,
            Role::Idle | Role::Leading(_) => unreachable!("only a learner gets here"),
        }
    }

    /// What the server that this one follows has announced; nothing if it follows none.
    fn upstream(&self) -> Upstream {
        let learner = self.member().and_then(Member::learner);
        learner.map(|(learner, _)| learner.upstream()).unwrap_or_default()
    }
}

impl Ensemble {
    fn new(settings: EnsembleSettings, history: StoredHistory, now_ms: i64) -> Self {
        let member = match settings.view {
            Some(view) => Member::dynamic(settings.me, settings.member, view),
            None => Member::new(settings.me, settings.member, settings.quorums, settings.config),
        };
        Ensemble {
            me: settings.me,
            member: member.with_former_members(settings.former_members),
            role: Role::Idle,
            history,
            read_only: ReadOnly::new(settings.read_only_after_ms, now_ms),
            queues: SessionQueues::default(),
            reconnects: Reconnects::default(),
            kept: KeptClients::new(settings.member.limits),
            early_syncs: EarlySyncs::default(),
            reconfigurations: Reconfigurations::default(),
            outputs: VecDeque::new(),
        }
    }

    fn assert_invariants(&self) {
        self.kept.assert_invariants();
        self.queues.assert_invariants();
        if self.kept.paused_epoch().is_some() {
            assert!(!self.role.is_serving(), "a pause ends when the next role serves");
            assert!(!self.read_only.is_on(), "read-only mode keeps no client");
            assert!(!self.history.is_staging(), "no client is kept through a snapshot");
        }
        match &self.role {
            Role::Idle => assert!(self.reconnects.is_empty(), "no reconnect outlives its role"),
            Role::Leading(leading) => leading.assert_invariants(),
            Role::Learning(_) => {}
        }
    }
}
