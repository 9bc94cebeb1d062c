//! The admin command `restore`: replaces a standalone server's tree with an uploaded snapshot.

use std::io;
use std::sync::Arc;

use axum::body::{Body, HttpBody};
use axum::http::StatusCode;
use axum::response::Response;
use server::control::{AdminCounter, RestoreError};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use super::json::{Fields, fields};
use super::response::{answer, failed};
use super::snapshot::check_last_zxid;
use crate::context::Admin;
use crate::http::body::{Upload, feed};

/// How many chunks of an upload are buffered.
const UPLOAD_CHUNKS: usize = 16;
/// The refusal in an ensemble. Java replaces the tree of one member, which then diverges from the
/// others.
const NOT_IN_ENSEMBLE: &str = "a running ensemble cannot be restored: stop all its members; on each, \
                               move version-2 out of dataDir and dataLogDir, and run `oxkeeper \
                               restore`, or put the snapshot into a new version-2 in dataDir as \
                               snapshot.<last_zxid in hex>; then start them";

pub(super) async fn run(admin: Arc<Admin>, name: &str, body: Body) -> Response {
    if let Err(refusal) = check_last_zxid(&admin, name) {
        return refusal;
    }
    if admin.server.config().is_distributed() {
        return answer(StatusCode::CONFLICT, name, Fields::new(), Some(NOT_IN_ENSEMBLE));
    }
    if body.is_end_stream() {
        warn!("The {name} command requires a snapshot as the request body");
        return answer(StatusCode::BAD_REQUEST, name, Fields::new(), None);
    }
    if !admin.restores.allows() {
        admin.server.count(AdminCounter::RestoreRateLimited);
        return answer(StatusCode::TOO_MANY_REQUESTS, name, Fields::new(), None);
    }
    let (to, chunks) = mpsc::channel(UPLOAD_CHUNKS);
    let restorer = admin.clone();
    let upload = Box::new(Upload::new(chunks));
    let work = spawn_blocking(move || restorer.server.restore(upload));
    feed(body, to).await;
    match work.await.unwrap_or_else(|error| Err(RestoreError::Thread(io::Error::other(error)))) {
        Ok(zxid) => answer(StatusCode::OK, name, fields([("last_zxid", zxid.0.into())]), None),
        Err(error) => {
            warn!("Restore failed: {error}");
            info!("The data tree is unchanged");
            admin.server.count(AdminCounter::RestoreError);
            failed(name)
        }
    }
}
