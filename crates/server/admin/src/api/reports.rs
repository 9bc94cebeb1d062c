//! Asks all members for a report, in the caller's name.

use std::collections::BTreeMap;
use std::time::Duration;

use admin_types::query::Query;
use admin_types::report::Report;
use admin_types::slow::THRESHOLD_ROUTE;
use client::Server;
use ops::reports::incidents::by_own_clock;
use ops::reports::load::{self, Answer, LoadError};
use serde::de::IgnoredAny;
use server::control::wall_ms;
use tokio::time::timeout;

use crate::api::Api;
use crate::api::error::Result;
use crate::api::jobs::on_thread;
use crate::members::{forward, survey};
use crate::{Access, MemberPort, RouteError};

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
        let members = BTreeMap::from_iter(members.iter().map(|member| (member.id, member)));
        let ids = Vec::from_iter(members.keys().copied());
        let reports = survey::ask_each(self.access, &ids, |id| self.ask(members[&id], &own)).await;
        let answers = members.values().zip(reports).map(|(member, report)| Answer {
            id: Some(member.id),
            address: address_of(member),
            report: report
                .unwrap_or_else(|silent| Err(format!("it {silent}")))
                .map_err(LoadError::Other),
        });
        Ok(answers.collect())
    }

    async fn ask(&self, member: &MemberPort, own: &Report) -> Result<Report, String> {
        let report = if member.is_own { Ok(own.clone()) } else { self.forward(member).await };
        let report = match report {
            Err(error) if forward::needs_client_port(&error) && member.port.is_some() => {
                self.ask_client_port(member, &address_of(member)).await
            }
            report => report.map_err(|error| error.message()),
        };
        report.and_then(|report| {
            if report.server == member.id {
                Ok(report)
            } else {
                Err(format!("server {} answers at this address", report.server))
            }
        })
    }

    async fn forward(&self, member: &MemberPort) -> Result<Report, RouteError> {
        if let Some(threshold_ms) = self.threshold_ms {
            let body = Some(threshold_ms.to_string());
            forward::report::<IgnoredAny>(self.access, member.id, THRESHOLD_ROUTE, body).await?;
        }
        let asked_ms = wall_ms();
        let report = forward::report(self.access, member.id, &self.query.to_target(), None).await?;
        Ok(by_own_clock(report, asked_ms))
    }

    /// For a member that does not take this caller's forwarded requests.
    async fn ask_client_port(&self, member: &MemberPort, address: &str) -> Result<Report, String> {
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

fn address_of(member: &MemberPort) -> String {
    let host = member.host.clone();
    member.port.map_or(host.clone(), |port| Server { host, port }.to_string())
}
