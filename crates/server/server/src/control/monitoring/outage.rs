//! Adds an election that does not end to the timeline, with the voters that are missing.

use config::Member;

use super::members::{Detail, Survey};
use crate::control::ServerHandle;
use crate::observe::events::{EventType, Level};

/// An election is reported when it has lasted this long. An ordinary failover is over by then.
const REPORTED_AFTER_MS: i64 = 3000;

#[derive(Default)]
pub(super) struct Outage {
    since_ms: Option<i64>,
    is_reported: bool,
}

impl Outage {
    pub(super) fn check(&mut self, server: &ServerHandle) {
        let status = server.status();
        let now_ms = server.clock().monotonic_ms();
        if !server.config().is_distributed() || status.is_serving() && !status.is_read_only() {
            *self = Outage::default();
            return;
        }
        let lasted_ms = now_ms - *self.since_ms.get_or_insert(now_ms);
        if lasted_ms < REPORTED_AFTER_MS || std::mem::replace(&mut self.is_reported, true) {
            return;
        }
        let Survey { list, leader, reports } = server.survey(Detail::Roles);
        if leader.is_none() {
            let state = |voter: &Member| {
                let role = &reports.get(&voter.id)?.role;
                Some(format!("server {} is {}", voter.id.0, role.name()))
            };
            let states = Vec::from_iter(list.voters().filter_map(state)).join(", ");
            let message =
                format_args!("No quorum for {} s, so no writes: {states}", lasted_ms / 1000);
            server.events().record(EventType::Election, Level::Error, message);
        }
    }
}
