//! Compares this server's digests with those of the voters that answer.

use std::collections::BTreeMap;

use proto::{ServerId, Zxid};

use super::Digests;
use super::voter_status::{Present, Report};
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
    /// Whether a quorum of voters report a digest mismatch although none of them differs from this
    /// server. The stated digest is then wrong, not their disks.
    pub is_mismatch_common: bool,
}

impl Comparison {
    pub(super) fn of(own: &Digests, ensemble: Option<EnsembleId>, present: &Present<'_>) -> Self {
        let status_of = |server| present.get(server)?.status.as_ref();
        let digest_of = |server, zxid| {
            let status = status_of(server).filter(|status| {
                status.integrity == Integrity::Intact
                    && !EnsembleId::conflict(status.ensemble, ensemble)
            })?;
            status.digests.iter().find(|(at, _)| *at == zxid).map(|(_, digest)| *digest)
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
                        && present.get(voter).and_then(Report::copy_of).is_none_or(differs)
                };
                if report.copy_of().is_none() && present.is_quorum_of(is_witness) {
                    quorum.get_or_insert(Match::at(zxid, own, digest));
                }
            }
        }
        let is_mismatch_common = present.is_quorum_of(|voter| {
            status_of(voter).is_some_and(|status| status.digest_differs)
                && !matches!(servers.get(&voter), Some(Match::Different(_)))
        });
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
