//! Tells a TLS port from a plain one.

use std::io::Read;
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use client::Server;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ClientConnection, RootCertStore, crypto};

const TIMEOUT: Duration = Duration::from_secs(5);
/// The types of TLS record with which a server answers a ClientHello.
const ALERT: u8 = 21;
const HANDSHAKE: u8 = 22;

/// Whether a port answers a TLS handshake; `None` if it cannot be reached, or stays silent.
pub async fn speaks_tls(server: &Server) -> Option<bool> {
    let server = server.clone();
    tokio::task::spawn_blocking(move || probe(&server)).await.ok()?
}

fn probe(server: &Server) -> Option<bool> {
    let mut addresses = net::lookup(&server.host, server.port).ok()?;
    let mut socket =
        addresses.find_map(|address| TcpStream::connect_timeout(&address, TIMEOUT).ok())?;
    socket.set_read_timeout(Some(TIMEOUT)).ok()?;
    let config =
        ClientConfig::builder_with_provider(Arc::new(crypto::aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .ok()?
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
    let name = ServerName::try_from(server.host.clone()).ok()?;
    ClientConnection::new(Arc::new(config), name).ok()?.write_tls(&mut socket).ok()?;
    let mut first = [0];
    match socket.read(&mut first) {
        Ok(count) => Some(matches!(first[..count], [ALERT | HANDSHAKE])),
        Err(error) => (error.kind() == std::io::ErrorKind::ConnectionReset).then_some(false),
    }
}
