//! When the certificates that the TLS ports present expire.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use tls::Reloadable;

use super::{Number, Reading, Readings};

type ReadExpiry = dyn Fn() -> i64 + Send + Sync;

/// The loaded keys of each port. Their files may be newer, but peers do not see those.
#[derive(Default)]
pub(crate) struct Certificates(Mutex<BTreeMap<&'static str, Box<ReadExpiry>>>);

impl Certificates {
    /// Reports the `expiry_s` of the current `keys`, in seconds since 1970.
    pub(crate) fn register<T: Send + Sync + 'static>(
        &self,
        port: &'static str,
        keys: Arc<Reloadable<T>>,
        expiry_s: fn(&T) -> i64,
    ) {
        let read = Box::new(move || expiry_s(&keys.current()));
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(port, read);
    }

    pub(super) fn read(&self, readings: &mut Readings) {
        let ports = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let values = ports.iter().map(|(port, read)| (port.to_string(), Number::Whole(read())));
        let values: Vec<_> = values.collect();
        if !values.is_empty() {
            readings.push(("certificate_expiry_timestamp_seconds", Reading::Gauges(values)));
        }
    }
}

impl fmt::Debug for Certificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificates").finish_non_exhaustive()
    }
}
