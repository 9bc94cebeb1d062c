//! Adds an election that does not end to the timeline, with the voters that are missing.

use serde_json::Value;

use crate::admin::handle::ServerHandle;
use crate::admin::members::list::{Detail, describe};
use crate::observe::events::{EventType, Level};

/// An ordinary failover is over by then.
const REPORTED_AFTER_MS: i64 = 3000;

#[derive(Default)]
pub(super) struct Outage {
    since_ms: Option<i64>,
    is_reported: bool,
}

impl Outage {
    pub(super) fn check(&mut self, server: &ServerHandle) {
        let (status, now_ms) = (server.status(), server.clock().monotonic_ms());
        if !server.config().is_distributed() || status.is_serving() && !status.is_read_only() {
            *self = Outage::default();
            return;
        }
        let lasted_ms = now_ms - *self.since_ms.get_or_insert(now_ms);
        if lasted_ms < REPORTED_AFTER_MS || std::mem::replace(&mut self.is_reported, true) {
            return;
        }
        let list = describe(server, Detail::Roles);
        if list["leader"].is_null() {
            let voters =
                list["members"].as_array().into_iter().flatten().filter(|it| it["voter"] == true);
            let state = |it: &Value| {
                format!("server {} is {}", it["id"], it["role"].as_str().unwrap_or_default())
            };
            let states = Vec::from_iter(voters.map(state)).join(", ");
            let message =
                format_args!("No quorum for {} s, so no writes: {states}", lasted_ms / 1000);
            server.events().record(EventType::Election, Level::Error, message);
        }
    }
}
