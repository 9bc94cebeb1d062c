//! Adds an election that does not end to the timeline, with the voters that are missing.

use std::sync::Arc;
use std::time::Duration;

use server::control::ServerHandle;
use tokio::time::{Instant, sleep};

use super::survey::survey;

/// An election is reported when it has lasted this long. An ordinary failover is over by then.
const REPORTED_AFTER: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Runs as long as the admin thread.
pub(crate) async fn watch(server: Arc<ServerHandle>) {
    if !server.config().is_distributed() {
        return;
    }
    let mut served_at = Instant::now();
    let mut is_reported = false;
    loop {
        sleep(CHECK_INTERVAL).await;
        let status = server.status();
        if status.is_serving() && !status.is_read_only() {
            served_at = Instant::now();
            is_reported = false;
        } else if !status.is_running() {
            served_at = Instant::now();
        } else if served_at.elapsed() >= REPORTED_AFTER && !is_reported {
            is_reported = true;
            report(&server, served_at.elapsed()).await;
        }
    }
}

async fn report(server: &Arc<ServerHandle>, lasted: Duration) {
    let Ok(survey) = survey(server, None).await else { return };
    if survey.list.leader.is_none() {
        let voters = survey.list.members.iter().filter(|member| member.voter);
        let states = voters.map(|voter| format!("server {} is {}", voter.id, voter.role.name()));
        let states = Vec::from_iter(states).join(", ");
        server.record_outage(&format!(
            "No quorum for {} s, so no writes: {states}",
            lasted.as_secs()
        ));
    }
}
