//! Waiting for the server's own host name, which in Kubernetes resolves only after the pod starts.

use std::time::{Duration, Instant};

use tracing::{info, warn};

use crate::resolver::resolve;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Blocks until `host` resolves. `sleep` pauses between lookups; when it returns false, so does this.
pub fn wait_for_own_name(host: &str, sleep: impl Fn(Duration) -> bool) -> bool {
    let mut warned: Option<Instant> = None;
    while let Err(error) = resolve(host, 0, &|| sleep(Duration::ZERO)) {
        if !sleep(Duration::ZERO) {
            return false;
        }
        if warned.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            warn!(
                "This server's own host name {host} cannot be resolved ({error}); waiting until it \
                 can. Add it to DNS or /etc/hosts, or correct this server's server.N line"
            );
            warned = Some(Instant::now());
        }
        if !sleep(RETRY_INTERVAL) {
            return false;
        }
    }
    if warned.is_some() {
        info!("This server's own host name {host} resolves now");
    }
    true
}
