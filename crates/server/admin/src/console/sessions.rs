//! `GET /api/session` and `GET /api/client`: the caller, and another client.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{Query, State};
use axum::response::Response;
use config::ConsoleMode;
use peer::auth::primary_ids;
use rbac::Capability;
use serde_json::json;

use crate::authorization::access::Access;
use crate::changes;
use crate::context::Admin;
use crate::http::route_error::json_response;
use crate::sessions::SessionQuery;

const EPHEMERALS_MAX: usize = 1000;

pub(super) async fn own(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = &admin.server;
    let config = admin.server.config();
    let mode = server.reloadable().console_mode;
    let users = primary_ids(access.ids()).filter(|id| matches!(id.scheme(), "digest" | "x509"));
    let identities = users.map(|id| format!("{}:{}", id.scheme(), server.rules().user_name(id)));
    let needs_login = access.admit_to_nodes().is_err_and(|denial| denial.is_unauthenticated());
    let is_administrator = access.authorize(Capability::Observe).is_ok();
    let capabilities = Capability::GRANTABLE
        .into_iter()
        .filter(|capability| access.authorize(*capability).is_ok());
    let has_actions = mode == ConsoleMode::ReadWrite && config.is_distributed();
    json_response(&json!({
        "mode": mode.name(),
        "server": config.ensemble.my_id.map_or(0, |id| id.0),
        "standalone": !config.is_distributed(),
        "serving": access.is_serving(),
        "version": server.version().name,
        "address": access.address().to_string(),
        "identities": identities.collect::<Vec<_>>(),
        "sign_in_required": needs_login,
        "administrator": is_administrator,
        "open_root": is_administrator && server.is_root_open(),
        "may_transfer": has_actions && access.authorize(Capability::Operate).is_ok(),
        "may_administer": access.authorize(Capability::Administer).is_ok(),
        "capabilities": Vec::from_iter(capabilities.map(Capability::name)),
        "history": changes::require_enabled(server).is_ok(),
    }))
}

pub(super) async fn other(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    Query(query): Query<SessionQuery>,
) -> Response {
    let server = admin.server.clone();
    let caller = access.clone();
    admin.commands.answer(&caller, move || {
        let session = query.id()?;
        let tree = server.tree();
        let mut paths = BTreeSet::new();
        tree.each_ephemeral(session, |path, _| {
            if paths.len() == EPHEMERALS_MAX {
                return;
            }
            // A name is known to those who may list its parent.
            let parent = proto::path::parent(path).unwrap_or_default();
            if tree.find(parent).is_some_and(|id| access.may_read(parent, tree.node(id).acl())) {
                paths.insert(path.to_owned());
            }
        });
        let count = tree.ephemeral_count_of(session);
        Ok(json!({ "session": session.to_string(), "ephemerals": paths, "ephemeral_count": count }))
    })
    .await
}
