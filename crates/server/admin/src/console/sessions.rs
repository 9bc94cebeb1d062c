//! `GET /api/session` and `GET /api/client`: the caller, and another client.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{Query, State};
use axum::response::Response;
use config::ConsoleMode;
use ops::subtree::path::is_within;
use peer::auth::primary_ids;
use proto::{Id, perms};
use rbac::Capability;
use serde::Deserialize;
use serde_json::json;
use server::control::super_id;
use tree::NodeId;

use crate::authorization::access::Access;
use crate::changes;
use crate::context::Admin;
use crate::http::route_error::json_response;
use crate::sessions::SessionQuery;

const EPHEMERALS_MAX: usize = 1000;
/// How many children of an unreadable root are tried as the caller's homes.
const HOMES_TRIED: usize = 1000;
const HOMES_MAX: usize = 100;

#[derive(Deserialize)]
pub(super) struct OwnQuery {
    /// Say whether anything knows the caller's password.
    #[serde(default)]
    verify: bool,
}

pub(super) async fn own(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    Query(query): Query<OwnQuery>,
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
    let sees_nodes = access.is_serving() && !needs_login;
    let mut answer = json!({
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
        "homes": if sees_nodes { homes(&access) } else { Vec::new() },
    });
    if query.verify {
        answer["login_known"] = (!needs_login && is_login_known(&access)).into();
    }
    json_response(&answer)
}

/// The highest nodes that a role or an ACL opens to this caller, if it may not read the root.
fn homes(access: &Access) -> Vec<String> {
    let rules = access.server().rules();
    let table = rules.access.table();
    let tree = access.server().tree();
    if access.may_read("/", tree.node(NodeId::ROOT).acl()) {
        return Vec::new();
    }
    let children = tree.child_ids(NodeId::ROOT).take(HOMES_TRIED);
    let children = children.map(|id| format!("/{}", tree.node(id).name()));
    let granted = table.document().granted_paths().into_iter().map(str::to_owned);
    let mut homes: Vec<String> = Vec::new();
    for path in BTreeSet::from_iter(granted.chain(children)) {
        let Some(acl) = tree.find(&path).map(|id| tree.node(id).acl()) else { continue };
        // The name of a node that is open to all is known only to those who may list its parent.
        let is_own = access.may_read(&path, acl) && !rules.allows(&path, acl, perms::READ, &[]);
        if is_own && homes.len() < HOMES_MAX && !homes.iter().any(|home| is_within(&path, home)) {
            homes.push(path);
        }
    }
    homes
}

/// Any name and password are an identity. They mean something only to the super user's digest, a stored
/// user or an ACL.
fn is_login_known(access: &Access) -> bool {
    let server = access.server();
    let table = server.rules().access.table();
    let is_in_acl = |id: &Id| id.scheme() == "digest" && server.tree().has_acl_for(id);
    let mut ids = access.password_ids().iter();
    ids.any(|id| *id == super_id() || table.password_user(id).is_some() || is_in_acl(id))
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
