use proto::ServerId;
use zab::leader::LearnerView;
use zab::{Epoch, ServerState, ZabState};

use crate::admin::handle::ServerHandle;

/// A copy of an ensemble member's state, for monitoring.
#[derive(Debug)]
pub(crate) struct MemberView {
    pub(crate) state: ServerState,
    pub(crate) zab_state: ZabState,
    /// The epoch of its history.
    pub(crate) epoch: Epoch,
    /// Whether its data is trusted, so that it may vote.
    pub(crate) is_trusted: bool,
    /// The current leader, which may be this server.
    pub(crate) leader: Option<ServerId>,
    /// `None` unless this server is the leader or an observer master.
    pub(crate) learners: Option<Vec<LearnerView>>,
    /// `None` unless this server is the leader.
    pub(crate) leading: Option<LeadingView>,
}

/// The state that only a leader has.
#[derive(Debug)]
pub(crate) struct LeadingView {
    pub(crate) pending_syncs: usize,
    pub(crate) started_ms: i64,
    /// How many transactions each other voter lacks.
    pub(crate) lags: Vec<(ServerId, i64)>,
}

impl ServerHandle {
    /// The member state; `None` for a standalone server and in read-only mode, where Java also
    /// behaves as one (`ReadOnlyZooKeeperServer`).
    pub(crate) fn member(&self) -> Option<MemberView> {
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
                leader: match &leading {
                    Some(_) => me,
                    None => member.learner().map(|(_, leader)| leader),
                },
                leading,
            })
        })?
    }

    /// The lines of `mntr` that follow the version.
    pub(crate) fn role(&self) -> Vec<(&'static str, String)> {
        let mut role = vec![("server_state", self.status().mode().to_owned())];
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
