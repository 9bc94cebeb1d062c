//! `/api/access`: users and roles, as `oxkeeper user`, `role` and `access` have them.

use std::sync::Arc;
use std::time::Duration;

use admin_types::routes::ACCESS_STATUS;
use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use client::Server;
use futures_util::future::join_all;
use ops::access::report::{self, ServerRefusals};
use ops::access::store::{self, Stored};
use ops::access::{Edit, Plan};
use ops::{Failure, FailureKind};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use crate::api::Api;
use crate::api::error::{Error, Result};
use crate::api::jobs::on_thread;
use crate::api::request::{Caller, NodePath, parse_body};
use crate::members::forward;
use crate::{Access, MemberPort, json_response};

/// A member that takes longer is marked, and the others are shown.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Far above any change, and far below what a request to the leader may carry.
const BODY_MAX_BYTES: usize = 64 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeQuery {
    #[serde(default)]
    confirm: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExplainQuery {
    user: Option<String>,
    path: NodePath,
}

pub(crate) async fn list(caller: Caller) -> Result {
    respond(&store::read(&caller.client).await.map_err(to_error)?)
}

pub(crate) async fn change(
    caller: Caller,
    Query(query): Query<ChangeQuery>,
    body: Bytes,
) -> Result {
    if body.len() > BODY_MAX_BYTES {
        let text = format!("a change has at most {BODY_MAX_BYTES} bytes");
        return Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text));
    }
    let change = parse_body(&body)?;
    let edit = on_thread(move || Edit::new(change).map_err(to_error)).await?;
    let agree = |Plan { text, .. }| {
        let refusal = Failure::new(text).with_kind(FailureKind::NeedsConfirmation);
        std::future::ready(if query.confirm { Ok(()) } else { Err(refusal) })
    };
    respond(&store::change(&caller.client, &edit, agree).await.map_err(to_error)?)
}

pub(crate) async fn explain(caller: Caller, Query(query): Query<ExplainQuery>) -> Result {
    let document = store::read(&caller.client).await.map_err(to_error)?.document;
    let user = query.user.as_deref().filter(|user| !user.is_empty());
    let explained = report::explain(&caller.client, &document, user, &query.path);
    Ok(json_response(&json!(explained.await.map_err(to_error)?)))
}

pub(crate) async fn refusals(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
) -> Result {
    let own = access.clone();
    let members = on_thread(move || Ok(own.member_ports())).await?;
    let servers = join_all(members.iter().map(|member| ask(&api, &access, member))).await;
    Ok(json_response(&json!({ "servers": servers })))
}

async fn ask(api: &Api, access: &Access, member: &MemberPort) -> ServerRefusals {
    let host = member.host.clone();
    let address = member.port.map_or(host.clone(), |port| Server { host, port }.to_string());
    if !member.is_own {
        match forward::report(access, member.id, ACCESS_STATUS, None).await {
            Err(error) if forward::needs_client_port(&error) => {}
            status => {
                let status = status.map_err(|error| error.message());
                return ServerRefusals::new(Some(member.id), address, status);
            }
        }
    }
    let asking = async {
        let client = match member.port {
            _ if member.is_own => {
                api.sessions.local(access).await.map_err(|_| "it is not serving")?
            }
            None => return Err("its client port is not in the server list".to_owned()),
            Some(_) => {
                api.sessions.remote(access, member, &address).map_err(|error| error.to_string())?
            }
        };
        report::status(&client).await.map_err(|failure| failure.message)
    };
    let late = |_| Err(format!("no answer within {} s", TIMEOUT.as_secs()));
    let status = timeout(TIMEOUT, asking).await.unwrap_or_else(late);
    ServerRefusals::new(Some(member.id), address, status)
}

fn respond(stored: &Stored) -> Result {
    let mut value = json!(stored.summary());
    value["users"] = json!(stored.users());
    value["roles"] = json!(stored.roles());
    Ok(json_response(&value))
}

fn to_error(failure: Failure) -> Error {
    let Some(kind) = failure.kind.clone() else { return failure.into() };
    let status = match kind {
        FailureKind::BadRequest => StatusCode::BAD_REQUEST,
        FailureKind::NoPermission => StatusCode::FORBIDDEN,
        FailureKind::NotFound => StatusCode::NOT_FOUND,
        _ => StatusCode::CONFLICT,
    };
    Error::new(status, failure.message).with("code", kind.name())
}
