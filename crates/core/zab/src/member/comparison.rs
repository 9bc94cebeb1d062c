//! Compares this server's digests with those of the voters that answer.

use std::collections::BTreeMap;

use proto::{ServerId, Zxid};

use super::Digests;
use super::voters::{Report, Voters};
use crate::integrity::{EnsembleId, Integrity};

/// How this server's digest relates to another one at a zxid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Match {
    Same(Zxid),
    Different(Zxid),
}

impl Match {
    fn at(zxid: Zxid, own: i64, other: i64) -> Self {
        if own == other { Match::Same(zxid) } else { Match::Different(zxid) }
    }
}

/// This server's digests against those of the voters. Each match is at the newest zxid for which
/// both sides have a digest.
#[derive(Debug)]
pub(super) struct Comparison {
    /// The match with the digest that a quorum of witnesses has.
    pub quorum: Option<Match>,
    pub servers: BTreeMap<ServerId, Match>,
    /// Whether a quorum of voters report a digest mismatch although no voter differs from this
    /// server. The stated digest is then wrong, not their disks.
    pub is_mismatch_common: bool,
}

impl Comparison {
    pub(super) fn of(own: &Digests, present: &Voters<'_>) -> Self {
        let ensemble = present.own.ensemble();
        let status_of = |server| present.get(server)?.status.as_ref();
        let digest_of = |server, zxid| {
            let status = status_of(server).filter(|status| {
                status.integrity == Integrity::Intact
                    && !EnsembleId::conflict(status.ensemble, ensemble)
            })?;
            status.digests.iter().find(|(at, _)| *at == zxid).map(|(_, digest)| *digest)
        };
        // Each standalone server counts from 1 in epoch 0, so such a zxid names one transaction only
        // among the servers that have the history of one leader.
        let epoch = present.own.history_end().peer_epoch;
        let has_same_record = |server, zxid: Zxid| {
            let has_same_leader = |report: &Report| report.history_end().peer_epoch == epoch;
            zxid.epoch() > 0 || (epoch > 0 && present.get(server).is_some_and(has_same_leader))
        };
        let mut quorum = None;
        let mut servers = BTreeMap::new();
        for &(zxid, own) in &own.recent {
            for (server, report) in present.iter() {
                let Some(digest) = digest_of(server, zxid) else { continue };
                servers.entry(server).or_insert(Match::at(zxid, own, digest));
                // A copy repeats the errors of its source, so it counts only against that source.
                let differs = |source| digest_of(source, zxid).is_some_and(|other| other != digest);
                let is_witness = |voter| {
                    digest_of(voter, zxid) == Some(digest)
                        && has_same_record(voter, zxid)
                        && present.get(voter).and_then(Report::copy_of).is_none_or(differs)
                };
                if report.copy_of().is_none() && present.quorums.committed().is_quorum(is_witness) {
                    quorum.get_or_insert(Match::at(zxid, own, digest));
                }
            }
        }
        let is_mismatch_common = servers.values().all(|found| matches!(found, Match::Same(_)))
            && present.is_quorum(|it| it.status.as_ref().is_some_and(|it| it.digest_differs));
        Comparison { quorum, servers, is_mismatch_common }
    }

    /// The zxid at which a quorum of witnesses has this server's digest.
    pub(super) fn agreed(&self) -> Option<Zxid> {
        match self.quorum? {
            Match::Same(zxid) => Some(zxid),
            Match::Different(_) => None,
        }
    }

    pub(super) fn agrees_with(&self, server: ServerId) -> bool {
        matches!(self.servers.get(&server), Some(Match::Same(_)))
    }
}

#[cfg(test)]
mod tests {
    use membership::quorum::{Quorums, Verifier};

    use super::*;
    use crate::ServerState;
    use crate::member::voters::Reports;
    use crate::wire::Status;

    fn report(zxid: i64, digest: i64, digest_differs: bool) -> Report {
        let digests = vec![(Zxid(zxid), digest)];
        let status = Status { digests, digest_differs, ..Status::default() };
        Report { at_ms: 0, state: ServerState::Following, vote: None, status: Some(status) }
    }

    #[test]
    fn the_mismatch_of_a_lagging_voter_does_not_excuse_a_contradicted_tree() {
        let quorums = Quorums::new(Verifier::majority((1..=3).map(ServerId)).unwrap());
        let own = report(9, 100, true);
        let digests = Digests { recent: vec![(Zxid(9), 100)], ..Digests::default() };
        let is_common = |peers: &Reports| {
            let present = peers.voters(&quorums, ServerId(1), &own);
            Comparison::of(&digests, &present).is_mismatch_common
        };
        let mut peers = Reports::default();
        peers.record(ServerId(2), report(5, 50, true));
        assert!(is_common(&peers));
        peers.record(ServerId(3), report(9, 101, false));
        assert!(!is_common(&peers));
    }
}
