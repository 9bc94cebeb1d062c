use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use proto::Zxid;

/// How long a learner waits for this server's disk.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How far the log is on the disk. Others may be sent only what is there to be read.
#[derive(Debug, Default)]
pub(crate) struct DurableZxid {
    upto: Mutex<Zxid>,
    advanced: Condvar,
}

impl DurableZxid {
    /// The log is on the disk up to here; lower than before after a cut.
    pub(crate) fn set(&self, upto: Zxid) {
        *self.upto.lock().unwrap_or_else(PoisonError::into_inner) = upto;
        self.advanced.notify_all();
    }

    /// Waits until the log is on the disk up to `zxid`. That is given to it already, so this takes
    /// long only when the disk is full.
    pub(crate) fn wait_for(&self, zxid: Zxid) -> Result<(), String> {
        let upto = self.upto.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.advanced.wait_timeout_while(upto, TIMEOUT, |upto| *upto < zxid);
        match waited.unwrap_or_else(PoisonError::into_inner).1.timed_out() {
            true => Err(format!("this server's own log does not reach {zxid} yet")),
            false => Ok(()),
        }
    }
}
