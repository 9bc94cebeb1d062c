//! What is known of each server that is left.

use std::{io, thread};

use membership::{Configuration, Membership};
use proto::{ServerId, Zxid};
use quorum_net::{ElectionSettings, query_vote};
use zab::integrity::{EnsembleId, Integrity};
use zab::wire::{HostPort, Status};
use zab::{Epoch, ServerState};

/// This server, or one that answers at its election port.
#[derive(Debug, Clone)]
pub struct Survivor {
    /// The server's id.
    pub id: ServerId,
    /// The server's history, unless it runs Apache ZooKeeper.
    pub status: Option<Status>,
    pub(super) has_leader: bool,
    pub(super) list: Option<Membership>,
}

impl Survivor {
    pub(super) fn stopped(id: ServerId, status: Status) -> Self {
        Survivor { id, status: Some(status), has_leader: false, list: None }
    }

    /// What each member answers; `None` where no connection can be opened.
    pub(super) fn ask_all(
        election: &ElectionSettings,
    ) -> Vec<(ServerId, io::Result<Option<Self>>)> {
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for (id, addresses) in &election.members {
                threads.push(scope.spawn(|| (*id, Self::ask(election, *id, addresses))));
            }
            threads
                .into_iter()
                .map(|thread| thread.join().expect("a query does not panic"))
                .collect()
        })
    }

    fn ask(
        election: &ElectionSettings,
        id: ServerId,
        addresses: &[HostPort],
    ) -> io::Result<Option<Self>> {
        let Some(vote) = query_vote(election, addresses)? else { return Ok(None) };
        let config = vote.config.and_then(|text| Configuration::read(&text).ok());
        let mut status = vote.status.map(|status| *status);
        // A running server has not loaded files that are damaged.
        if let Some(status) = &mut status
            && let Integrity::Damaged { had: Some(had) } = status.integrity
        {
            status.history_end.zxid = status.history_end.zxid.max(had.zxid);
        }
        Ok(Some(Survivor {
            id,
            status,
            has_leader: vote.state != ServerState::Looking,
            list: config.map(|config| config.list().clone()),
        }))
    }

    /// The state of its data, in words.
    pub fn condition(&self) -> String {
        let Some(status) = &self.status else { return "it runs Apache ZooKeeper".to_owned() };
        let has_mismatch = status.digest_differs || status.has_failed_check;
        let is_whole = status.history_end.zxid > Zxid::ZERO && !has_mismatch;
        let condition = match status.integrity {
            _ if is_whole && self.awaited_recovery().is_some() => "stopped by an earlier recovery",
            Integrity::Damaged { .. } | Integrity::Replaced { .. } => "damaged or replaced",
            _ if status.history_end.zxid == Zxid::ZERO => "empty",
            _ if has_mismatch => "digest mismatch",
            Integrity::Intact => "intact",
            Integrity::Unsure => "may have lost writes",
            Integrity::New | Integrity::Uninitialized => "restored or standalone",
        };
        condition.to_owned()
    }

    /// The epoch of an earlier recovery that has set it aside.
    pub fn awaited_recovery(&self) -> Option<Epoch> {
        self.status.as_ref()?.integrity.awaited()
    }

    /// Whether it may be able to form a quorum with `other`. What is unknown counts as yes.
    pub(super) fn may_agree_with(&self, other: &Survivor) -> bool {
        let Some(own) = &self.status else { return true };
        let is_foreign = |theirs: &Status| EnsembleId::conflict(own.ensemble, theirs.ensemble);
        own.integrity == Integrity::Intact
            && !other.status.as_ref().is_some_and(is_foreign)
            && !self.disputes(other)
    }

    pub(super) fn is_copy(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.copy_of.is_some())
    }

    /// Whether the two have different trees.
    pub(super) fn disputes(&self, other: &Survivor) -> bool {
        let (Some(own), Some(theirs)) = (&self.status, &other.status) else { return false };
        let at_common_zxid = own.digests.iter().find_map(|(zxid, digest)| {
            theirs.digests.iter().find(|(at, _)| at == zxid).map(|(_, other)| other != digest)
        });
        at_common_zxid.unwrap_or(own.digest_differs != theirs.digest_differs)
    }
}
