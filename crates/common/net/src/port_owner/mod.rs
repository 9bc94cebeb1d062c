//! Which process listens on a port.

#[cfg(any(windows, test))]
mod netstat;
#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

#[cfg(unix)]
pub use system::listens;

/// The process that listens on a TCP port, such as `process 4711 (java)`.
///
/// Linux and Windows only, and only for processes this one may look at.
pub fn port_owner(port: u16) -> Option<String> {
    let (pid, name) = system::listener(port)?;
    Some(if name.is_empty() { format!("process {pid}") } else { format!("process {pid} ({name})") })
}
