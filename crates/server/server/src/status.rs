//! What the server is doing now: serving or not, in which role, with which members.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use config::{Config, Membership};
use proto::ServerId;
use zab::ServerState;

/// An older reason for the lack of a leader is outdated: one that holds is reported every minute.
const WAIT_REASON_MAX_AGE: Duration = Duration::from_secs(90);

/// Whether clients are served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum State {
    /// Data is being loaded.
    Starting,
    Serving,
    /// There is no leader.
    Electing,
    /// A stop has begun: no client is accepted, and the threads run on to answer the others.
    Draining,
    Stopping,
}

/// The role in which the server serves, or has served last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Mode {
    /// Also a member before its first role.
    Standalone,
    Leader,
    Follower,
    Observer,
    ReadOnly,
}

impl Mode {
    /// The name in Java's `srvr`.
    pub fn name(self) -> &'static str {
        match self {
            Mode::Standalone => "standalone",
            Mode::Leader => "leader",
            Mode::Follower => "follower",
            Mode::Observer => "observer",
            Mode::ReadOnly => "read-only",
        }
    }
}

/// The server's state, role and members. Any thread can read them without asking the core.
pub struct Status {
    state: AtomicU8,
    /// A [`Mode`].
    role: AtomicU8,
    /// `zookeeper.leaderServes`.
    leader_serves: bool,
    /// The server that this learner is connected to: the leader or an observer master.
    learner_master: AtomicI64,
    /// The last server that this one has tried to follow; -1 for none.
    leader: AtomicI64,
    members: RwLock<Arc<Membership>>,
    /// How many changes of the server list must be written before the server first serves.
    unwritten_views: AtomicUsize,
    /// Why the voters that are present elect no leader, and when that was reported.
    wait_reason: RwLock<Option<(String, Instant)>>,
    pub(crate) is_log_disk_full: AtomicBool,
}

impl Status {
    pub(crate) fn new(config: &Config) -> Self {
        Status {
            state: AtomicU8::new(State::Starting as u8),
            role: AtomicU8::new(Mode::Standalone as u8),
            leader_serves: config.ensemble.leader_serves,
            learner_master: AtomicI64::new(-1),
            leader: AtomicI64::new(-1),
            members: RwLock::new(Arc::new(config.ensemble.membership.clone())),
            unwritten_views: AtomicUsize::new(0),
            wait_reason: RwLock::new(None),
            is_log_disk_full: AtomicBool::new(false),
        }
    }

    pub fn wait_reason(&self) -> Option<String> {
        let reason = self.wait_reason.read().unwrap_or_else(PoisonError::into_inner).clone();
        reason.filter(|(_, at)| at.elapsed() < WAIT_REASON_MAX_AGE).map(|(text, _)| text)
    }

    pub(crate) fn set_wait_reason(&self, reason: Option<String>) {
        *self.wait_reason.write().unwrap_or_else(PoisonError::into_inner) =
            reason.map(|text| (text, Instant::now()));
    }

    pub fn state(&self) -> State {
        match self.state.load(Ordering::Acquire) {
            0 => State::Starting,
            1 if self.unwritten_views.load(Ordering::Acquire) == 0 => State::Serving,
            1 | 2 => State::Electing,
            3 => State::Draining,
            _ => State::Stopping,
        }
    }

    /// Whether the data is loaded, and no stop has begun.
    pub fn is_running(&self) -> bool {
        matches!(self.state(), State::Serving | State::Electing)
    }

    /// Counts a server list that is queued for the disk. A server that has just started rewrites
    /// its configuration files before it serves, as Java does.
    pub(crate) fn begin_writing_view(&self) {
        if self.mode() == Mode::Standalone {
            self.unwritten_views.fetch_add(1, Ordering::AcqRel);
        }
    }

    /// A server list has been written. Lists are written in order, so those that were counted come
    /// first.
    pub(crate) fn end_writing_view(&self) {
        let less = |count: usize| count.checked_sub(1);
        let _ = self.unwritten_views.fetch_update(Ordering::AcqRel, Ordering::Acquire, less);
    }

    /// Changes the state, unless that would take back a stop.
    pub(crate) fn set_state(&self, state: State) {
        let is_allowed = |now| now < State::Draining as u8 || state == State::Stopping;
        let change = |now| is_allowed(now).then_some(state as u8);
        let _ = self.state.fetch_update(Ordering::AcqRel, Ordering::Acquire, change);
    }

    pub fn is_serving(&self) -> bool {
        self.state() == State::Serving
    }

    pub fn is_stopping(&self) -> bool {
        self.state() == State::Stopping
    }

    /// Starts serving in `role`; [`ServerState::Looking`] means read-only mode.
    pub(crate) fn serve(&self, role: ServerState) {
        let mode = match role {
            ServerState::Leading => Mode::Leader,
            ServerState::Following => Mode::Follower,
            ServerState::Observing => Mode::Observer,
            ServerState::Looking => Mode::ReadOnly,
        };
        self.role.store(mode as u8, Ordering::Relaxed);
        if self.leader_serves || role != ServerState::Leading {
            self.set_state(State::Serving);
        }
    }

    pub fn mode(&self) -> Mode {
        match self.role.load(Ordering::Relaxed) {
            0 => Mode::Standalone,
            1 => Mode::Leader,
            2 => Mode::Follower,
            3 => Mode::Observer,
            _ => Mode::ReadOnly,
        }
    }

    /// Whether writes wait for space on the disk of the transaction log.
    pub fn is_log_disk_full(&self) -> bool {
        self.is_log_disk_full.load(Ordering::Relaxed)
    }

    pub fn is_read_only(&self) -> bool {
        self.mode() == Mode::ReadOnly
    }

    pub(crate) fn set_learner_master(&self, server: ServerId) {
        self.learner_master.store(server.0, Ordering::Relaxed);
    }

    /// The id of the server that this one learns from; -1 if it was never connected
    /// (`observer_master_id`).
    pub fn learner_master(&self) -> i64 {
        self.learner_master.load(Ordering::Relaxed)
    }

    pub(crate) fn set_leader(&self, server: ServerId) {
        self.leader.store(server.0, Ordering::Relaxed);
    }

    pub(crate) fn leader(&self) -> Option<ServerId> {
        Some(ServerId(self.leader.load(Ordering::Relaxed))).filter(|id| id.0 >= 0)
    }

    /// The committed membership.
    pub fn members(&self) -> Arc<Membership> {
        self.members.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the membership. Client addresses that came from the static file are kept.
    pub(crate) fn set_members(&self, list: &Membership) {
        let mut list = list.clone();
        let mut members = self.members.write().unwrap_or_else(PoisonError::into_inner);
        for member in list.members.values_mut().filter(|member| member.client.is_none()) {
            let before = members.members.get(&member.id);
            if let Some(before) = before.filter(|before| before.client_from_static_file) {
                member.client.clone_from(&before.client);
                member.client_from_static_file = true;
            }
        }
        *members = Arc::new(list);
    }

    /// Calls `work` now and after every `interval`, until the server stops.
    pub(crate) fn repeat_until_stopped(&self, interval: Duration, mut work: impl FnMut()) {
        while !self.is_stopping() {
            work();
            thread::sleep(interval);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_role_waits_for_the_configuration_files() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("zoo.cfg");
        std::fs::write(&path, "dataDir=data\nclientPort=2181\n").unwrap();
        let status = Status::new(&Config::from_file(path, &Default::default()).unwrap());
        status.begin_writing_view();
        status.serve(ServerState::Following);
        status.begin_writing_view();
        assert!(!status.is_serving());
        status.end_writing_view();
        assert!(status.is_serving());
    }
}
