//! The servers' reports of their load, and their sum.

use std::pin::pin;
use std::time::Duration;

use admin_types::query::{Query, Sort};
use admin_types::report::{Load, Report};
use client::{Client, ErrorCode, State};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::incidents::{by_own_clock, now_ms};
use crate::survey::AskError;

/// How often a connection attempt is checked for a failure.
const CONNECT_POLL: Duration = Duration::from_millis(100);

/// Why a server has not reported.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    #[error(
        "only an administrator may do this, and the password may be wrong or missing; pass --auth \
         for the super user, or for a user whose role has the capability. Without either, run it on \
         the server's machine as root or as the server's user. The server's log has the exact reason"
    )]
    NotAdministrator,
    #[error(
        "it gives no session without the authentication that it requires, such as SASL; log in that \
         way, or as the administrator of `oxkeeper access init`"
    )]
    LoginRequired,
    #[error("it has no accounting: Apache ZooKeeper")]
    Unsupported,
    #[error("it has no route /load: Apache ZooKeeper")]
    NoRoute,
    /// Another server has reported, and this one was not awaited longer.
    #[error("it {}", AskError::late())]
    Late,
    #[error("{0}")]
    Other(String),
}

impl From<client::Error> for LoadError {
    fn from(error: client::Error) -> Self {
        match error.code() {
            ErrorCode::NoNode => LoadError::Unsupported,
            ErrorCode::NoAuth => LoadError::NotAdministrator,
            ErrorCode::SessionClosedRequireSaslAuth => LoadError::LoginRequired,
            _ => LoadError::Other(error.to_string()),
        }
    }
}

/// What one server has said.
pub struct Answer {
    pub id: Option<i64>,
    /// A client port or an admin port.
    pub address: String,
    /// The server's report, or why there is none.
    pub report: Result<Report, LoadError>,
}

impl Answer {
    /// The address, and why the server has not reported.
    pub fn problem(&self) -> Option<(String, String)> {
        self.report.as_ref().err().map(|why| (self.address.clone(), why.to_string()))
    }

    pub fn to_json(&self) -> Value {
        let Answer { id, address, report } = self;
        match report {
            Ok(report) => json!({
                "id": id,
                "address": address,
                "mode": report.mode,
                "window_seconds": report.window_seconds,
                "total": report.load.total,
            }),
            Err(why) => json!({ "id": id, "address": address, "error": why.to_string() }),
        }
    }
}

/// The sum of the servers' reports, and its JSON with a row for each server.
pub fn summary(answers: &[Answer], sort: Sort, rows: usize) -> (Load, Value) {
    let mut load = Load::default();
    for report in answers.iter().flat_map(|answer| &answer.report) {
        load.extend(report.load.clone());
    }
    load.rank(sort, rows);
    let mut json = json!(load);
    json["servers"] = answers.iter().map(Answer::to_json).collect();
    (load, json)
}

/// The report of the server that `client` connects to, or why there is none.
pub async fn ask(client: &Client, query: &Query) -> Result<Report, LoadError> {
    connect(client).await.map_err(LoadError::Other)?;
    let asked_ms = now_ms();
    let (data, stat) = client.get(&query.to_node()).await?;
    // Anybody may have created a real node of this name.
    if stat.czxid.0 != 0 {
        return Err(LoadError::Unsupported);
    }
    serde_json::from_slice(data.bytes().unwrap_or_default())
        .map(|report| by_own_clock(report, asked_ms))
        .map_err(|error| LoadError::Other(format!("its report cannot be read: {error}")))
}

/// Sets the threshold of slow requests on the server that `client` connects to.
pub async fn set_threshold(client: &Client, threshold_ms: u32) -> Result<(), LoadError> {
    connect(client).await.map_err(LoadError::Other)?;
    client
        .set(admin_types::slow::THRESHOLD_NODE, threshold_ms.to_string().as_bytes(), None)
        .await?;
    Ok(())
}

/// Waits for a session, but gives up after the first failed attempt. The client goes on trying for
/// the next round.
async fn connect(client: &Client) -> Result<(), String> {
    let mut connected = pin!(client.connected());
    loop {
        if let Ok(result) = timeout(CONNECT_POLL, &mut connected).await {
            return result.map_err(|error| error.to_string());
        }
        if let Some(trouble) = client.trouble().filter(|_| client.state() == State::Connecting) {
            // The name may have a second address.
            tokio::select! {
                result = &mut connected => return result.map_err(|error| error.to_string()),
                () = sleep(10 * CONNECT_POLL) => return Err(format!("cannot connect: {trouble}")),
            }
        }
    }
}
