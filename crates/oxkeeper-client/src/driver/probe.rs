//! Probes a server with `isro`, on a separate connection, to find one that accepts writes.

use std::io;
use std::pin::Pin;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::connect;
use crate::Server;
use crate::security::TlsConfig;

const TIMEOUT: Duration = Duration::from_secs(1);

type ProbeFuture = Pin<Box<dyn Future<Output = (Server, bool)> + Send>>;

/// Runs at most one probe at a time.
pub(super) struct Probe {
    tls: Option<TlsConfig>,
    running: Option<ProbeFuture>,
}

impl Probe {
    pub fn new(tls: Option<TlsConfig>) -> Self {
        Probe { tls, running: None }
    }

    pub fn start(&mut self, server: Server) {
        let tls = self.tls.clone();
        self.running = Some(Box::pin(async move {
            let answer = tokio::time::timeout(TIMEOUT, is_read_write(&server, tls)).await;
            // A server that does not respond counts as read-only.
            (server, matches!(answer, Ok(Ok(true))))
        }));
    }

    /// The result of the running probe; pends forever without one. Cancel safe.
    pub async fn next(&mut self) -> (Server, bool) {
        let answer = match &mut self.running {
            Some(running) => running.await,
            None => std::future::pending().await,
        };
        self.running = None;
        answer
    }
}

async fn is_read_write(server: &Server, tls: Option<TlsConfig>) -> io::Result<bool> {
    let socket = connect::open_socket(server, 0).await?;
    match tls {
        None => send_isro(socket).await,
        Some(tls) => send_isro(tls.stream(&server.host, socket).await?).await,
    }
}

async fn send_isro(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<bool> {
    stream.write_all(b"isro").await?;
    let mut answer = [0; 2];
    stream.read_exact(&mut answer).await?;
    Ok(answer == *b"rw")
}
