//! An operator's request for another leader, in any role.

use proto::ServerId;

use super::machine::{Member, Role};
use crate::history::History;
use crate::{TransferError, leader, learner};

impl Member {
    pub(super) fn transfer(
        &mut self,
        now_ms: i64,
        target: Option<ServerId>,
        is_leaving: bool,
        history: &dyn History,
    ) {
        self.transfer_failure = None;
        self.is_leaving |= is_leaving;
        match &mut self.role {
            Role::Leading(leader) => {
                leader.handle(now_ms, leader::Input::Transfer { target, is_leaving }, history);
            }
            Role::Learning { learner, .. } if !is_leaving => {
                learner.handle(now_ms, learner::Input::Transfer(target));
            }
            _ => self.transfer_failure = Some(TransferError::NoLeader),
        }
    }

    /// Whether new requests of clients have to wait for the end of a transfer.
    pub fn is_transferring(&self) -> bool {
        match &self.role {
            Role::Leading(leader) => leader.is_transferring(),
            Role::Learning { learner, .. } => learner.is_transferring(),
            Role::Draining | Role::Looking => false,
        }
    }

    /// Why a transfer has failed since the last request.
    pub fn transfer_failure(&self) -> Option<TransferError> {
        self.transfer_failure
    }

    /// Whether this server stops after its role.
    pub fn is_leaving(&self) -> bool {
        self.is_leaving
    }

    /// Whether this server serves clients while it leads.
    pub fn leads_with_clients(&self) -> bool {
        !self.settings.is_leader_without_clients
    }

    /// The client port that another Oxkeeper server has announced.
    pub fn client_port_of(&self, server: ServerId) -> Option<u16> {
        self.client_ports.get(&server).copied()
    }
}
