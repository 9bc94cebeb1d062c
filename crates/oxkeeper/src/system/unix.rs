mod perf_data;

use std::ffi::OsStr;
use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use rustix::process::{Pid, test_kill_process};

pub(crate) use ::bench as load;
pub(crate) use ::migrate;
pub(crate) use perf_data::PerfData;

/// A receiver whose queue stays full must not block a start or a stop.
const DATAGRAM_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether a process of this user exists.
pub(crate) fn is_running(pid: u32) -> bool {
    pid.try_into().ok().and_then(Pid::from_raw).is_some_and(|pid| test_kill_process(pid).is_ok())
}

/// Sends one message to a Unix socket.
pub(crate) fn send_datagram(name: &OsStr, message: &[u8]) -> io::Result<()> {
    let socket = UnixDatagram::unbound()?;
    socket.set_write_timeout(Some(DATAGRAM_TIMEOUT))?;
    socket.send_to_addr(message, &socket_address(name)?).map(drop)
}

/// `name` is a path, or on Linux `@` and a name in the abstract namespace.
fn socket_address(name: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        return SocketAddr::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}
