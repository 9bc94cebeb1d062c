//! `POST /access_init`: creates an administrator for a caller who can write to the data directory.

use std::sync::Arc;

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use client::{Options, Session};
use ops::Failure;
use ops::access::proof::{InitRequest, Proof};
use ops::access::{Change, Edit, store};
use serde_json::{Value, json};
use server::control::{HttpCaller, super_id};
use tracing::info;

use crate::context::Admin;
use crate::{Access, Capability, RouteError, json_response};

const BODY_MAX_BYTES: usize = 16 << 10;

pub(crate) async fn post(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    body: Body,
) -> Result<Response, RouteError> {
    let body = to_bytes(body, BODY_MAX_BYTES).await.unwrap_or_default();
    let server = admin.server.clone();
    let redeem = move || {
        let InitRequest { name, password, proof } = serde_json::from_slice(&body).ok()?;
        Proof::redeem(server.snap_dir(), &proof)
            .then(|| (name.clone(), Edit::new(Change::AddAdministrator { name, password })))
    };
    let Ok(Some((name, edit))) = admin.commands.run_blocking(&access, redeem).await else {
        let text = "the proof is not in this server's data directory. Run `oxkeeper access init` \
                    on its host with its dataDir, or without --data-dir as the super user";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text).with("code", "not_administrator"));
    };
    info!(
        "Admin access granted: {} has shown that it can write to the data directory",
        access.address()
    );
    let attempt = access.attempt(Capability::Administer, "accessInit");
    admin.server.access_log().changed(attempt, Some("proved by a file in the data directory"));
    if !access.is_serving() {
        return Err(RouteError::new(StatusCode::SERVICE_UNAVAILABLE, "this server has no leader"));
    }
    let added = async { add(&access, &name, &edit?).await };
    let user =
        added.await.map_err(|failure| RouteError::new(StatusCode::CONFLICT, failure.message))?;
    Ok(json_response(&user))
}

async fn add(access: &Access, name: &str, edit: &Edit) -> Result<Value, Failure> {
    let server = access.server().clone();
    let ids = access.ids().iter().cloned().chain([super_id()]).collect();
    let caller = HttpCaller { ids, ..access.caller() };
    let session = Session { password: admin_types::ADMINISTRATION_PASSWORD, ..Session::default() };
    let options =
        Options::new().resume(session).connector(move || server.connect_as(caller.clone()));
    let (client, _) = options.open("localhost")?;
    store::read(&client).await?.status.require_admin_role("this server")?;
    let stored = store::change(&client, edit, |_| async { Ok(()) }).await?;
    Ok(json!(stored.user(name)?))
}
