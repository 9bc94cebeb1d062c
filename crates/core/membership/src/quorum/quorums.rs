use std::collections::{BTreeMap, BTreeSet};

use proto::{ServerId, Zxid, planted};
use smallvec::SmallVec;

use super::Verifier;

/// What must agree: the committed configuration and, while one is pending, the proposed one.
///
/// There can be a third whose servers may lead, but are not needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorums {
    committed: Verifier,
    proposed: Option<Verifier>,
    advertised: Option<Verifier>,
    /// The voter that the oracle lets decide alone, if there are two voters.
    alone: Option<ServerId>,
}

impl Quorums {
    /// The committed configuration alone.
    pub fn new(committed: Verifier) -> Self {
        Quorums { committed, proposed: None, advertised: None, alone: None }
    }

    /// Both the committed configuration and the one that is to replace it.
    pub fn with_proposed(committed: Verifier, proposed: Verifier) -> Self {
        Quorums { committed, proposed: Some(proposed), advertised: None, alone: None }
    }

    /// The same, plus the voters of a proposed configuration known only from other servers.
    pub fn with_advertised(self, advertised: Verifier) -> Self {
        Quorums { advertised: Some(advertised), ..self }
    }

    /// From now on `alone` is enough wherever it is one of two voters.
    pub fn set_alone(&mut self, alone: Option<ServerId>) {
        self.alone = alone;
    }

    /// The voter that is a quorum alone, if there are two voters.
    pub fn alone(&self) -> Option<ServerId> {
        self.alone
    }

    /// The committed configuration.
    pub fn committed(&self) -> &Verifier {
        &self.committed
    }

    /// The proposed configuration, if any.
    pub fn proposed(&self) -> Option<&Verifier> {
        self.proposed.as_ref()
    }

    /// The voters of any of them (`getCurrentAndNextConfigVoters`).
    pub fn voters(&self) -> BTreeSet<ServerId> {
        self.known().flat_map(|verifier| verifier.voters().iter().copied()).collect()
    }

    /// Whether `server` votes in any of them.
    pub fn is_voter(&self, server: ServerId) -> bool {
        self.known().any(|verifier| verifier.is_voter(server))
    }

    /// Whether `server` has a weight in any of them.
    pub fn may_lead(&self, server: ServerId) -> bool {
        self.known().any(|verifier| verifier.weight(server) > 0)
    }

    /// Whether the servers for which `has` holds are enough in each that must agree.
    pub fn is_quorum(&self, has: impl Fn(ServerId) -> bool) -> bool {
        let alone = self.alone.filter(|server| has(*server));
        let decides = |verifier: &Verifier| alone.is_some_and(|one| verifier.is_one_of_two(one));
        self.needed().all(|verifier| verifier.is_quorum(&has) || decides(verifier))
    }

    /// The highest zxid that enough servers have, given how far each has come.
    pub fn reached(&self, positions: &BTreeMap<ServerId, Zxid>) -> Option<Zxid> {
        let mut steps: SmallVec<[Zxid; 8]> = positions.values().copied().collect();
        steps.sort_unstable();
        steps.dedup();
        let enough = |step: &Zxid| {
            let has = |s: &ServerId| positions.get(s).is_some_and(|p| p >= step);
            planted!(OneAckLess => {
                let missing = self.voters().into_iter().find(|s| !has(s));
                return self.is_quorum(|s| has(&s) || missing == Some(s));
            });
            self.is_quorum(|s| has(&s))
        };
        // What is enough for a step is enough for every lower one.
        let reached = steps.partition_point(enough);
        reached.checked_sub(1).map(|last| steps[last])
    }

    fn needed(&self) -> impl Iterator<Item = &Verifier> {
        std::iter::once(&self.committed).chain(&self.proposed)
    }

    fn known(&self) -> impl Iterator<Item = &Verifier> {
        self.needed().chain(&self.advertised)
    }
}
