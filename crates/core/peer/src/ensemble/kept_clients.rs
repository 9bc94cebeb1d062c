//! Keeps clients connected from one leader to the next, after a failure or in a transfer.
//!
//! When its role ends, a server pauses its clients: it sends them nothing and holds their requests.
//! Synchronization answers the requests that were committed, and `resume.rs` submits the others again.
//!
//! Clients are kept only while a new leader is likely: for one heartbeat timeout, for a third of that
//! if no quorum answers, and not at all if this server's own disk was stuck when its role ended.
//!
//! Invariant: no pause lasts beyond `syncLimit` after the last contact with the leader, when Java
//! would give up a silent leader.
//!
//! Invariant: a paused client is sent nothing, so it cannot believe in its session for longer than if
//! it had been disconnected.
//!
//! Invariant: a connection is kept only if the next leader has a later epoch, the tree was only
//! appended to, and the session has neither moved nor changed its timeout.

use std::collections::BTreeSet;

use proto::SessionId;
use zab::{Epoch, Limits};

use super::{Ensemble, Role};
use crate::io::IoItem;
use crate::{CloseReason, ConnId, Forwarded, Input, Notice, Output, Peer};

/// A connection is kept for at most its session timeout divided by this, from the last contact with
/// the leader. A client pings after a third, so the last third is left for it to find another server.
const TIMEOUT_DIVISOR: i64 = 3;
/// The time for a change of leader where heartbeats are faster than this, or off.
const LEADER_WAIT_MIN_MS: i64 = 1000;
/// A quorum has to answer within the time for a change of leader divided by this.
const QUORUM_WAIT_DIVISOR: i64 = 3;

/// Why connections are closed when the leader changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotKept {
    /// `oxkeeper.keepClients` is false here.
    Disabled,
    /// The leader did not log where sessions moved.
    UnsupportedLeader,
    /// This server was the leader, or stops, or leads without clients, or its disk is stuck.
    OwnRole,
    /// No leader was found in time.
    Timeout,
    /// The server begins read-only mode.
    ReadOnly,
    /// The session has another timeout than the one in the log, by which the next leader goes.
    TimeoutChanged,
    /// The leader is the same, and may still commit what it was sent.
    SameLeader,
    /// The tree is replaced, by a snapshot or by a repair.
    Snapshot,
    /// The server list has changed.
    Reconfigured,
    /// The session has reconnected elsewhere.
    SessionMoved,
}

/// The clients of a server between two roles.
#[derive(Debug, Default)]
pub(super) struct KeptClients {
    /// `oxkeeper.keepClients`.
    pub(super) is_enabled: bool,
    /// How long a change of leader may take. It follows the heartbeat timeout, by which operators
    /// say how slow their hosts and links are.
    leader_wait_ms: i64,
    /// `syncLimit`, ms.
    sync_ms: i64,
    /// What clients have sent since a transfer or a pause began, in order.
    pub(super) held: Vec<Input>,
    /// The memory of `held`, and during a pause that of the session queues.
    pub(super) bytes: usize,
    pub(super) pause: Option<Pause>,
    /// Whether the role that is ending was handed over.
    pub(super) is_handed_over: bool,
}

/// Lasts from the end of a role that served until the next one serves.
#[derive(Debug)]
pub(super) struct Pause {
    /// The epoch in which the clients were last served.
    epoch: Epoch,
    /// The last time at which the old leader was certainly reachable.
    contact_ms: i64,
    /// When all connections are closed.
    until_ms: i64,
    /// When all are closed unless a quorum has answered; `None` once that was checked.
    quorum_due_ms: Option<i64>,
    /// When each connection is closed for the sake of its session.
    deadlines: BTreeSet<(i64, ConnId)>,
    /// New connections are accepted until the successor of a transfer fails.
    accepts_new: bool,
    pub(super) is_transfer: bool,
}

impl KeptClients {
    pub(super) fn new(limits: Limits) -> Self {
        KeptClients {
            is_enabled: limits.keeps_clients,
            leader_wait_ms: limits.heartbeat_timeout_ms.max(LEADER_WAIT_MIN_MS),
            sync_ms: limits.sync_ms(),
            ..KeptClients::default()
        }
    }
}

impl Pause {
    fn deadline_ms(&self, timeout_ms: i32) -> i64 {
        self.contact_ms + i64::from(timeout_ms) / TIMEOUT_DIVISOR
    }
}

impl Peer {
    pub(super) fn kept(&mut self) -> Option<&mut KeptClients> {
        self.ensemble.as_mut().map(|ensemble| &mut ensemble.kept)
    }

    fn pause(&self) -> Option<&Pause> {
        self.ensemble.as_ref()?.kept.pause.as_ref()
    }

    /// The epoch that the paused clients come from.
    pub(crate) fn paused_epoch(&self) -> Option<Epoch> {
        self.pause().map(|pause| pause.epoch)
    }

    /// The memory of the requests that wait for the next leader.
    pub(crate) fn held_bytes(&self) -> usize {
        self.ensemble.as_ref().map_or(0, |ensemble| ensemble.kept.bytes)
    }

    pub(super) fn holds_clients(&self) -> bool {
        self.ensemble.as_deref().is_some_and(|Ensemble { kept, member, .. }| {
            kept.pause.is_some() || !kept.held.is_empty() || member.is_transferring()
        })
    }

    /// Gives the input back unless it has to wait for the next leader.
    pub(crate) fn hold(&mut self, input: Input) -> Option<Input> {
        if !self.holds_clients() {
            return Some(input);
        }
        let is_electing = self.pause().is_some_and(|pause| !pause.accepts_new);
        let bytes = match &input {
            Input::Requests(batch) => {
                batch.bytes.capacity() + batch.items.capacity() * size_of::<Forwarded>()
            }
            Input::Connect(connect) => {
                self.add_deadline(connect.conn, self.negotiate_timeout(connect));
                0
            }
            Input::Closed { .. } => 0,
            Input::Reconfigure(_) if !is_electing => 0,
            // No session expires now; it is asked about again.
            Input::Activity { .. } => return None,
            _ => return Some(input),
        };
        let kept = self.kept()?;
        kept.bytes += size_of::<Input>() + bytes;
        kept.held.push(input);
        None
    }

    fn add_deadline(&mut self, conn: ConnId, timeout_ms: i32) {
        if let Some(pause) = self.kept().and_then(|kept| kept.pause.as_mut()) {
            pause.deadlines.insert((pause.deadline_ms(timeout_ms), conn));
        }
    }

    /// Decides about the clients of the role that ends.
    pub(super) fn pause_clients(&mut self) {
        let is_handed_over = self.kept().is_some_and(|it| std::mem::take(&mut it.is_handed_over));
        if self.pause().is_some() {
            return self.refuse_new_clients();
        }
        match self.new_pause(is_handed_over) {
            Ok(pause) => self.begin_pause(pause),
            Err(reason) => self.close_all_clients(reason),
        }
    }

    fn new_pause(&self, is_transfer: bool) -> Result<Pause, NotKept> {
        let ensemble = self.ensemble.as_deref().ok_or(NotKept::OwnRole)?;
        let ended = ensemble.member.ended_role();
        let KeptClients { leader_wait_ms, sync_ms, .. } = ensemble.kept;
        match &ensemble.role {
            _ if !ensemble.is_serving() || ensemble.member.is_leaving() => Err(NotKept::OwnRole),
            // The next role begins only when the disk has caught up.
            _ if ended.disk_lag_ms > leader_wait_ms => Err(NotKept::OwnRole),
            // It does not remember the requests of its own clients. Without a quorum it is on the
            // minority side, which clients should leave at once.
            Role::Leading(_) if !is_transfer || !self.is_idle() => Err(NotKept::OwnRole),
            // In a transfer the leader has named the sessions that are elsewhere.
            _ if is_transfer => Ok(()),
            _ if !ensemble.kept.is_enabled => Err(NotKept::Disabled),
            _ if !ended.logs_session_moves => Err(NotKept::UnsupportedLeader),
            _ => Ok(()),
        }?;
        let now_ms = self.now.monotonic_ms;
        let contact_ms = if is_transfer { now_ms } else { ended.contact_ms };
        let until_ms =
            now_ms.saturating_add(leader_wait_ms).min(contact_ms.saturating_add(sync_ms));
        Ok(Pause {
            epoch: ended.epoch,
            contact_ms,
            until_ms,
            // A transfer needs no votes.
            quorum_due_ms: (!is_transfer).then_some(now_ms + leader_wait_ms / QUORUM_WAIT_DIVISOR),
            deadlines: BTreeSet::new(),
            accepts_new: is_transfer,
            is_transfer,
        })
    }

    fn begin_pause(&mut self, mut pause: Pause) {
        for session in self.sessions.connected_with_changed_timeout() {
            self.close_kept_session(session, NotKept::TimeoutChanged);
        }
        let reconnects = self.learning().map(|it| it.take_reconnects()).unwrap_or_default();
        let deadline = |(conn, timeout_ms)| (pause.deadline_ms(timeout_ms), conn);
        pause.deadlines = self.sessions.connections().map(deadline).collect();
        let Some(ensemble) = &mut self.ensemble else { return };
        if !pause.accepts_new {
            ensemble.wants.push_back(Output::RefuseNewClients);
        }
        ensemble.kept.pause = Some(pause);
        ensemble.kept.bytes = ensemble.queues.memory_bytes();
        let held = std::mem::take(&mut ensemble.kept.held);
        for input in reconnects.into_iter().map(Input::Connect).chain(held) {
            if let Some(Input::Reconfigure(request)) = self.hold(input) {
                self.fail_reconfigure(&request);
            }
        }
        self.set_paused(true);
    }

    pub(super) fn set_paused(&mut self, is_paused: bool) {
        for batch in &mut self.to_io {
            batch.items.push(IoItem::Pause(is_paused));
        }
    }

    fn refuse_new_clients(&mut self) {
        let pause = self.kept().and_then(|kept| kept.pause.as_mut());
        if pause.is_some_and(|pause| std::mem::take(&mut pause.accepts_new)) {
            self.emit(Output::RefuseNewClients);
        }
    }

    /// When [`Peer::close_overdue_clients`] is due.
    pub(crate) fn next_pause_timer_ms(&self) -> Option<i64> {
        let pause = self.pause()?;
        let first_ms = pause.deadlines.first().map(|(at_ms, _)| *at_ms);
        [first_ms, pause.quorum_due_ms, Some(pause.until_ms)].into_iter().flatten().min()
    }

    /// Closes the connections that have waited for too long, and ends a pause that has none left.
    pub(super) fn close_overdue_clients(&mut self) {
        let now_ms = self.now.monotonic_ms;
        let reaches_quorum = self.member().is_some_and(|it| it.election().reaches_quorum());
        let Some(pause) = self.kept().and_then(|kept| kept.pause.as_mut()) else { return };
        let is_due = |(at_ms, _): &(i64, ConnId)| *at_ms <= now_ms;
        let needs_quorum = pause.quorum_due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some();
        let has_none_left = !pause.accepts_new && pause.deadlines.last().is_none_or(is_due);
        if now_ms >= pause.until_ms || (needs_quorum && !reaches_quorum) || has_none_left {
            return self.close_kept_clients(NotKept::Timeout);
        }
        let overdue: BTreeSet<ConnId> = std::iter::from_fn(|| {
            pause.deadlines.first().copied().filter(is_due)?;
            pause.deadlines.pop_first().map(|(_, conn)| conn)
        })
        .collect();
        if overdue.is_empty() {
            return;
        }
        let mut count = 0;
        for conn in &overdue {
            let detached = self.sessions.of(*conn).and_then(|it| self.sessions.detach(it));
            count += usize::from(detached.is_some());
            self.close(*conn, CloseReason::NotServing);
        }
        if let Some(kept) = self.kept() {
            kept.held.retain(|it| !matches!(it, Input::Connect(it) if overdue.contains(&it.conn)));
        }
        self.report_not_kept(count, NotKept::Timeout);
    }

    /// Closes the connection of a session, if it has one here.
    pub(super) fn close_kept_session(&mut self, session: SessionId, reason: NotKept) {
        if let Some(conn) = self.sessions.detach(session) {
            self.close(conn, CloseReason::Reconnected);
            self.report_not_kept(1, reason);
        }
    }

    /// Disconnects the clients of the previous role, if they are still there.
    pub(super) fn close_kept_clients(&mut self, reason: NotKept) {
        if self.kept().and_then(|kept| kept.pause.take()).is_some() {
            self.close_all_clients(reason);
            self.set_paused(false);
        }
    }

    fn close_all_clients(&mut self, reason: NotKept) {
        let Some(ensemble) = &mut self.ensemble else { return };
        ensemble.queues = Default::default();
        ensemble.kept.bytes = 0;
        for input in std::mem::take(&mut ensemble.kept.held) {
            if let Input::Reconfigure(request) = input {
                self.fail_reconfigure(&request);
            }
        }
        self.report_not_kept(self.sessions.connections().count(), reason);
        self.plans = Default::default();
        self.sessions.begin_role();
        self.emit_after_log(Output::CloseClients);
    }

    fn report_not_kept(&mut self, count: usize, reason: NotKept) {
        if count > 0 {
            self.notices.push(Notice::ConnectionsNotKept { count, reason });
        }
    }
}
