//! Asks all members for a report, in the caller's name.

use std::time::Duration;

use admin_types::query::Query;
use admin_types::report::Report;
use client::Server;
use futures_util::future::join_all;
use ops::reports::load::{self, Answer, LoadError};
use tokio::time::timeout;

use crate::api::Api;
use crate::api::error::Result;
use crate::api::jobs::on_thread;
use crate::{Access, MemberPort};

/// A member that takes longer is marked, and the others are shown.
const TIMEOUT: Duration = Duration::from_secs(3);

const REFUSED: &str = "this server cannot prove your identity to it; sign in with an \
                       administrator's password, or open its own console";

pub(crate) struct Reports<'a> {
    pub(crate) api: &'a Api,
    pub(crate) access: &'a Access,
    pub(crate) query: Query,
    /// The other members first set their threshold of slow requests to this.
    pub(crate) threshold_ms: Option<u32>,
}

impl Reports<'_> {
    /// One answer for each member.
    pub(crate) async fn gather(&self) -> Result<Vec<Answer>> {
        let slot = self.api.jobs.load_reports.acquire(self.access).await;
        let access = self.access.clone();
        let query = self.query.clone();
        let (own, members) = on_thread(move || {
            let _slot = slot;
            Ok((access.load_report(&query)?, access.member_ports()))
        })
        .await?;
        Ok(join_all(members.iter().map(|member| self.ask(member, &own))).await)
    }

    async fn ask(&self, member: &MemberPort, own: &Report) -> Answer {
        let host = member.host.clone();
        let address = member.port.map_or(host.clone(), |port| Server { host, port }.to_string());
        let report = match member.port {
            _ if member.is_own => Ok(own.clone()),
            None => Err("its client port is not in the server list".to_owned()),
            Some(_) => self.ask_other(member, &address).await,
        };
        let report = report.and_then(|report| {
            if report.server == member.id {
                Ok(report)
            } else {
                Err(format!("server {} answers at this address", report.server))
            }
        });
        Answer { id: Some(member.id), address, report }
    }

    async fn ask_other(&self, member: &MemberPort, address: &str) -> Result<Report, String> {
        let client = self
            .api
            .sessions
            .remote(self.access, member, address)
            .map_err(|error| error.to_string())?;
        let asking = async {
            if let Some(threshold_ms) = self.threshold_ms {
                load::set_threshold(&client, threshold_ms).await?;
            }
            load::ask(&client, &self.query).await
        };
        match timeout(TIMEOUT, asking).await {
            Ok(Err(LoadError::NotAdministrator)) => Err(REFUSED.to_owned()),
            Ok(report) => report.map_err(|error| error.to_string()),
            Err(_) => Err(format!("no answer within {} s", TIMEOUT.as_secs())),
        }
    }
}
