//! What is known of each server that is left.

use std::sync::Arc;
use std::{io, thread};

use membership::{Configuration, Membership};
use proto::{ServerId, Zxid};
use quorum_net::{ElectionSettings, query_vote};
use zab::integrity::{EnsembleId, Integrity};
use zab::wire::{HostPort, Status};
use zab::{Epoch, Recovery, ServerState};

/// This server, or one whose election port accepts a connection.
#[derive(Debug, Clone)]
pub struct Survivor {
    /// The server's id.
    pub id: ServerId,
    /// The server's history, or why that is unknown.
    pub status: Result<Status, NoStatus>,
    pub(super) has_leader: bool,
    pub(super) list: Option<Membership>,
}

/// Why the history of a [`Survivor`] is unknown.
#[derive(Debug, Clone, thiserror::Error)]
pub enum NoStatus {
    /// The query for its vote has failed.
    #[error("its election port is open, but sends no vote: {0}")]
    NoVote(Arc<io::Error>),
    /// Its vote does not describe its history.
    #[error("it runs Apache ZooKeeper or an early release")]
    NotInVote,
}

impl Survivor {
    pub(super) fn stopped(id: ServerId, status: Status) -> Self {
        Survivor { id, status: Ok(status), has_leader: false, list: None }
    }

    pub(super) fn ask_all(election: &ElectionSettings) -> Vec<Self> {
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for (id, addresses) in &election.members {
                threads.push(scope.spawn(|| Self::ask(election, *id, addresses)));
            }
            threads
                .into_iter()
                .filter_map(|thread| thread.join().expect("a query does not panic"))
                .collect()
        })
    }

    fn ask(election: &ElectionSettings, id: ServerId, addresses: &[HostPort]) -> Option<Self> {
        let vote = match query_vote(election, addresses) {
            Ok(vote) => vote?,
            Err(error) => {
                let status = Err(NoStatus::NoVote(Arc::new(error)));
                return Some(Survivor { id, status, has_leader: false, list: None });
            }
        };
        let config = vote.config.and_then(|text| Configuration::read(&text).ok());
        Some(Survivor {
            id,
            status: vote.status.map(|status| *status).ok_or(NoStatus::NotInVote),
            has_leader: vote.state != ServerState::Looking,
            list: config.map(|config| config.list().clone()),
        })
    }

    /// The state of its data, in words.
    pub fn condition(&self) -> String {
        let status = match &self.status {
            Ok(status) => status,
            Err(reason) => return reason.to_string(),
        };
        let has_mismatch = status.digest_differs || status.has_failed_check;
        let is_whole = status.history_end.zxid > Zxid::ZERO && !has_mismatch;
        let condition = match status.integrity {
            _ if is_whole && self.awaited_recovery().is_some() => "stopped by an earlier recovery",
            Integrity::Damaged { .. } => "damaged or replaced",
            _ if status.history_end.zxid == Zxid::ZERO => "empty",
            _ if has_mismatch => "digest mismatch",
            Integrity::Intact => "intact",
            _ => "copied or restored",
        };
        condition.to_owned()
    }

    /// The epoch of an earlier recovery that has set it aside.
    pub fn awaited_recovery(&self) -> Option<Epoch> {
        Recovery::awaited(self.status.as_ref().ok()?.integrity)
    }

    /// Whether it may be able to form a quorum with `other`. What is unknown counts as yes.
    pub(super) fn may_agree_with(&self, other: &Survivor) -> bool {
        let Ok(own) = &self.status else { return true };
        let is_foreign = |theirs: &Status| EnsembleId::conflict(own.ensemble, theirs.ensemble);
        own.integrity == Integrity::Intact
            && !other.status.as_ref().is_ok_and(is_foreign)
            && !self.disputes(other)
    }

    pub(super) fn is_copy(&self) -> bool {
        self.status.as_ref().is_ok_and(|status| status.copy_of.is_some())
    }

    /// Whether the two have different trees.
    pub(super) fn disputes(&self, other: &Survivor) -> bool {
        let (Ok(own), Ok(theirs)) = (&self.status, &other.status) else { return false };
        let at_common_zxid = own.digests.iter().find_map(|(zxid, digest)| {
            theirs.digests.iter().find(|(at, _)| at == zxid).map(|(_, other)| other != digest)
        });
        at_common_zxid.unwrap_or(own.digest_differs != theirs.digest_differs)
    }
}
