//! `GET /members`: every server of the list, with what it says about itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use config::{Membership, Quorum, Role};
use membership::Configuration;
use proto::{ServerId, Zxid};
use serde_json::{Value, json};
use server::control::{Detail, MemberReport, MemberRole, ServerHandle, Survey};

use crate::authorization::access::Access;
use crate::context::Admin;

pub(crate) async fn list(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    admin.member_lists.answer(&access, move || Ok(describe(&server, Detail::Roles))).await
}

pub(crate) fn describe(server: &ServerHandle, detail: Detail) -> Value {
    let config = server.config();
    let me = config.ensemble.my_id;
    let Survey { list, leader, reports } = server.survey(detail);
    let newest = reports.values().filter_map(|report| report.zxid).max();
    let mut members: Vec<Value> = reports
        .iter()
        .map(|(id, report)| {
            let member = &list.members[id];
            let is_voter = member.role == Role::Participant;
            row(member.id.0, Some(member.to_string()), is_voter, report, newest, detail)
        })
        .collect();
    if !config.is_distributed() {
        let report = server.standalone_report(detail);
        members.push(row(me.map_or(0, |id| id.0), None, true, &report, report.zxid, detail));
    }
    json!({
        "server": me.map_or(0, |id| id.0),
        "standalone": !config.is_distributed(),
        "leader": leader.map(|id| id.0),
        "has_special_quorum": !matches!(list.quorum, Quorum::Majority { oracle: None }),
        "quorum_size": matches!(list.quorum, Quorum::Majority { oracle: None }).then(|| list.voters().count() / 2 + 1),
        "tolerated_failures": if config.is_distributed() { leader.and(tolerated_failures(&list, &reports)) } else { Some(0) },
        "reconfig_enabled": config.ensemble.reconfig_enabled,
        "config_version": Zxid(list.version).to_string(),
        "tick_time": config.tick_time_ms,
        "init_limit": config.ensemble.init_limit_ticks,
        "sync_limit": config.ensemble.sync_limit_ticks,
        "members": members,
    })
}

/// How many more voters may fail. `None` without a quorum, or if it depends on an oracle or on a
/// voter whose state is unknown.
fn tolerated_failures(
    list: &Membership,
    reports: &BTreeMap<ServerId, MemberReport>,
) -> Option<usize> {
    let role = |id| reports.get(&id).map(|report| report.role);
    if list.voters().any(|voter| role(voter.id) == Some(MemberRole::Unknown))
        || matches!(list.quorum, Quorum::Majority { oracle: Some(_) })
    {
        return None;
    }
    let is_up = |id| matches!(role(id), Some(MemberRole::Leader | MemberRole::Follower));
    Configuration::new(list.clone()).ok()?.verifier().tolerated_failures(is_up)
}

fn row(
    id: i64,
    address: Option<String>,
    voter: bool,
    report: &MemberReport,
    newest: Option<Zxid>,
    detail: Detail,
) -> Value {
    // Earlier epochs are complete on every server that serves.
    let lag = |(own, newest): (Zxid, Zxid)| {
        if own.epoch() == newest.epoch() {
            newest.counter().saturating_sub(own.counter())
        } else {
            newest.counter()
        }
    };
    let mut row = json!({
        "id": id,
        "address": address,
        "voter": voter,
        "role": report.role.name(),
        "zxid": report.zxid.map(|zxid| zxid.to_string()),
        "lag": report.zxid.zip(newest).map(lag),
        "version": report.version,
        "problem": report.problem,
    });
    if detail == Detail::Counters {
        let name = |is_oxkeeper| if is_oxkeeper { "oxkeeper" } else { "java" };
        row["implementation"] = json!(report.is_oxkeeper().map(name));
        row["counters"] = json!(report.counters);
    }
    row
}
