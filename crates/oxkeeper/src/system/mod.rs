//! Platform-specific code: stop signals, child processes, and features that exist on one platform only.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod platform;

pub(crate) use platform::{
    PerfData, StopSignals, exit_with_parent, is_running, load, make_stoppable, migrate,
    request_stop,
};
