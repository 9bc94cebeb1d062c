//! Makes the server visible to scripts that look for Java processes.

use std::io;

use tracing::warn;

use super::arguments::split_args;
use crate::system::PerfData;

/// Lets `jps` list this server, unless `oxkeeper.jps=false`.
pub(super) fn publish(args: &[String]) -> Option<PerfData> {
    const PROPERTY: &str = "oxkeeper.jps";
    let properties = split_args(args).0;
    let is_requested = properties.is_true(PROPERTY);
    if properties.value(PROPERTY).is_some() && !is_requested {
        return None;
    }
    // A read-only /tmp is common, and no problem unless jps was asked for.
    let warn = |error: &io::Error| {
        if is_requested {
            warn!("jps will not list this server: {error}");
        }
    };
    PerfData::publish().inspect_err(warn).ok()
}
