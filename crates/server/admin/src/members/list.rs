//! `GET /members`: every server of the list, with what it says about itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use admin_types::members::{List, Member, Role};
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use config::{Membership, Quorum};
use futures_util::future::join_all;
use membership::Configuration;
use proto::{ServerId, Zxid};
use serde_json::{Value, json};
use server::control::{Detail, Entrance, MemberReport, ServerHandle, Survey};

use super::forward;
use crate::authorization::access::Access;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};

/// The members are asked on their client ports, and for an administrator on their election ports too.
/// Another member is told only about this one.
pub(crate) async fn list(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    if access.entrance() == Entrance::Member {
        let own = move || Ok(to_json(&server, own_survey(&server, Detail::Roles), Detail::Roles));
        return admin.commands.answer(&access, own).await;
    }
    let others = forward::others(&access);
    let ask = |member: &i64| forward::report::<List>(&access, *member, "/members", None);
    let (survey, answers) = tokio::join!(
        admin.member_lists.run_blocking(&access, move || survey(&server, Detail::Roles)),
        join_all(others.iter().map(ask)),
    );
    let mut survey = match survey {
        Ok(survey) => survey,
        Err(error) => {
            return RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error).into_response();
        }
    };
    for (member, answer) in others.into_iter().zip(answers) {
        if let Some(report) = survey.reports.get_mut(&ServerId(member)) {
            complete(report, answer);
        }
    }
    json_response(&to_json(&admin.server, survey, Detail::Roles))
}

/// Adds the answer of a member's election port, if its client port has told nothing.
fn complete(report: &mut MemberReport, answer: Result<List, RouteError>) {
    match answer.map(|mut list| list.members.pop()) {
        _ if report.zxid.is_some() => {}
        Ok(Some(Member { role, zxid, version, .. })) => {
            *report = MemberReport { role, zxid, version, ..MemberReport::default() };
        }
        Ok(None) => {}
        Err(error) => report.is_silent = error.status == StatusCode::BAD_GATEWAY,
    }
}

pub(crate) fn describe(server: &ServerHandle, detail: Detail) -> Value {
    to_json(server, survey(server, detail), detail)
}

fn survey(server: &ServerHandle, detail: Detail) -> Survey {
    if server.config().is_distributed() {
        server.survey(detail)
    } else {
        own_survey(server, detail)
    }
}

fn own_survey(server: &ServerHandle, detail: Detail) -> Survey {
    let me = server.config().ensemble.my_id.unwrap_or(ServerId(0));
    Survey {
        list: server.status().members(),
        leader: None,
        reports: [(me, server.own_report(detail))].into(),
    }
}

fn to_json(
    server: &ServerHandle,
    Survey { list, leader, reports }: Survey,
    detail: Detail,
) -> Value {
    let config = server.config();
    let me = config.ensemble.my_id.unwrap_or(ServerId(0));
    let is_standalone = !config.is_distributed();
    let line_of = |id| list.members.get(id).filter(|_| !is_standalone);
    let is_majority = matches!(list.quorum, Quorum::Majority { oracle: None });
    let mut ensemble = List {
        server: me.0,
        standalone: is_standalone,
        leader: leader.map(|id| id.0),
        has_special_quorum: !is_majority,
        reconfig_enabled: config.ensemble.reconfig_enabled,
        config_version: Zxid(list.version).to_string(),
        tick_time: config.tick_time_ms.into(),
        init_limit: config.ensemble.init_limit_ticks.into(),
        sync_limit: config.ensemble.sync_limit_ticks.into(),
        members: reports.iter().map(|(id, report)| member(*id, line_of(id), report)).collect(),
    };
    ensemble.compute_lag();
    let tolerated =
        if is_standalone { Some(0) } else { leader.and(tolerated_failures(&list, &reports)) };

    // These fields are not in `List`, because `member list --json` prints all of that.
    let mut answer = json!(ensemble);
    answer["quorum_size"] = json!(is_majority.then(|| list.voters().count() / 2 + 1));
    answer["tolerated_failures"] = json!(tolerated);
    if detail == Detail::Counters {
        let name = |is_oxkeeper| if is_oxkeeper { "oxkeeper" } else { "java" };
        for (index, report) in reports.values().enumerate() {
            let row = &mut answer["members"][index];
            row["implementation"] = json!(report.is_oxkeeper().map(name));
            row["counters"] = json!(report.counters);
        }
    }
    answer
}

/// How many more voters may fail. `None` without a quorum, or if it depends on an oracle or on a
/// voter whose state is unknown.
fn tolerated_failures(
    list: &Membership,
    reports: &BTreeMap<ServerId, MemberReport>,
) -> Option<usize> {
    let role = |id| reports.get(&id).map(|report| &report.role);
    if list.voters().any(|voter| role(voter.id) == Some(&Role::Unknown))
        || matches!(list.quorum, Quorum::Majority { oracle: Some(_) })
    {
        return None;
    }
    let is_up = |id| matches!(role(id), Some(Role::Leader | Role::Follower));
    Configuration::new(list.clone()).ok()?.verifier().tolerated_failures(is_up)
}

/// A standalone server has no `line`.
fn member(id: ServerId, line: Option<&config::Member>, report: &MemberReport) -> Member {
    Member {
        id: id.0,
        address: line.map(ToString::to_string),
        voter: line.is_none_or(|line| line.role == config::Role::Participant),
        role: report.role.clone(),
        zxid: report.zxid,
        lag: None,
        version: report.version.clone(),
        problem: report.problem.clone(),
        is_silent: report.is_silent,
    }
}
