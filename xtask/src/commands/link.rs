//! A proxy that puts a server at a distance.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use testkit::process::{free_listener, loopback};

const CHUNK_BYTES: usize = 256 << 10;

/// Returns an address at which `server` has this round trip. The bandwidth is not limited.
pub fn distant(server: SocketAddr, round_trip: Duration) -> Result<SocketAddr> {
    let (port, listener) = free_listener()?;
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            // The command reports a connection that fails.
            let _ = join(client, server, round_trip / 2);
        }
    });
    Ok(loopback(port))
}

fn join(client: TcpStream, server: SocketAddr, delay: Duration) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    forward(client.try_clone()?, server.try_clone()?, delay)?;
    forward(server, client, delay)
}

fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, chunks) = channel();
    thread::spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            if sender.send((Instant::now() + delay, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    });
    thread::spawn(move || {
        for (due, chunk) in chunks {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&chunk).is_err() {
                break;
            }
        }
        to.shutdown(Shutdown::Write)
    });
    Ok(())
}
