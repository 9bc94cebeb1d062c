//! Notices when other users and roles come into force: by a write, a reload or an expired password.

use rbac::Table;

use crate::Now;
use crate::auth::AccessControl;

/// The wall clock may jump, so an expiry is looked at this often.
const EXPIRY_CHECK_MS: i64 = 1000;

/// The table of users and roles that the core has last acted on.
#[derive(Debug, Default)]
pub(crate) struct TableTracker {
    generation: u64,
    /// The span of wall-clock time in which no password of that table expires.
    validity: rbac::Validity,
}

impl TableTracker {
    /// Rebuilds the table if a password has expired. Returns whether there is a new table since the
    /// last call, whoever has installed it.
    pub(crate) fn poll(&mut self, access: &AccessControl, wall_ms: i64) -> bool {
        if !self.validity.contains(wall_ms) && access.generation() == self.generation {
            access.install(Table::new(access.table().document().clone(), wall_ms));
        }
        if access.generation() == self.generation {
            return false;
        }
        self.generation = access.generation();
        self.validity = access.table().validity();
        true
    }

    /// When [`TableTracker::poll`] is due, on the monotonic clock.
    pub(crate) fn due_ms(&self, now: Now) -> Option<i64> {
        let left_ms = self.validity.until_ms?.saturating_sub(now.wall_ms);
        Some(now.monotonic_ms + left_ms.clamp(0, EXPIRY_CHECK_MS))
    }
}
