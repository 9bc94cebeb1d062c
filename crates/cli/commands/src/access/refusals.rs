//! Gathers what all members have refused: reads where the client is, and writes on the leader.

use std::collections::BTreeMap;

use admin_types::query::Query;
use admin_types::routes::ACCESS_STATUS;
use command_line::{Failure, Output, Target};
use ops::access::report::{self, Refusal, ServerRefusals};
use ops::admin_port::{self, AdminClient, Method, Url, through};
use rbac::Mode;

use crate::reports::Ensemble;

#[derive(Default)]
pub(super) struct Refusals {
    pub(super) servers: Vec<ServerRefusals>,
}

impl Refusals {
    pub(super) async fn gather(target: &Target, output: Output) -> Result<Self, Failure> {
        let port = target.client_port(output).await?.without_chroot();
        let mut ensemble = Ensemble::at(target, port, output)?;
        let mut servers = Vec::new();
        // The reports of the load name the members.
        let answers = ensemble.ask(&Query::default()).await;
        let relay = if answers.len() > 1 { ensemble.relay(&answers).await } else { None };
        for answer in answers {
            let status = async {
                answer.report.map_err(|why| why.to_string())?;
                if let Some(status) = forwarded(relay.as_ref(), answer.id).await {
                    return Ok(status);
                }
                let client = ensemble.client(&answer.address).map_err(|failure| failure.message)?;
                report::status(&client).await.map_err(|failure| failure.message)
            };
            let status = status.await;
            servers.push(ServerRefusals::new(answer.id, answer.address, status));
        }
        ensemble.close().await;
        Ok(Refusals { servers })
    }

    pub(super) fn lines(&self, mode: Mode) -> Vec<String> {
        let mut counts = BTreeMap::<String, u64>::new();
        for refusal in self.servers.iter().flat_map(|server| &server.refusals) {
            *counts.entry(describe(refusal)).or_default() += refusal.count;
        }
        let heading = if mode == Mode::Enabled { "Refused" } else { "Would have been refused" };
        let nobody = if self.require_all().is_ok() { " nobody" } else { " unknown" };
        let mut lines = vec![format!("{heading}:{}", if counts.is_empty() { nobody } else { "" })];
        lines.extend(counts.iter().map(|(what, count)| {
            format!("  {what} ({count} {})", if *count == 1 { "time" } else { "times" })
        }));
        if let unlisted @ 1.. =
            self.servers.iter().map(|server| server.unlisted_refusals).sum::<u64>()
        {
            lines.push(format!("  and {unlisted} requests of further clients"));
        }
        lines
    }

    pub(super) fn require_all(&self) -> Result<(), Failure> {
        let reason = |server: &ServerRefusals| {
            server.error.as_ref().map(|why| (server.address.clone(), why.clone()))
        };
        let reasons: Vec<_> = self.servers.iter().filter_map(reason).collect();
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(Failure::new(format!("the report is incomplete. {}", ops::said_once(reasons))))
        }
    }
}

/// `None` if the member has to be asked at its own client port.
async fn forwarded(
    relay: Option<&(AdminClient, Url)>,
    member: Option<i64>,
) -> Option<report::Status> {
    let (admin, url) = relay?;
    let url = through(url, member?);
    let response = AdminClient::send(&url, admin.request(Method::GET, &url, ACCESS_STATUS)).await;
    admin_port::json(response.ok()?).await.ok()
}

fn describe(Refusal { address, identities, action, path, .. }: &Refusal) -> String {
    let who = if identities.is_empty() { "anonymous".to_owned() } else { identities.join(", ") };
    let what = match (&**action, path) {
        (permission, Some(path)) => format!("{permission} in {path}"),
        ("login", None) => "wrong password".to_owned(),
        (other, None) => other.to_owned(),
    };
    format!("{who} from {address}: {what}")
}
