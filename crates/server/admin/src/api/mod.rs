//! The routes of the JSON API that act as a client (`docs/reference/api.md`). They run on the admin
//! thread, behind the server's guards, and call the same libraries as the commands.
//!
//! Invariant: nodes are read and written only through the caller's own client session
//! ([`sessions`]), so no rule of the client port is repeated here. The server only tells where
//! ephemerals are, and which changes it would refuse.

mod acl;
mod children;
mod clients;
mod copy;
mod delete;
mod diagnosis;
mod error;
mod export;
mod incidents;
mod jobs;
mod limits;
mod locks;
mod memory;
mod node;
mod recipe_search;
mod reports;
mod request;
mod search;
mod sessions;
mod step;
mod transfer;
mod traversal;
mod undelete;
mod usage;
mod users;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn;

pub(crate) use self::request::PathQuery;
use crate::Capability::{Administer, Observe, Operate, Restore};
use crate::Requirement::{Capability, Client};
use crate::Routes;

/// The limit of a body: an import, or a node's data in Base64.
const BODY_MAX_BYTES: usize = 32 << 20;

/// What all requests share.
#[derive(Default)]
struct Api {
    sessions: sessions::Sessions,
    jobs: jobs::Jobs,
    diagnosis: diagnosis::Latest,
}

/// The routes that act as a client. They are behind the console's guards.
pub(crate) fn routes() -> Routes {
    Routes::default()
        .route("GET /api/children", Client, children::list)
        .route("GET /api/node", Client, node::get)
        .route("POST /api/node", Client, node::create)
        .route("PUT /api/node", Client, node::set)
        .route("DELETE /api/node", Client, delete::delete)
        .route("PUT /api/acl", Client, acl::set)
        .route("POST /api/copy", Client, copy::copy_subtree)
        .route("POST /api/move", Client, copy::move_subtree)
        .route("GET /api/count", Client, node::count)
        .route("GET /api/search", Client, search::search)
        .route("GET /api/usage", Client, usage::usage)
        .route("GET /api/export", Client, transfer::export)
        .route("POST /api/import", Client, transfer::import)
        .route("POST /api/undelete", Capability(Restore, "undelete"), undelete::undelete)
        .route("GET /api/clients", Capability(Observe, "clients"), clients::list)
        .route("GET /api/events", Capability(Observe, "events"), incidents::events)
        .route("GET /api/slow", Capability(Observe, "slowRequests"), incidents::slow)
        .route("PUT /api/slow", Capability(Operate, "slowThreshold"), incidents::set_threshold)
        .route("GET /api/limits", Client, limits::list)
        .route("PUT /api/limits", Capability(Operate, "limits"), limits::replace)
        .route("GET /api/access", Capability(Administer, "access"), users::list)
        .route("POST /api/access", Capability(Administer, "access"), users::change)
        .route("GET /api/access/explain", Capability(Administer, "access"), users::explain)
        .route("GET /api/access/refusals", Capability(Administer, "access"), users::refusals)
        .route("GET /api/recipes", Client, recipe_search::find)
        .route("GET /api/doctor", Capability(Observe, "doctor"), diagnosis::get)
        .route("GET /api/settings", Capability(Observe, "settings"), diagnosis::settings)
        .map(|router| {
            router
                .layer(DefaultBodyLimit::max(BODY_MAX_BYTES))
                .layer(from_fn(memory::count))
                .layer(from_fn(request::limit_time))
                .with_state(Arc::new(Api::default()))
        })
}
