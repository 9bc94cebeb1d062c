//! Lets the threads that synchronize learners wait until the log is durable.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use proto::Zxid;

/// How long a learner waits for this server's disk.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The last durable zxid. Learners can be sent only the log up to it.
#[derive(Debug, Default)]
pub(crate) struct DurableZxid {
    upto: Mutex<Zxid>,
    advanced: Condvar,
}

/// The log has not become durable up to this zxid in time.
#[derive(Debug, thiserror::Error)]
#[error("timed out waiting for this server's transaction log to reach {0}")]
pub(crate) struct LogTimeout(Zxid);

impl DurableZxid {
    /// Sets the durable zxid, which decreases after a truncation.
    pub(crate) fn set(&self, upto: Zxid) {
        *self.upto.lock().unwrap_or_else(PoisonError::into_inner) = upto;
        self.advanced.notify_all();
    }

    /// Waits until `zxid` is durable. It is already queued, so this is slow only on a full disk.
    pub(crate) fn wait_for(&self, zxid: Zxid) -> Result<(), LogTimeout> {
        let upto = self.upto.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.advanced.wait_timeout_while(upto, TIMEOUT, |upto| *upto < zxid);
        if waited.unwrap_or_else(PoisonError::into_inner).1.timed_out() {
            Err(LogTimeout(zxid))
        } else {
            Ok(())
        }
    }
}
