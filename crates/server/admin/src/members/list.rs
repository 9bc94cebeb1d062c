//! `GET /members`: every server of the list, with its role and its health.

use std::sync::Arc;

use admin_types::members::{List, Member, Role};
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use config::{Membership, Quorum};
use membership::Configuration;
use proto::ServerId;
use serde_json::{Value, json};
use server::control::{Entrance, ServerHandle};

use super::survey::{own_list, survey};
use crate::authorization::access::Access;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};

/// Another member is told only about this one.
pub(crate) async fn list(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    if access.entrance() == Entrance::Member {
        return admin.commands.answer(&access, move || Ok(json!(own_list(&server)))).await;
    }
    let _slot = admin.member_lists.acquire(&access).await;
    match survey(&server, Some(&access)).await {
        Ok(survey) => json_response(&to_json(&server, &survey.list)),
        Err(error) => RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error).into_response(),
    }
}

pub(crate) fn to_json(server: &ServerHandle, list: &List) -> Value {
    let servers = server.status().members();
    let tolerated =
        if list.standalone { Some(0) } else { list.leader.and(tolerated_failures(&servers, list)) };
    // These fields are not in `List`, because `member list --json` prints all of that.
    let mut answer = json!(list);
    answer["quorum_size"] =
        json!((!list.has_special_quorum).then(|| servers.voters().count() / 2 + 1));
    answer["tolerated_failures"] = json!(tolerated);
    answer
}

/// How many more voters may fail. `None` without a quorum, or if it depends on an oracle or on a
/// voter whose state is unknown.
fn tolerated_failures(servers: &Membership, list: &List) -> Option<usize> {
    if list.members.iter().any(|member| member.voter && member.role == Role::Unknown)
        || matches!(servers.quorum, Quorum::Majority { oracle: Some(_) })
    {
        return None;
    }
    let is_up = |id: ServerId| list.member(id.0).is_some_and(Member::is_up);
    Configuration::new(servers.clone()).ok()?.verifier().tolerated_failures(is_up)
}
