//! What this server tells about its own health, and about the members that it hears.

use std::time::Duration;

use admin_types::members::{Role, Roster, Standing};
use zab::leader::ACK_MAX_MS;
use zab::member::Member;
use zab::{ServerState, ZabState};

use crate::control::ServerHandle;
use crate::status::{Mode, State};

/// Probes share the thread that answers `srvr`, and a survey waits for a second.
const CORE_TIMEOUT: Duration = Duration::from_millis(700);

impl ServerHandle {
    /// It waits for the core, but not long.
    pub fn standing(&self) -> Standing {
        let clock = *self.clock();
        let id = self.id();
        let by_core = self.query_core_within(CORE_TIMEOUT, move |peer| match peer.member() {
            Some(member) => of_member(member, id, clock.monotonic_ms()),
            None => Standing { role: Role::Standalone, ..Standing::default() },
        });
        let standing = by_core.unwrap_or_else(|| Standing {
            role: self.last_role(),
            fault: Some("it is too busy to answer".to_owned()),
            ..Standing::default()
        });
        Standing {
            id,
            roster: Roster::parse(self.status().members().to_lines().iter().map(String::as_str)),
            zxid: Some(self.tree().last_processed()),
            version: Some(self.version().full()),
            is_observer: self.config().ensemble.role == config::Role::Observer,
            fault: self.fault_of_process(&standing.role).map(str::to_owned).or(standing.fault),
            wait_reason: self.status().wait_reason().filter(|_| standing.role == Role::Looking),
            ..standing
        }
    }

    fn last_role(&self) -> Role {
        match self.status().mode() {
            _ if !self.status().is_serving() => Role::Looking,
            Mode::Standalone => Role::Standalone,
            Mode::Leader => Role::Leader,
            Mode::Follower => Role::Follower,
            Mode::Observer => Role::Observer,
            Mode::ReadOnly => Role::Looking,
        }
    }

    /// The conditions of `/readyz`, except that a leader need not take clients.
    fn fault_of_process(&self, role: &Role) -> Option<&'static str> {
        let takes_no_clients = *role == Role::Leader && !self.config().ensemble.leader_serves;
        match self.status().state() {
            State::Starting => Some("it is loading its data"),
            State::Draining | State::Stopping => Some("it is being stopped"),
            _ if self.status().is_log_disk_full() => Some("the disk of its log is full"),
            _ if *role == Role::Looking => Some("it has no leader"),
            State::Electing if !takes_no_clients => Some("it does not serve yet"),
            State::Electing | State::Serving => None,
        }
    }
}

fn of_member(member: &Member, me: i64, now_ms: i64) -> Standing {
    let role = match member.state() {
        _ if member.zab_state() != ZabState::Broadcast => Role::Looking,
        ServerState::Leading => Role::Leader,
        ServerState::Following => Role::Follower,
        ServerState::Observing => Role::Observer,
        ServerState::Looking => Role::Looking,
    };
    if role == Role::Looking {
        return Standing { role, ..Standing::default() };
    }
    let is_in_contact = member.out_of_contact_since_ms().is_none();
    let fault = if !is_in_contact {
        Some("it has lost contact with the quorum")
    } else if member.disk_lag_ms(now_ms) > ACK_MAX_MS {
        Some("a write has waited for its disk for over a second")
    } else if role != Role::Observer && !member.is_trusted() {
        Some("its data is not confirmed yet, so its vote does not count")
    } else {
        None
    };
    let observers = member.observer_master().into_iter().flat_map(|it| it.observer_views());
    let observers = observers.filter(|view| view.is_synced).map(|view| view.server);
    let learners = member.leader().into_iter().flat_map(|leader| leader.acknowledging(now_ms));
    let learners = Vec::from_iter(learners);
    let views = member.leader().into_iter().flat_map(|leader| leader.learner_views());
    let followers = views.filter(|view| view.is_follower && learners.contains(&view.server));
    let followers = followers.map(|view| view.server.0).collect();
    let leader = member.learner().map_or(me, |(_, leader)| leader.0);
    Standing {
        role,
        leader: is_in_contact.then_some(leader),
        epoch: member.current_epoch().0,
        fault: fault.map(str::to_owned),
        acknowledging: learners.into_iter().chain(observers).map(|id| id.0).collect(),
        followers,
        is_changing: member.leader().is_some_and(|leader| leader.is_changing()),
        ..Standing::default()
    }
}
