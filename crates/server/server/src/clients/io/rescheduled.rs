//! The connections that an I/O thread processes without a readiness event, and their order.

use peer::ConnId;

/// The rotation step of the order; a prime, so that no connection is always first.
const ROTATION_STEP: usize = 7919;

/// The connections that wait to be processed in the foreground.
#[derive(Debug, Default)]
pub(super) struct Rescheduled {
    conns: Vec<ConnId>,
    rotation: usize,
}

impl Rescheduled {
    pub(super) fn push(&mut self, id: ConnId) {
        self.conns.push(id);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.conns.is_empty()
    }

    /// Takes the connections of one round. The start rotates for fairness: near a limit, the first
    /// ones get most of the capacity.
    pub(super) fn take_round(&mut self) -> Vec<ConnId> {
        let mut conns = std::mem::take(&mut self.conns);
        self.rotation = self.rotation.wrapping_add(ROTATION_STEP);
        let first = self.rotation % conns.len().max(1);
        conns.rotate_left(first);
        conns
    }
}
