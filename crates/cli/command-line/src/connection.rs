//! The sessions of one command.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use client::{Client, ErrorCode, State};
use ops::Failure;
use recipes::ClientSource;
use tokio::time::{Instant, sleep, timeout};

use crate::client_port::ClientPort;
use crate::output::Output;

/// How long an exiting command waits for a server. After that, its session expires by itself.
pub const CLEANUP_TIMEOUT: Duration = Duration::from_secs(3);
/// A missing connection is reported after this time.
const OUTAGE_NOTICE: Duration = Duration::from_secs(3);
/// After this time without a first connection, the ports are checked for TLS.
const MISMATCH_DELAY: Duration = Duration::from_secs(1);
/// How often a waiting command checks that it may still read its node.
const READ_CHECK_INTERVAL: Duration = Duration::from_secs(5);
const STATE_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Connection {
    pub source: ClientSource,
    pub port: ClientPort,
    output: Output,
}

/// Resolves when `client` has had no connection for this long.
pub async fn outage(client: &Client, limit: Duration) {
    let mut connected_at = Instant::now();
    while connected_at.elapsed() < limit {
        sleep(STATE_POLL_INTERVAL).await;
        if client.state() != State::Connecting {
            connected_at = Instant::now();
        }
    }
}

impl Connection {
    pub(crate) fn new(source: ClientSource, port: ClientPort, output: Output) -> Self {
        Connection { source, port, output }
    }

    /// Waits for the first session, for at most the session timeout.
    pub async fn connect(&self) -> Result<Client, Failure> {
        let client = self.source.client();
        let connected = self.reporting_outages(timeout(self.port.timeout(), client.connected()));
        let mismatch = async {
            sleep(MISMATCH_DELAY).await;
            let is_failing = client.session().id.0 == 0 && client.trouble().is_some();
            match if is_failing { self.port.tls_mismatch().await } else { None } {
                // A TLS port that is busy closes a connection as a plain one does.
                Some(cause) if self.port.tls.is_none() => cause,
                _ => pending().await,
            }
        };
        let cause = tokio::select! {
            connected = connected => match connected {
                Ok(connected) => return Ok(connected.map(|()| client.clone())?),
                Err(_) if self.port.tls.is_some() => self.port.tls_mismatch().await,
                Err(_) => None,
            },
            cause = mismatch => Some(cause),
        };
        let mut failure = self.unreachable();
        if let Some(cause) = cause {
            failure.message = format!("cannot connect to {}: {cause}", self.port.servers);
        }
        Err(failure)
    }

    /// Connects, runs `work` unless the servers stay away, and closes the session.
    pub async fn run_once<T>(
        &self,
        work: impl AsyncFnOnce(&Client) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let connected = async {
            let client = self.connect().await?;
            tokio::select! {
                result = work(&client) => result,
                () = outage(&client, self.port.timeout()) => Err(self.unreachable()),
            }
        };
        let result = connected.await;
        self.close().await;
        result
    }

    pub fn unreachable(&self) -> Failure {
        let message = format!(
            "cannot connect to {} ({}); check --servers or OXKEEPER_SERVERS, and that the \
             ensemble has a quorum{}",
            self.port.servers,
            self.cause(),
            self.port.tls_advice()
        );
        Failure { code: Some(ErrorCode::ConnectionLoss), ..Failure::new(message) }
    }

    /// Awaits `work`, and reports meanwhile when the connection is lost for long, and restored.
    pub async fn reporting_outages<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut was_down = false;
        let mut is_reported = false;
        loop {
            tokio::select! {
                result = &mut work => return result,
                () = sleep(OUTAGE_NOTICE / 2) => {}
            }
            let is_down = self.source.client().state() == State::Connecting;
            if is_down && was_down && !is_reported {
                let servers = &self.port.servers;
                let cause = self.cause();
                self.output.note(&format!("no connection to {servers} ({cause}); still trying"));
                is_reported = true;
            } else if !is_down && is_reported {
                self.output.note("connected");
                is_reported = false;
            }
            was_down = is_down;
        }
    }

    /// Awaits `work`, which follows the node at `path`, and fails when that node may not be read.
    /// Servers withhold the events of such a node, and send none for a change of its ACL.
    pub async fn while_readable<T>(
        &self,
        path: &str,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let refused = async {
            loop {
                sleep(READ_CHECK_INTERVAL).await;
                if let Err(error) = self.source.client().exists(path).await
                    && error.code() == ErrorCode::NoAuth
                {
                    return error;
                }
            }
        };
        tokio::select! {
            result = work => result,
            error = refused => Err(error.into()),
        }
    }

    /// Closes the session, which deletes its ephemeral nodes.
    pub async fn close(&self) {
        let client = self.source.client();
        let close = async {
            if client.session().id.0 != 0 {
                client.connected().await?;
            }
            self.source.close().await
        };
        // A session that cannot be closed expires.
        let _ = timeout(CLEANUP_TIMEOUT, close).await;
    }

    fn cause(&self) -> String {
        self.source.client().trouble().unwrap_or_else(|| "no response".to_owned())
    }
}
