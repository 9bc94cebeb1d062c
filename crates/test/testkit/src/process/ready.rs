//! When a server that was started counts as serving.

use std::net::SocketAddr;
use std::time::Duration;

use super::four_letter_word;

/// What a server must do to count as serving.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    /// Answer `srvr` with a mode. Leaves no trace in the server; needs `srvr` in the white list.
    Serving,
    /// Exist: for a start that is meant to fail or hang.
    Running,
}

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

impl Readiness {
    pub(super) fn is_ready(self, addr: SocketAddr) -> bool {
        match self {
            // `ruok` is no proof: Java answers it while the database is still loading.
            Self::Serving => four_letter_word(addr, "srvr", ATTEMPT_TIMEOUT)
                .is_ok_and(|answer| net::Srvr(&answer).mode().is_some()),
            Self::Running => true,
        }
    }
}
