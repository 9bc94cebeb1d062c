//! The epoch and the ensemble id that `oxkeeper member recover` assigns.
//!
//! ```text
//!  ensemble id:  origin (13 bits) │ MARK (20 bits) │ epoch (31 bits)
//! ```
//!
//! The origin is taken from the id before the first recovery. So two ids show which one replaces
//! the other.

use membership::Membership;
use proto::{ServerId, Zxid};

use crate::Epoch;
use crate::integrity::EnsembleId;

/// The fewest epochs that a recovery skips: more than the lost servers can have begun unseen.
const MARGIN_EPOCHS: u32 = 1 << 16;
/// Servers that are recovered from the same epoch without knowing of each other start this far apart.
const SLOT_EPOCHS: u32 = 1 << 11;
const SLOTS: usize = 16;
const MARK: u64 = 0xe_c07e;
const MARK_BITS: u32 = 20;
const EPOCH_BITS: u32 = 31;
/// The origin of files without an id, which may be of any ensemble.
const UNKNOWN_ORIGIN: u64 = 0;

/// An operator's decision to continue from one server's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Recovery {
    origin: u64,
    epoch: Epoch,
}

impl Recovery {
    /// A recovery of `ensemble` by the server at `index` in the server list. `None` if no epoch is
    /// left above `highest`.
    pub fn after(ensemble: Option<EnsembleId>, highest: Epoch, index: usize) -> Option<Self> {
        let base = (highest.0 / MARGIN_EPOCHS + 2).checked_mul(MARGIN_EPOCHS)?;
        // A restored backup starts in the lower half.
        let epoch = Epoch(base + MARGIN_EPOCHS / 2 + (index % SLOTS) as u32 * SLOT_EPOCHS);
        (epoch < Epoch::MAX).then_some(Recovery { origin: origin(ensemble), epoch })
    }

    /// Raises the recovery's epoch to at least `epoch`, which must be below [`Epoch::MAX`].
    pub fn not_before(self, epoch: Epoch) -> Self {
        Recovery { epoch: self.epoch.max(epoch), ..self }
    }

    /// The recovery that has assigned this id, if one has.
    pub fn of(ensemble: Option<EnsembleId>) -> Option<Self> {
        let id = EnsembleId::confirmed(ensemble)?;
        let epoch = Epoch((id % (1 << EPOCH_BITS)) as u32);
        let is_marked = (id >> EPOCH_BITS) % (1 << MARK_BITS) == MARK;
        is_marked.then_some(Recovery { origin: origin(ensemble), epoch })
    }

    /// The epoch of the chosen history. The first leader has the next one.
    pub fn epoch(self) -> Epoch {
        self.epoch
    }

    /// The id of the recovered ensemble.
    pub fn ensemble(self) -> EnsembleId {
        let upper = ((self.origin << MARK_BITS) | MARK) << EPOCH_BITS;
        EnsembleId { value: upper | u64::from(self.epoch.0), is_confirmed: true }
    }

    /// The version of a dynamic server list. Its counter tells it from a reconfiguration.
    pub fn list_version(self) -> i64 {
        Zxid::new(self.epoch.0, u32::MAX).0
    }

    /// Whether a recovery has made this dynamic list, with `server` as a survivor.
    pub fn has_kept(server: ServerId, list: &Membership) -> bool {
        let version = Zxid(list.version);
        version == Zxid::new(version.epoch(), u32::MAX)
            && Self::may_separate(0, Epoch::of(version))
            && list.members.contains_key(&server)
    }

    /// Whether two epochs are far enough apart for a recovery between them.
    pub(crate) fn may_separate(earlier: i64, later: Epoch) -> bool {
        earlier < i64::from(later.0) - i64::from(MARGIN_EPOCHS)
    }

    /// Whether this id, if there is one, has the origin of this recovery.
    pub fn is_origin_of(self, ensemble: Option<EnsembleId>) -> bool {
        ensemble.is_none() || origin(ensemble) == self.origin
    }

    /// Whether a history with this id and current epoch may be of the same ensemble, but from before
    /// this recovery.
    pub fn replaces(self, ensemble: Option<EnsembleId>, current: Epoch) -> bool {
        let is_known = ![origin(ensemble), self.origin].contains(&UNKNOWN_ORIGIN);
        if is_known && origin(ensemble) != self.origin {
            return false;
        }
        let has_run = ensemble.is_some() || current > Epoch::ZERO;
        match Recovery::of(ensemble) {
            Some(other) => other.epoch < self.epoch,
            None => is_known || (has_run && current < self.epoch),
        }
    }
}

fn origin(ensemble: Option<EnsembleId>) -> u64 {
    ensemble.map_or(UNKNOWN_ORIGIN, |id| id.value >> (MARK_BITS + EPOCH_BITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recovery_replaces_only_the_past_of_its_own_ensemble() {
        let id = |value| Some(EnsembleId { value, is_confirmed: true });
        let (own, foreign) = (id(0x1234_5678_9abc_def0), id(0x4321_5678_9abc_def0));
        let first = Recovery::after(own, Epoch(65_535), 0).unwrap();
        let recovered = Some(first.ensemble());
        assert!(first.epoch() > Epoch(2 * 65_535));
        assert_eq!((Recovery::of(recovered), Recovery::of(own)), (Some(first), None));
        assert!(first.replaces(own, Epoch::MAX));
        assert!([foreign, recovered].iter().all(|id| !first.replaces(*id, Epoch(1))));
        assert!(first.replaces(None, Epoch(1)) && !first.replaces(None, Epoch::ZERO));
        let without_id = Recovery::after(None, Epoch(1), 0).unwrap();
        assert!(without_id.replaces(own, Epoch(1)) && !without_id.replaces(own, Epoch::MAX));
        let elsewhere = Recovery::after(own, Epoch(1), 1).unwrap();
        for later in [elsewhere, Recovery::after(recovered, first.epoch(), 0).unwrap()] {
            assert!(later.replaces(recovered, first.epoch()) && later.replaces(own, Epoch(1)));
            assert!(!first.replaces(Some(later.ensemble()), later.epoch()));
        }
        assert_eq!(Recovery::after(own, Epoch::MAX, 0), None);
        assert_eq!(Recovery::of(id(EnsembleId::value_from(first.ensemble().value))), None);
    }
}
