//! `POST /members/transfer-leader` and `POST /members/reconfig`.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use membership::{ChangeRules, View};
use proto::{ErrorCode, Id, Reconfig, ServerId, Zxid};
use rbac::Capability;
use serde::Deserialize;
use serde_json::{Value, json};
use server::control::{Grant, ServerHandle, TransferFailure, super_id};
use tracing::info;
use zab::TransferError;

use crate::authorization::access::Access;
use crate::authorization::routes::Requirement;
use crate::context::Admin;
use crate::http::route_error::RouteError;

const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) const TRANSFER: Requirement =
    Requirement::Capability(Capability::Operate, "leaderTransfer");

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TransferQuery {
    target: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReconfigQuery {
    joining: Option<String>,
    leaving: Option<String>,
    /// The version of the list that the caller has seen.
    version: Option<String>,
    /// Allows a change that takes the vote from most voters.
    #[serde(default)]
    force: bool,
}

pub(crate) async fn transfer_leader(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    query: Result<Query<TransferQuery>, QueryRejection>,
) -> Response {
    let server = admin.server.clone();
    let address = access.address();
    let work = move || {
        let target = query.map_err(bad_request)?.target.map(ServerId);
        require_ensemble(&server)?;
        info!("Leader transfer requested by {address}");
        transfer(&server, target)
    };
    let response = admin.member_changes.answer(&access, work).await;
    if response.status().is_success() {
        admin.overview.forget().await;
    }
    response
}

pub(crate) async fn reconfig(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    query: Result<Query<ReconfigQuery>, QueryRejection>,
) -> Response {
    let server = admin.server.clone();
    let address = access.address();
    // The capability has decided, so the ACL of /zookeeper/config must not. But `openRoot` gives
    // strangers only what the ACLs give them.
    let mut ids = access.ids().to_vec();
    ids.extend(access.grant().filter(|grant| *grant != Grant::OpenRoot).map(|_| super_id()));
    let work = move || change_list(&server, address, &ids, query.map_err(bad_request)?.0);
    admin.member_changes.answer(&access, work).await
}

fn change_list(
    server: &ServerHandle,
    address: IpAddr,
    ids: &[Id],
    ReconfigQuery { joining, leaving, version, force }: ReconfigQuery,
) -> Result<Value, RouteError> {
    require_ensemble(server)?;
    let parse = |text: String| Zxid::parse(&text).ok_or("version is not a number");
    let version = version.map(parse).transpose().map_err(bad_request)?;
    info!("Reconfig requested by {address}: joining {joining:?}, leaving {leaving:?}");
    let change = Reconfig {
        joining: joining.map(Into::into),
        leaving: leaving.map(Into::into),
        new_members: None,
        current_config: version.map_or(-1, |version| version.0),
    };
    if !force {
        keep_most_voters(server, &change)?;
    }
    match server.reconfigure(change, ids, CHANGE_TIMEOUT) {
        Some(ErrorCode::Ok) => Ok(json!({})),
        code => Err(refusal(code.unwrap_or(ErrorCode::ConnectionLoss))),
    }
}

/// Refuses to remove, demote or move most voters at once. Whatever else is wrong with the change,
/// the leader reports.
fn keep_most_voters(server: &ServerHandle, change: &Reconfig<'_>) -> Result<(), RouteError> {
    let view = server.query_core(|peer| peer.member()?.view().cloned()).flatten();
    let ensemble = &server.config().ensemble;
    let Some(view) = view.filter(|_| ensemble.reconfig_enabled) else { return Ok(()) };
    let rules = ChangeRules {
        several_addresses: ensemble.multi_address.enabled,
        standalone_enabled: false,
    };
    // This server may not have seen the end of the last change, or the caller's version.
    let present = view.last_seen();
    let change = Reconfig { current_config: -1, ..change.clone() };
    let Ok(next) = membership::change(&View::new(present.clone(), None), &change, Zxid(0), rules)
    else {
        return Ok(());
    };
    let voters: Vec<_> = present.list().voters().map(|voter| voter.id).collect();
    let lost: Vec<_> =
        voters.iter().filter(|id| !present.keeps_leader(**id, &next)).map(|id| id.0).collect();
    // The only voter can be replaced in no smaller step.
    if lost.len() == 1 || 2 * lost.len() <= voters.len() {
        return Ok(());
    }
    let text = format!(
        "nothing was changed: this would remove, demote or move {} of {} voters. Change one at a \
         time, or pass force=true",
        lost.len(),
        voters.len()
    );
    Err(RouteError::new(StatusCode::CONFLICT, text).with("voters", lost))
}

fn bad_request(error: impl std::fmt::Display) -> RouteError {
    RouteError::new(StatusCode::BAD_REQUEST, error)
}

fn require_ensemble(server: &ServerHandle) -> Result<(), RouteError> {
    let standalone = || RouteError::new(StatusCode::CONFLICT, "this server is standalone");
    server.config().is_distributed().then_some(()).ok_or_else(standalone)
}

/// The response to a failed reconfiguration. 503 says that the caller should look at the list and
/// try again.
fn refusal(code: ErrorCode) -> RouteError {
    let (status, text) = match code {
        ErrorCode::NoAuth => (
            StatusCode::FORBIDDEN,
            "Not authorized: oxkeeper.admin.openRoot does not give this. Authenticate as the super \
             user (DigestAuthenticationProvider.superDigest), or as an identity that may write \
             /zookeeper/config",
        ),
        ErrorCode::ReconfigDisabled => {
            (StatusCode::CONFLICT, "the leader does not have reconfigEnabled=true")
        }
        ErrorCode::BadArguments | ErrorCode::MarshallingError => (
            StatusCode::BAD_REQUEST,
            "the new server list is invalid: a line is malformed, an address is taken, the list has \
             groups, a single voter would remain without standaloneEnabled=false, or it has the \
             first TLS address while Java or an earlier release is connected",
        ),
        ErrorCode::NewConfigNoQuorum => (
            StatusCode::SERVICE_UNAVAILABLE,
            "too few voters of the new list are synchronized with the leader",
        ),
        ErrorCode::BadVersion | ErrorCode::ReconfigInProgress => {
            (StatusCode::SERVICE_UNAVAILABLE, "the server list has changed meanwhile")
        }
        _ => {
            (StatusCode::SERVICE_UNAVAILABLE, "the change was interrupted; its outcome is unknown")
        }
    };
    RouteError::new(status, text).with("code", code.name())
}

fn transfer(server: &ServerHandle, target: Option<ServerId>) -> Result<Value, RouteError> {
    let (previous, leader) = server.transfer_leader(target).map_err(|failure| {
        let status = match failure {
            TransferFailure::Refused {
                why: TransferError::NoLeader | TransferError::Busy, ..
            } => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::CONFLICT,
        };
        RouteError::new(status, failure)
    })?;
    Ok(json!({ "leader": leader.0, "previous": previous.0 }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_list_may_be_due_to_a_tls_address() {
        assert!(refusal(ErrorCode::BadArguments).body.to_string().contains("first TLS address"));
    }
}
