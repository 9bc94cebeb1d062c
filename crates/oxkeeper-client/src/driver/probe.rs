//! Asks a server on the side whether it takes writes.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::connect;
use crate::Server;

const PATIENCE: Duration = Duration::from_secs(1);

type Asked = Pin<Box<dyn Future<Output = (Server, bool)> + Send>>;

/// At most one question at a time.
pub(super) struct Probe {
    tls: Option<Arc<ClientConfig>>,
    asked: Option<Asked>,
}

impl Probe {
    pub fn new(tls: Option<Arc<ClientConfig>>) -> Self {
        Probe { tls, asked: None }
    }

    pub fn ask(&mut self, server: Server) {
        let tls = self.tls.clone();
        self.asked = Some(Box::pin(async move {
            let answer = tokio::time::timeout(PATIENCE, takes_writes(&server, tls)).await;
            // A server that does not answer is no better one.
            (server, matches!(answer, Ok(Ok(true))))
        }));
    }

    /// The answer, once; waits forever without a question. Cancel safe.
    pub async fn next(&mut self) -> (Server, bool) {
        let answer = match &mut self.asked {
            Some(asked) => asked.await,
            None => std::future::pending().await,
        };
        self.asked = None;
        answer
    }
}

async fn takes_writes(server: &Server, tls: Option<Arc<ClientConfig>>) -> io::Result<bool> {
    let socket = connect::open_socket(server, 0).await?;
    match tls {
        None => ask(socket).await,
        Some(tls) => ask(connect::secure(server, socket, tls).await?).await,
    }
}

async fn ask(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<bool> {
    stream.write_all(b"isro").await?;
    let mut answer = [0; 2];
    stream.read_exact(&mut answer).await?;
    Ok(answer == *b"rw")
}
