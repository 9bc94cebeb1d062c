//! The HTTP port on which the controller takes commands.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use tracing::{info, warn};

use super::command::Command;

/// How long to wait for a request.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves commands over HTTP, one at a time, until `execute` returns false.
pub(super) fn serve(listener: &TcpListener, mut execute: impl FnMut(Command) -> io::Result<bool>) {
    for socket in listener.incoming().flatten() {
        match handle(socket, &mut execute) {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => warn!("Invalid controller request: {error}"),
        }
    }
}

/// Executes the command in the path and echoes the path, as Java does (`CommandListener`).
fn handle(
    mut socket: TcpStream,
    execute: &mut impl FnMut(Command) -> io::Result<bool>,
) -> io::Result<bool> {
    socket.set_read_timeout(Some(READ_TIMEOUT))?;
    let path = path_of_request(&socket)?;
    let path = path.trim_start_matches('/');
    let (status, keep_running) = match Command::parse(path).map(&mut *execute) {
        Ok(Ok(keep_running)) => ("200 OK", keep_running),
        Ok(Err(error)) => {
            warn!("{path} failed: {error}");
            ("500 Server Error", true)
        }
        Err(error) => {
            warn!("{path}: {error}");
            ("400 Bad Request", true)
        }
    };
    info!("{path}: {status}");
    let length = path.len() + 1;
    write!(
        socket,
        "HTTP/1.1 {status}\r\nContent-Type: text/html;charset=utf-8\r\n\
         Content-Length: {length}\r\nConnection: close\r\n\r\n{path}\n"
    )?;
    Ok(keep_running)
}

fn path_of_request(socket: &TcpStream) -> io::Result<String> {
    const HEAD_MAX_BYTES: u64 = 64 << 10;
    let mut lines = BufReader::new(io::Read::take(socket, HEAD_MAX_BYTES)).lines();
    let first = lines.next().unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()))?;
    // The headers are unused, but must be read before the response is sent.
    for line in lines {
        if line?.is_empty() {
            break;
        }
    }
    let path = first.split(' ').nth(1).ok_or_else(|| io::Error::other("not an HTTP request"))?;
    Ok(path.split('?').next().unwrap_or_default().to_owned())
}
