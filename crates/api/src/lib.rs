//! The routes of the JSON API that act as a client (`docs/api.md`). They run on the admin thread,
//! behind the server's guards, and call the code of the commands.
//!
//! Invariant: nodes are read and written only through the caller's own client session
//! ([`sessions`]), so no rule of the client port is repeated here.

mod children;
mod clients;
mod delete;
mod diagnosis;
mod error;
mod jobs;
mod limits;
mod locks;
mod node;
mod request;
mod search;
mod sessions;
mod transfer;
mod undelete;
mod walk;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn;
use axum::routing::{get, post, put};

/// The limit of a body: an import, or a node's data in Base64.
const BODY_MAX_BYTES: usize = 32 << 20;

/// What all requests share.
#[derive(Default)]
struct Api {
    sessions: sessions::Sessions,
    jobs: jobs::Jobs,
    diagnosis: diagnosis::Latest,
}

/// The routes, for `Server::start_with_api`.
pub fn routes() -> Router {
    let node = get(node::get).post(node::create).put(node::set).delete(delete::delete);
    Router::new()
        .route("/api/children", get(children::list))
        .route("/api/node", node)
        .route("/api/acl", put(node::set_acl))
        .route("/api/count", get(node::count))
        .route("/api/search", get(search::search))
        .route("/api/export", get(transfer::export))
        .route("/api/import", post(transfer::import))
        .route("/api/undelete", post(undelete::undelete))
        .route("/api/clients", get(clients::list))
        .route("/api/limits", get(limits::list).put(limits::replace))
        .route("/api/recipes", get(locks::find))
        .route("/api/doctor", get(diagnosis::get))
        .layer(DefaultBodyLimit::max(BODY_MAX_BYTES))
        .layer(from_fn(request::limit_time))
        .with_state(Arc::new(Api::default()))
}
