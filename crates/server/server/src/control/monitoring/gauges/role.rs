//! Role, leader, epoch, zxid and lag. They exist in every state, so that alerts can rely on them.

use zab::{ServerState, ZabState};

use crate::control::ServerHandle;
use crate::observe::metrics::{Number, Reading, Readings};

const ROLES: [&str; 6] = ["leader", "follower", "observer", "looking", "standalone", "read_only"];

pub(super) fn read(server: &ServerHandle, readings: &mut Readings) {
    let member = server.member();
    let established = member.as_ref().filter(|member| member.zab_state == ZabState::Broadcast);
    let role = match established.map(|member| member.state) {
        _ if !server.config().is_distributed() => "standalone",
        Some(ServerState::Leading) => "leader",
        Some(ServerState::Following) => "follower",
        Some(ServerState::Observing) => "observer",
        _ if server.status().is_read_only() => "read_only",
        _ => "looking",
    };
    let zxid = server.tree().last_processed();
    let epoch = member.as_ref().map_or(0, |member| member.epoch.0).max(zxid.epoch());
    let leading = established.and_then(|member| member.leading.as_ref());
    let lags = leading.map_or(&[][..], |leading| &leading.lags);
    let gauges = [
        ("has_leader", i64::from(established.is_some() || role == "standalone")),
        ("is_leader", i64::from(role == "leader")),
        ("leader_id", established.and_then(|member| member.leader).map_or(-1, |id| id.0)),
        ("server_id", server.config().ensemble.my_id.map_or(0, |id| id.0)),
        ("current_epoch", epoch.into()),
        ("last_zxid", zxid.0),
        ("max_follower_lag", lags.iter().map(|(_, lag)| *lag).max().unwrap_or(0)),
    ];
    readings.extend(gauges.map(|(name, value)| (name, Reading::Gauge(Number::Whole(value)))));
    let roles = ROLES.map(|name| (name.to_owned(), Number::Whole((name == role).into())));
    readings.push(("server_role", Reading::Gauges(roles.into())));
    let lags = lags.iter().map(|(id, lag)| (id.to_string(), Number::Whole(*lag)));
    readings.push(("follower_lag", Reading::Gauges(lags.collect())));
}
