//! Keeps clients connected from one leader to the next, after a failure or in a transfer.
//!
//! When its role ends, a server pauses its clients: it sends them nothing and holds their requests.
//! Synchronization answers the requests that were committed, and the others are submitted again.
//!
//! Clients are kept only while a new leader is likely: for one heartbeat timeout, for a third of that
//! if no quorum answers, and not at all if this server's own disk was stuck when its role ended. If their
//! leader was left early, where Java would have stayed with it, the first two limits do not apply, so a slow
//! election costs no connection.
//!
//! Invariant: no pause lasts beyond `syncLimit` after the last contact with the leader, when Java
//! would give up a silent leader.
//!
//! Invariant: a paused client is sent nothing, so it cannot believe in its session for longer than if
//! it had been disconnected.
//!
//! Invariant: a connection is kept only if the next leader has a later epoch, the tree was only
//! appended to, the log shows it as the last of its session, and the timeout has not changed.

use std::collections::BTreeSet;

use zab::Epoch;
use zab::member::EndedRole;

use crate::{ConnId, Connect, Forwarded, Input, Settings};

/// A connection is kept for at most its session timeout divided by this, from the last contact with
/// the leader. A client pings after a third, so the last third is left for it to find another server.
pub(crate) const TIMEOUT_DIVISOR: i64 = 3;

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
    /// This server stops, stepped down during a request, leads without clients, or has a stuck disk.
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
    /// The session has reconnected elsewhere, or the record of its reconnect here is lost.
    SessionMoved,
}

/// The clients of a server between two roles.
#[derive(Debug, Default)]
pub(crate) struct KeptClients {
    /// `oxkeeper.keepClients`.
    is_enabled: bool,
    /// How long a change of leader may take. It follows the heartbeat timeout, by which operators
    /// say how slow their hosts and links are.
    leader_wait_ms: i64,
    /// `syncLimit`, ms.
    sync_ms: i64,
    /// What clients have sent since a transfer or a pause began, in order.
    held: Vec<Input>,
    /// The memory of `held`, and during a pause that of the session queues.
    bytes: usize,
    pause: Option<Pause>,
    /// Whether the role that is ending was handed over.
    is_handed_over: bool,
}

/// Lasts from the end of a role that served until the next one serves.
#[derive(Debug)]
pub(crate) struct Pause {
    /// The epoch in which the clients were last served.
    epoch: Epoch,
    /// The last time at which the old leader was certainly reachable.
    contact_ms: i64,
    /// When all connections are closed.
    until_ms: i64,
    /// When all are closed unless their leader was left early; `None` once that was checked.
    leader_due_ms: Option<i64>,
    /// When all are closed unless a quorum has answered; `None` once that was checked.
    quorum_due_ms: Option<i64>,
    /// When each connection is closed for the sake of its session.
    deadlines: BTreeSet<Deadline>,
    /// New connections are accepted until the successor of a transfer fails.
    accepts_new: bool,
    is_transfer: bool,
}

/// When a paused connection is closed. Deadlines sort by time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Deadline {
    at_ms: i64,
    conn: ConnId,
}

/// The state of a server at the moment at which its role ends.
pub(crate) struct RoleEnd {
    pub(crate) ended: EndedRole,
    pub(crate) was_serving: bool,
    /// Whether the server stops after this role.
    pub(crate) is_leaving: bool,
}

/// What to do with the clients of a role that has ended.
pub(crate) enum AfterRole {
    /// Keep them, with [`KeptClients::begin_pause`].
    Pause(Pause),
    /// Nothing: they are still paused from an earlier role.
    StayPaused,
    /// They stay paused, but the successor of a transfer has failed: accept no new ones.
    RefuseNew,
    /// Disconnect them.
    Close(NotKept),
}

/// The paused connections that have waited for too long.
pub(crate) enum Overdue {
    All,
    Only(BTreeSet<ConnId>),
}

impl KeptClients {
    pub(crate) fn new(limits: zab::Limits) -> Self {
        KeptClients {
            is_enabled: limits.keeps_clients,
            leader_wait_ms: limits.heartbeat_timeout_ms.max(LEADER_WAIT_MIN_MS),
            sync_ms: limits.sync_ms(),
            ..KeptClients::default()
        }
    }

    /// Takes an input during a transfer or a pause. Gives it back unless it has to wait for the
    /// next leader.
    pub(crate) fn hold(&mut self, input: Input, settings: &Settings) -> Option<Input> {
        let is_electing = self.pause.as_ref().is_some_and(|pause| !pause.accepts_new);
        let bytes = match &input {
            Input::Requests(batch) => {
                batch.bytes.capacity() + batch.items.capacity() * size_of::<Forwarded>()
            }
            Input::Connect(connect) => {
                if let Some(pause) = &mut self.pause {
                    pause.add_connection(
                        connect.conn,
                        settings.negotiate_timeout(connect.timeout_ms),
                    );
                }
                0
            }
            Input::Closed { .. } => 0,
            Input::Reconfigure(_) if !is_electing => 0,
            // No session expires now, and the session tracker asks again a tick later.
            Input::Activity { .. } => return None,
            _ => return Some(input),
        };
        self.bytes += size_of::<Input>() + bytes;
        self.held.push(input);
        None
    }

    /// Notes for [`KeptClients::role_ended`] whether the role ends by a leader transfer.
    pub(crate) fn set_handed_over(&mut self, is_handed_over: bool) {
        self.is_handed_over = is_handed_over;
    }

    /// Decides about the clients of the role that ends.
    pub(crate) fn role_ended(&mut self, end: &RoleEnd, now_ms: i64) -> AfterRole {
        let is_transfer = std::mem::take(&mut self.is_handed_over);
        if let Some(pause) = &mut self.pause {
            let accepted_new = std::mem::take(&mut pause.accepts_new);
            return if accepted_new { AfterRole::RefuseNew } else { AfterRole::StayPaused };
        }
        match self.check_ended_role(end, is_transfer) {
            Ok(()) => AfterRole::Pause(self.new_pause(end.ended, is_transfer, now_ms)),
            Err(reason) => AfterRole::Close(reason),
        }
    }

    /// Begins a pause. The unanswered `handshakes` go ahead of what is held already, and
    /// `queued_bytes` is the memory of the session queues. Returns the inputs that cannot wait.
    pub(crate) fn begin_pause(
        &mut self,
        pause: Pause,
        handshakes: Vec<Connect>,
        queued_bytes: usize,
        settings: &Settings,
    ) -> Vec<Input> {
        assert!(self.pause.is_none(), "a pause is never extended by another");
        self.pause = Some(pause);
        self.bytes = queued_bytes;
        let held = std::mem::take(&mut self.held);
        let inputs = handshakes.into_iter().map(Input::Connect).chain(held);
        inputs.filter_map(|input| self.hold(input, settings)).collect()
    }

    /// The connections to close now. Call it only during a pause.
    pub(crate) fn take_overdue(
        &mut self,
        now_ms: i64,
        reaches_quorum: bool,
        has_left_early: bool,
    ) -> Overdue {
        let pause = self.pause.as_mut().expect("only paused clients have deadlines");
        let is_due = |deadline: &Deadline| deadline.at_ms <= now_ms;
        let needs_quorum = pause.quorum_due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some();
        let needs_leader = pause.leader_due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some();
        let is_hopeless = needs_leader || (needs_quorum && !reaches_quorum);
        let has_none_left = !pause.accepts_new && pause.deadlines.last().is_none_or(is_due);
        if now_ms >= pause.until_ms || (is_hopeless && !has_left_early) || has_none_left {
            return Overdue::All;
        }
        let mut overdue = BTreeSet::new();
        while let Some(first) = pause.deadlines.first().copied().filter(is_due) {
            pause.deadlines.pop_first();
            overdue.insert(first.conn);
        }
        if !overdue.is_empty() {
            self.held.retain(|input| !is_handshake_of(input, &overdue));
        }
        Overdue::Only(overdue)
    }

    /// Ends the pause, if there is one. The held inputs stay until they are taken.
    pub(crate) fn end_pause(&mut self) -> Option<Pause> {
        self.pause.take()
    }

    /// Takes the held inputs, in order. The handshake of a closed connection is left out: it would
    /// take the session from the connection that its client has opened since.
    pub(crate) fn take_held(&mut self) -> Vec<Input> {
        assert!(self.pause.is_none(), "inputs are held until the pause ends");
        self.bytes = 0;
        let mut held = std::mem::take(&mut self.held);
        let closed_conn = |input: &Input| match input {
            Input::Closed { conn, .. } => Some(*conn),
            _ => None,
        };
        let closed = held.iter().filter_map(closed_conn).collect();
        held.retain(|input| !is_handshake_of(input, &closed));
        held
    }

    /// Checks that a role in `epoch` can take over the paused clients, if there are any.
    pub(crate) fn check_next_role(&self, epoch: Epoch, logs_moves: bool) -> Result<(), NotKept> {
        let Some(old) = self.paused_epoch() else { return Ok(()) };
        if epoch <= old {
            return Err(NotKept::SameLeader);
        }
        // Sessions may have moved unrecorded in the epochs between.
        if epoch.0 > old.0 + 1 && !logs_moves {
            return Err(NotKept::UnsupportedLeader);
        }
        Ok(())
    }

    /// When [`KeptClients::take_overdue`] is due.
    pub(crate) fn due_ms(&self) -> Option<i64> {
        let pause = self.pause.as_ref()?;
        let first_ms = pause.deadlines.first().map(|deadline| deadline.at_ms);
        [first_ms, pause.quorum_due_ms, pause.leader_due_ms, Some(pause.until_ms)]
            .into_iter()
            .flatten()
            .min()
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// Whether new inputs have to wait: clients are paused, or earlier inputs are still held.
    pub(crate) fn is_holding(&self) -> bool {
        self.pause.is_some() || !self.held.is_empty()
    }

    /// The epoch in which the paused clients were last served; `None` without a pause.
    pub(crate) fn paused_epoch(&self) -> Option<Epoch> {
        self.pause.as_ref().map(Pause::epoch)
    }

    /// The memory of the requests that wait for the next leader.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(self.is_holding() || self.bytes == 0, "only held requests count as memory");
        if let Some(pause) = &self.pause {
            let limit_ms = pause.contact_ms.saturating_add(self.sync_ms);
            assert!(pause.until_ms <= limit_ms, "no pause lasts beyond syncLimit");
            assert!(pause.is_transfer || !pause.accepts_new, "an election admits no new client");
        }
    }

    fn check_ended_role(&self, end: &RoleEnd, is_transfer: bool) -> Result<(), NotKept> {
        // The next role begins only when the disk has caught up.
        let is_disk_stuck = end.ended.disk_lag_ms > self.leader_wait_ms.min(self.sync_ms);
        if !end.was_serving || end.is_leaving || is_disk_stuck {
            return Err(NotKept::OwnRole);
        }
        // In a transfer the leader has named the sessions that are elsewhere.
        if is_transfer {
            return Ok(());
        }
        if !self.is_enabled {
            return Err(NotKept::Disabled);
        }
        if !end.ended.logs_session_moves {
            return Err(NotKept::UnsupportedLeader);
        }
        Ok(())
    }

    fn new_pause(&self, ended: EndedRole, is_transfer: bool, now_ms: i64) -> Pause {
        let contact_ms = if is_transfer { now_ms } else { ended.contact_ms };
        let quorum_due_ms = now_ms + self.leader_wait_ms / QUORUM_WAIT_DIVISOR;
        Pause {
            epoch: ended.epoch,
            contact_ms,
            until_ms: contact_ms.saturating_add(self.sync_ms),
            leader_due_ms: Some(now_ms.saturating_add(self.leader_wait_ms)),
            // A transfer needs no votes, and a server that was cut off first has to connect again.
            quorum_due_ms: (!is_transfer && !ended.was_cut_off).then_some(quorum_due_ms),
            deadlines: BTreeSet::new(),
            accepts_new: is_transfer,
            is_transfer,
        }
    }
}

impl Pause {
    /// Keeps a connection for as long as a session with this timeout can afford.
    pub(crate) fn add_connection(&mut self, conn: ConnId, timeout_ms: i32) {
        let at_ms = self.contact_ms + i64::from(timeout_ms) / TIMEOUT_DIVISOR;
        self.deadlines.insert(Deadline { at_ms, conn });
    }

    pub(crate) fn epoch(&self) -> Epoch {
        self.epoch
    }

    pub(crate) fn is_transfer(&self) -> bool {
        self.is_transfer
    }
}

fn is_handshake_of(input: &Input, conns: &BTreeSet<ConnId>) -> bool {
    matches!(input, Input::Connect(connect) if conns.contains(&connect.conn))
}
