//! The server as a member of an ensemble: its role and reconfiguration.

use std::io;
use std::sync::PoisonError;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use peer::{Input, Reconfigure};
use proto::{ErrorCode, Id, Reconfig, ServerId};
use zab::leader::LearnerView;
use zab::{Epoch, ServerState, ZabState};

use crate::control::{ForwardError, HttpCaller, MemberStream, ServerHandle};
use crate::observe::events::{EventType, Level};

/// A copy of an ensemble member's state, for monitoring.
#[derive(Debug)]
pub struct MemberView {
    pub state: ServerState,
    pub zab_state: ZabState,
    /// The epoch of its history.
    pub epoch: Epoch,
    /// Whether its data is trusted, so that it may vote.
    pub is_trusted: bool,
    /// Whether its process stands still for over a third of the time.
    pub is_starved: bool,
    /// The current leader, which may be this server.
    pub leader: Option<ServerId>,
    /// `None` unless this server is the leader or an observer master.
    pub learners: Option<Vec<LearnerView>>,
    /// `None` unless this server is the leader.
    pub leading: Option<LeadingView>,
}

/// The state that only a leader has.
#[derive(Debug)]
pub struct LeadingView {
    pub pending_syncs: usize,
    pub started_ms: i64,
    /// How many transactions each other voter lacks.
    pub lags: Vec<(ServerId, i64)>,
}

impl ServerHandle {
    /// `myid`; 0 for a standalone server.
    pub fn id(&self) -> i64 {
        let config = self.config();
        config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0)
    }

    /// Opens a connection to the admin server of another member, as `caller`. It blocks.
    pub fn forward(
        &self,
        member: ServerId,
        caller: &HttpCaller,
    ) -> Result<MemberStream, ForwardError> {
        let port = self.shared.election.lock().unwrap_or_else(PoisonError::into_inner).upgrade();
        match port {
            Some(port) => port.forward(member, caller.encode()),
            None if self.config().is_distributed() => {
                Err(io::Error::other("the asking server is starting or stopping").into())
            }
            None => Err(ForwardError::NotMember),
        }
    }

    /// The member state; `None` for a standalone server and in read-only mode, where Java also
    /// behaves as one (`ReadOnlyZooKeeperServer`).
    pub fn member(&self) -> Option<MemberView> {
        let config = self.config();
        if !config.is_distributed() || self.status().is_read_only() {
            return None;
        }
        let me = config.ensemble.my_id.map(|id| ServerId(id.0));
        self.query_core(move |peer| {
            let member = peer.member()?;
            let leading = member.leader().map(|leader| LeadingView {
                pending_syncs: leader.pending_syncs(),
                started_ms: leader.started_ms(),
                lags: leader.lags().collect(),
            });
            let of_leader = member.leader().map(|leader| leader.learner_views().collect());
            let of_follower = || Some(member.observer_master()?.observer_views().collect());
            Some(MemberView {
                learners: of_leader.or_else(of_follower),
                state: member.state(),
                zab_state: member.zab_state(),
                epoch: member.current_epoch(),
                is_trusted: member.is_trusted(),
                is_starved: member.is_starved(),
                leader: match &leading {
                    Some(_) => me,
                    None => member.learner().map(|(_, leader)| leader),
                },
                leading,
            })
        })?
    }

    /// Adds to the timeline that the ensemble has no quorum.
    pub fn record_outage(&self, message: &str) {
        self.events().record(EventType::Election, Level::Error, message);
    }

    /// Changes the server list as a client with `ids` would. `None` if there is no outcome in time.
    pub fn reconfigure(
        &self,
        change: Reconfig<'static>,
        ids: &[Id],
        timeout: Duration,
    ) -> Option<ErrorCode> {
        static LAST_TOKEN: AtomicU64 = AtomicU64::new(0);
        let token = LAST_TOKEN.fetch_add(1, Relaxed);
        self.post(Input::Reconfigure(Box::new(Reconfigure { token, change, ids: ids.into() })));
        self.poll_core(timeout, move |peer| peer.reconfigure_outcome(token))
    }

    /// The lines of `mntr` that follow the version.
    pub fn role(&self) -> Vec<(&'static str, String)> {
        let mut role = vec![("server_state", self.status().mode().name().to_owned())];
        let Some(member) = self.member() else { return role };
        role.push(("peer_state", member.text()));
        if member.state == ServerState::Observing {
            role.push(("observer_master_id", self.status().learner_master().to_string()));
        }
        role
    }
}

impl MemberView {
    /// `leading - broadcast` and the like (`QuorumPeer.getDetailedPeerState`).
    fn text(&self) -> String {
        let state = format!("{:?}", self.state).to_ascii_lowercase();
        match self.zab_state {
            ZabState::Election => state,
            zab_state => format!("{state} - {zab_state}"),
        }
    }
}
