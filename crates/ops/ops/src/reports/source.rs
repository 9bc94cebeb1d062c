//! Asks one server for its report.

use std::time::Duration;

use admin_types::query::{Query, ROUTE};
use admin_types::report::Report;
use admin_types::slow::THRESHOLD_ROUTE;
use client::Client;
use tokio::time::timeout;

use super::incidents::{by_own_clock, now_ms};
use super::load::{self, Answer, LoadError};
use crate::admin_port::{self, AdminClient, Method, Url};
use crate::survey::server_id_of;

/// A server that takes longer is marked, and the others are shown.
const TIMEOUT: Duration = Duration::from_secs(8);

/// The port at which a server is asked.
pub enum Source {
    ClientPort(Client),
    AdminPort(AdminClient, Url),
}

/// What each server is asked.
#[derive(Clone)]
pub struct Question {
    pub query: Query,
    /// A threshold of slow requests to set before the query.
    pub threshold_ms: Option<u32>,
}

impl Source {
    /// Asks the server, which the answer calls `address`. Its id may be known even without a report.
    pub async fn ask(self, address: String, question: &Question) -> Answer {
        let asking = async {
            match &self {
                Source::ClientPort(client) => at_client_port(client, question).await,
                Source::AdminPort(admin, url) => at_admin_port(admin, url, question).await,
            }
        };
        let late = |_| Err(LoadError::Other(format!("no answer within {} s", TIMEOUT.as_secs())));
        let report = timeout(TIMEOUT, asking).await.unwrap_or_else(late);
        // Without its address, the problem of one server equals that of the next.
        let report = report.map_err(|why| match why {
            LoadError::Other(why) => LoadError::Other(why.replace(&format!("{address}: "), "")),
            why => why,
        });
        let id = match (&report, &self) {
            (Ok(report), _) => Some(report.server),
            (Err(_), Source::ClientPort(client)) => server_id_of(client),
            (Err(_), Source::AdminPort(..)) => None,
        };
        Answer { id, address, report }
    }
}

async fn at_client_port(client: &Client, question: &Question) -> Result<Report, LoadError> {
    if let Some(threshold_ms) = question.threshold_ms {
        load::set_threshold(client, threshold_ms).await?;
    }
    load::ask(client, &question.query).await
}

async fn at_admin_port(
    admin: &AdminClient,
    url: &Url,
    question: &Question,
) -> Result<Report, LoadError> {
    let report = async {
        if let Some(threshold_ms) = question.threshold_ms {
            let request =
                admin.request(Method::PUT, url, THRESHOLD_ROUTE).body(threshold_ms.to_string());
            AdminClient::send(url, request).await?;
        }
        let request = admin.request(Method::GET, url, ROUTE).query(&question.query.pairs());
        let asked_ms = now_ms();
        Ok(by_own_clock(admin_port::json(AdminClient::send(url, request).await?).await?, asked_ms))
    };
    report.await.map_err(|error| match error {
        admin_port::Error::Refused { status, .. } if status.as_u16() == 404 => LoadError::NoRoute,
        error => LoadError::Other(error.cause()),
    })
}
