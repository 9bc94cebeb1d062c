//! The epoch and the ensemble id that `oxkeeper member recover` assigns.
//!
//! ```text
//!  ensemble id:  origin (24 bits) │ MARK (20 bits) │ epoch / SLOT_EPOCHS (20 bits)
//! ```
//!
//! The origin is taken from the id before the first recovery. So two ids show which one replaces
//! the other, and earlier releases see two different ensembles.

use crate::Epoch;
use crate::integrity::EnsembleId;

/// More elections than the lost servers can have held unseen. A much larger step would give zxids
/// above 2^53, which many readers of JSON round.
const MARGIN_EPOCHS: u32 = 1 << 16;
/// Servers that are recovered without knowing of each other start this far apart.
const SLOT_EPOCHS: u32 = 1 << 11;
const SLOTS: usize = 16;
const MARK: u64 = 0xe_c07e;
const FIELD_BITS: u32 = 20;
const FIELD_MASK: u64 = (1 << FIELD_BITS) - 1;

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

    /// The recovery that has assigned this id, if one has.
    pub fn of(ensemble: Option<EnsembleId>) -> Option<Self> {
        let id = EnsembleId::confirmed(ensemble)?;
        let epoch = Epoch((id & FIELD_MASK) as u32 * SLOT_EPOCHS);
        let is_marked = (id >> FIELD_BITS) & FIELD_MASK == MARK;
        is_marked.then_some(Recovery { origin: origin(ensemble), epoch })
    }

    /// The epoch of the chosen history. The first leader has the next one.
    pub fn epoch(self) -> Epoch {
        self.epoch
    }

    /// The id of the recovered ensemble.
    pub fn ensemble(self) -> EnsembleId {
        let upper = ((self.origin << FIELD_BITS) | MARK) << FIELD_BITS;
        EnsembleId { value: upper | u64::from(self.epoch.0 / SLOT_EPOCHS), is_confirmed: true }
    }

    /// Whether a history with this id and current epoch is of the same ensemble, but from before
    /// this recovery.
    pub fn replaces(self, ensemble: Option<EnsembleId>, current: Epoch) -> bool {
        let is_earlier = match Recovery::of(ensemble) {
            Some(other) => other.epoch < self.epoch,
            None => ensemble.is_some() || (Epoch::ZERO < current && current < self.epoch),
        };
        origin(ensemble) == self.origin && is_earlier
    }
}

fn origin(ensemble: Option<EnsembleId>) -> u64 {
    ensemble.map_or(0, |id| id.value >> (2 * FIELD_BITS))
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
        assert!([foreign, recovered, None].iter().all(|id| !first.replaces(*id, Epoch(1))));
        let elsewhere = Recovery::after(own, Epoch(1), 1).unwrap();
        for later in [elsewhere, Recovery::after(recovered, first.epoch(), 0).unwrap()] {
            assert!(later.replaces(recovered, first.epoch()) && later.replaces(own, Epoch(1)));
            assert!(!first.replaces(Some(later.ensemble()), later.epoch()));
        }
        assert_eq!(Recovery::after(own, Epoch::MAX, 0), None);
    }
}
