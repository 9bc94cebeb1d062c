//! Platform-specific code: a test for a process, and features that exist on one platform only.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod platform;

pub(crate) use platform::{PerfData, is_running, load, migrate, send_datagram};
