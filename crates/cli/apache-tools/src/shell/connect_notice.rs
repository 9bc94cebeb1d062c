//! Warns early that no server responds. The client keeps retrying.

use std::future::pending;
use std::time::Duration;

use client::{Client, State};
use command_line::ClientPort;
use tokio::time::{Instant, sleep_until};

const DELAY: Duration = Duration::from_secs(3);

/// Due once for each new client that is not connected in time.
pub(crate) struct ConnectNotice {
    client: Client,
    port: ClientPort,
    due: Option<Instant>,
}

impl ConnectNotice {
    pub fn new(client: &Client, port: &ClientPort) -> Self {
        let client = client.clone();
        let port = port.clone();
        ConnectNotice { client, port, due: Some(Instant::now() + DELAY) }
    }

    /// The text, when it is due; otherwise it never resolves. Cancel safe.
    pub async fn wait(&mut self) -> String {
        if let Some(due) = self.due {
            sleep_until(due).await;
            let is_connecting = self.client.state() == State::Connecting;
            let text = if is_connecting { Some(self.text().await) } else { None };
            self.due = None;
            if let Some(text) = text {
                return text + " Still trying.";
            }
        }
        pending().await
    }

    /// The cause and what to check.
    pub async fn text(&self) -> String {
        let has_never_connected =
            self.client.session().id.0 == 0 && self.client.trouble().is_some();
        if has_never_connected && let Some(cause) = self.port.tls_mismatch().await {
            return format!("Cannot connect to {}: {cause}.", self.port.servers);
        }
        let cause = self.client.trouble().unwrap_or_else(|| "no answer".to_owned());
        format!(
            "Cannot connect to {} ({cause}). Check that the server is running and has a quorum \
             (zkServer.sh status), and that no firewall blocks the port.",
            self.port.servers
        )
    }
}
