//! `GET /examination`: what the members tell `oxkeeper doctor`, without four-letter words.

use std::sync::Arc;

use admin_types::examination::{Examination, ROUTE, SelfReport};
use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use server::control::{ServerHandle, wall_ms};
use tokio::task::spawn_blocking;

use crate::authorization::access::Access;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};
use crate::members::survey::ask_others;

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Result<Response, RouteError> {
    let _slot = admin.member_lists.acquire(&access).await;
    Ok(json_response(&json!(gather(&access).await?)))
}

/// The report of this server, and those of the members that may be asked in the caller's name.
pub(crate) async fn gather(access: &Access) -> Result<Examination, RouteError> {
    let server = access.server().clone();
    let own = spawn_blocking(move || own_report(&server));
    let (own, others) = tokio::join!(own, ask_others::<Examination>(access, ROUTE));
    let mut all = Examination { reports: vec![own?], ..Examination::default() };
    for (id, answer) in others {
        match answer {
            Ok(theirs) => all.reports.extend(theirs.reports),
            Err(cause) => drop(all.missing.insert(id, cause)),
        }
    }
    Ok(all)
}

fn own_report(server: &Arc<ServerHandle>) -> SelfReport {
    let is_serving = server.status().is_serving();
    let protection = is_serving.then(|| diagnosis::evidence::protection_of(&server.tree()));
    SelfReport {
        time_ms: wall_ms(),
        words: server.state_words(),
        ports: server.ports_line(false),
        settings: server.settings(),
        protection,
    }
}
