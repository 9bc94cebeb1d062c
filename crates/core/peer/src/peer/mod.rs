pub(crate) mod apply;
pub(crate) mod clients;

use std::collections::VecDeque;
use std::sync::Arc;

use proto::{SessionId, Zxid, planted};
use tree::{DataTree, EndedSnapshot, Watches};
use zab::integrity::Integrity;
use zab::member::Member;
use zab::{Proposals, ReplayLimits, ServerState, Timeline};

use crate::auth::{Rules, Writers};
use crate::changes::Recorder;
use crate::disk::checkpoint::Checkpoints;
use crate::disk::log_batch::LogBatch;
use crate::disk::snapshot_policy::SnapshotPolicy;
use crate::ensemble::{Ensemble, EnsembleSettings};
use crate::io::{Input, IoBatch, Notice, Now, Output, Restored, Snapshot};
use crate::output::fan_out::FanOut;
use crate::read::linearizable::{ReadBarriers, Waiter};
use crate::sessions::expiry_grace::ExpiryGrace;
use crate::sessions::table::{ExpiryBucket, SessionInfo, Sessions};
use crate::write::container_manager::ContainerManager;
use crate::write::memory_budget::{MemoryBudget, PeerMemory};
use crate::write::outstanding::Outstanding;
use crate::write::pending::Pending;
use crate::write::prefetch::prefetch_for_apply;
use crate::{LocalSessions, Settings};

/// The work that is done before the replies are flushed, see [`Pending::cost`].
const APPLY_SLICE: usize = 128;

/// A server: it orders or follows, logs, applies and answers.
///
/// After [`Peer::handle`], call [`Peer::apply`] if [`Peer::wants_apply`] says so, then drain
/// [`Peer::poll_output`].
#[derive(Debug)]
pub struct Peer {
    pub(crate) settings: Settings,
    pub(crate) rules: Arc<Rules>,
    /// The table of users and roles that was last looked at, and how long it holds.
    pub(crate) access_generation: u64,
    pub(crate) access_validity: rbac::Validity,
    pub(crate) sessions: Sessions,
    pub(crate) expiry_grace: ExpiryGrace,
    pub(crate) containers: ContainerManager,
    /// Assigns zxids in a standalone server.
    pub(crate) proposals: Proposals,
    /// `None` in a standalone server.
    pub(crate) ensemble: Option<Box<Ensemble>>,
    pub(crate) outstanding: Outstanding,
    /// Everything that waits for its turn, in the order in which it will be answered.
    pub(crate) pending: VecDeque<Pending>,
    pub(crate) read_barriers: ReadBarriers,
    pub(crate) plans: crate::clickhouse::Plans,
    pub(crate) log: LogBatch,
    pub(crate) to_io: Vec<IoBatch>,
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) ended_snapshot: Option<EndedSnapshot>,
    pub(crate) snapshots: SnapshotPolicy,
    pub(crate) checkpoints: Checkpoints,
    is_checkpoint_due: bool,
    pub(crate) fan_out: FanOut,
    pub(crate) memory: MemoryBudget,
    pub(crate) recorder: Recorder,
    pub(crate) writers: Writers,
    pub(crate) notices: Vec<Notice>,
    /// The time of the last input.
    pub(crate) now: Now,
    /// What the tree held then.
    applied: Zxid,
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
        let mut to_io = Vec::new();
        to_io.resize_with(usize::from(settings.io_threads), IoBatch::default);
        Peer {
            expiry_grace: ExpiryGrace::default(),
            containers: ContainerManager::new(&settings, now.monotonic_ms),
            proposals: Proposals::standalone(settings.server, restored.last_zxid),
            ensemble: None,
            outstanding: Outstanding::new(settings.digest),
            snapshots: SnapshotPolicy::new(&settings),
            checkpoints: Checkpoints::default(),
            is_checkpoint_due: false,
            sessions,
            rules,
            access_generation: 0,
            access_validity: Default::default(),
            pending: VecDeque::new(),
            read_barriers: ReadBarriers::default(),
            plans: Default::default(),
            log: LogBatch::default(),
            to_io,
            snapshot: None,
            ended_snapshot: None,
            fan_out: FanOut::default(),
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
        let mut peer = Peer::new(settings, rules, restored, first_session, now);
        if peer.settings.local_sessions != LocalSessions::Off {
            // A leader drops a silent learner within this time.
            let limits = ensemble.member.limits;
            peer.sessions.keep_ended(2 * (limits.init_ms() + limits.sync_ms()));
        }
        let ensemble = Ensemble::new(ensemble, timeline, now.monotonic_ms);
        peer.ensemble = Some(Box::new(ensemble));
        if has_failed_check {
            peer.feed(zab::member::Input::FailedCheck);
        }
        peer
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
        self.snapshots.now_ms = now.monotonic_ms;
        self.update_access_control();
        if let Some(input) = self.hold(input) {
            self.dispatch(input, tree);
        }
        self.run_timers(tree);
        self.drain_member_outputs(tree);
        self.advance_leader_change(tree);
        self.advance_read_barriers(tree);
        // A mismatch is asked about again after the backoff, even if no more writes come.
        self.verify_tree(tree);
        self.is_checkpoint_due |= self.checkpoints.poll(now.monotonic_ms, self.committed_upto());
    }

    pub(crate) fn dispatch(&mut self, input: Input, tree: &DataTree) {
        match input {
            Input::Connect(connect) => self.connect(&connect, tree),
            Input::Requests(batch) => {
                for request in batch.items {
                    let body = &batch.bytes[request.body.clone()];
                    self.client_request(request, body, tree);
                }
            }
            Input::ReadBarrier { io, number } => {
                self.read_barriers.request(Waiter::Io { io, number })
            }
            Input::Closed { conn, last_seen_ms } => self.closed(conn, last_seen_ms),
            Input::Activity { conn, last_seen_ms } => self.activity(conn, last_seen_ms, tree),
            Input::Active { conns } => self.active(&conns),
            Input::LogDurable { upto } => self.log_durable(upto),
            Input::SnapshotEnded => self.snapshots.ended = true,
            Input::SnapshotWritten { zxid, bytes, digest } => {
                self.snapshot_written(zxid, bytes, digest)
            }
            Input::SnapshotWanted => self.snapshots.wanted = true,
            Input::Reconfigure(request) => self.reconfigure(*request, tree),
            Input::CloseSession(session) => self.close_session(session, tree),
            Input::Member(input) => self.handle_member_input(input, tree),
            Input::Drained => self.drained(tree),
            Input::Reloaded(restored) => self.reloaded(*restored),
            Input::Purged { first } => self.purged(first),
            Input::LogUnreadable { after } => self.log_unreadable(after),
            Input::SnapshotUnreadable { zxid } => self.replace_files_upto(zxid),
            Input::Timeout => self.member_timeout(tree),
        }
    }

    /// The rules that it was made with.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Whether a session exists here, also if it is being closed.
    pub fn has_session(&self, session: SessionId) -> bool {
        self.sessions.contains(session)
    }

    /// Whether [`Peer::apply`] has work.
    pub fn wants_apply(&self) -> bool {
        self.pending.front().is_some_and(|first| self.is_ready(first))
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
        self.distribute_events();
        self.advance_leader_change(tree);
        self.advance_read_barriers(tree);
    }

    fn apply_slice(&mut self, tree: &mut DataTree, watches: &mut Watches) {
        // A sync that is done comes before the transactions that follow it.
        self.answer_due(tree, watches);
        let mut cost = 0;
        let ready = self.pending.iter().take_while(|next| {
            cost += next.cost();
            cost - next.cost() < APPLY_SLICE && self.is_ready(next)
        });
        prefetch_for_apply(ready, tree);
        let mut left = APPLY_SLICE;
        while let Some(next) = self.pending.pop_front() {
            if !self.is_ready(&next) {
                self.pending.push_front(next);
                break;
            }
            if left == 0 {
                return self.pending.push_front(next);
            }
            left = left.saturating_sub(next.cost());
            match next {
                Pending::Txn { record, origin } => {
                    self.read_barriers.on_commit(&record);
                    let origin = origin.or_else(|| self.answered_here(&record, tree, watches));
                    self.apply_txn(&record, origin, tree, watches);
                    self.answer_queued(record.header.client_id, tree, watches);
                }
                other => self.answer_in_turn(other, tree, watches),
            }
        }
        self.answer_due(tree, watches);
        self.verify_tree(tree);
        self.leave_leader_without_access_control();
        self.drain_member_outputs(tree);
        if self.may_begin_serving() {
            self.begin_serving(tree, watches);
        }
        if self.wants_snapshot() {
            self.snapshot(tree);
        }
    }

    /// The next thing to do for the driver.
    pub fn poll_output(&mut self) -> Option<Output> {
        if let Some(output) = self.ensemble.as_mut().and_then(|ensemble| ensemble.wants.pop_front())
        {
            return Some(output);
        }
        if !self.log.is_empty() {
            return Some(Output::Append(self.log.take()));
        }
        if std::mem::take(&mut self.is_checkpoint_due) {
            return Some(Output::Checkpoint { committed: self.committed_upto() });
        }
        if let Some(snapshot) = self.snapshot.take() {
            return Some(Output::Snapshot(snapshot));
        }
        if let Some(ended) = self.ended_snapshot.take() {
            return Some(Output::SnapshotEnded(ended));
        }
        if let Some(notice) = self.notices.pop() {
            return Some(Output::Notice(notice));
        }
        let io = self.to_io.iter().position(|batch| !batch.items.is_empty())?;
        let batch = self.to_io[io].take();
        Some(Output::ToIo { io: io as u16, batch })
    }

    /// When [`Input::Timeout`] is due, on the monotonic clock.
    pub fn poll_timeout(&self) -> Option<i64> {
        let member = self.member().and_then(Member::poll_timeout);
        [
            member,
            self.next_timer_ms(),
            self.checkpoints.due_ms(),
            self.next_pause_timer_ms(),
            self.next_access_timer_ms(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Reports the memory that the driver holds, which counts towards the memory limit.
    pub fn set_driver_memory(&mut self, bytes: usize) {
        self.memory.driver_bytes = bytes;
    }

    /// The memory that the peer holds.
    pub fn memory(&self) -> PeerMemory {
        PeerMemory::new(self.sessions.len(), self.fan_out.memory_bytes(), self.held_bytes())
    }

    /// The sessions, by id.
    pub fn sessions(&self) -> Vec<SessionInfo> {
        self.sessions.list()
    }

    /// How many sessions there are.
    pub fn session_count(&self) -> usize {
        self.sessions.len()
    }

    /// How many of them only this server knows.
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
        self.pending.len()
    }

    /// The last zxid given out, or received from the leader.
    pub fn last_proposed(&self) -> Zxid {
        match &self.ensemble {
            None => self.proposals.proposed(),
            Some(ensemble) => ensemble.last(),
        }
    }

    /// The part that elects and follows; none in a standalone server.
    pub fn member(&self) -> Option<&Member> {
        self.ensemble.as_ref().map(|ensemble| &ensemble.member)
    }

    /// What this server does in its ensemble; a standalone server leads itself.
    pub fn state(&self) -> ServerState {
        self.ensemble.as_ref().map_or(ServerState::Leading, |ensemble| ensemble.state())
    }

    fn is_ready(&self, pending: &Pending) -> bool {
        match pending {
            Pending::Txn { record, .. } => record.header.zxid <= self.committed_upto(),
            _ => true,
        }
    }

    /// The last transaction that is known as committed.
    pub fn committed_upto(&self) -> Zxid {
        match &self.ensemble {
            None => self.proposals.committed(),
            Some(ensemble) => ensemble.committed,
        }
    }

    fn wants_snapshot(&self) -> bool {
        self.snapshots.ended || (self.snapshots.due() && self.is_tree_decided())
    }

    /// Whether everything in the tree is committed. Of a member that is known while it serves.
    pub(crate) fn is_tree_decided(&self) -> bool {
        planted!(SnapshotOfUncommitted => return true);
        self.ensemble.as_ref().is_none_or(|ensemble| ensemble.is_serving())
    }
}
