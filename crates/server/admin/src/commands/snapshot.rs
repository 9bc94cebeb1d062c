//! The admin command `snapshot`: takes one and streams it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use axum::body::Body;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use server::control::{AdminCounter, ServerHandle, SnapshotError, SnapshotFile};
use tokio::task::{JoinError, spawn_blocking};
use tracing::warn;

use super::json::Fields;
use super::response::{answer, failed};
use crate::context::Admin;
use crate::http::body::Download;

/// A new snapshot that is open for its download.
struct Opened {
    written: SnapshotFile,
    file: File,
    length_bytes: u64,
}

/// Why the command has no snapshot to send.
#[derive(Debug, thiserror::Error)]
enum TakeError {
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error("cannot read {}: {error}", .path.display())]
    Open { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Thread(JoinError),
}

/// Checks the setting that `snapshot` and `restore` require; the error is the response.
pub(super) fn check_last_zxid(admin: &Admin, name: &str) -> Result<(), Response> {
    if !admin.server.config().storage.serialize_last_processed_zxid {
        warn!("The {name} command requires zookeeper.serializeLastProcessedZxid.enabled=true");
        return Err(failed(name));
    }
    Ok(())
}

pub(super) async fn run(
    admin: Arc<Admin>,
    name: &str,
    query: BTreeMap<String, String>,
) -> Response {
    if let Err(refusal) = check_last_zxid(&admin, name) {
        return refusal;
    }
    if !admin.snapshots.allows() {
        admin.server.count(AdminCounter::SnapshotRateLimited);
        return answer(StatusCode::TOO_MANY_REQUESTS, name, Fields::new(), None);
    }
    let is_streaming =
        query.get("streaming").is_none_or(|value| value.eq_ignore_ascii_case("true"));
    let worker = admin.clone();
    let written = spawn_blocking(move || take_and_open(&worker.server)).await;
    match written.unwrap_or_else(|error| Err(TakeError::Thread(error))) {
        Ok(Opened { written, file, length_bytes }) => {
            let headers = [
                ("last_zxid", written.zxid.to_string()),
                ("snapshot_size", length_bytes.to_string()),
            ];
            let body = if is_streaming {
                let body = Body::new(Download::new(file, length_bytes));
                ([(CONTENT_TYPE, "application/octet-stream")], body).into_response()
            } else {
                answer(StatusCode::OK, name, Fields::new(), None)
            };
            (headers, body).into_response()
        }
        Err(error) => {
            warn!("The {name} command failed: {error}");
            admin.server.count(AdminCounter::SnapshotError);
            failed(name)
        }
    }
}

/// Takes a snapshot and opens it, so that a purge cannot interrupt the download.
fn take_and_open(server: &ServerHandle) -> Result<Opened, TakeError> {
    let written = server.take_snapshot()?;
    let opened = File::open(&written.path).and_then(|file| {
        let length_bytes = file.metadata()?.len();
        Ok((file, length_bytes))
    });
    let (file, length_bytes) =
        opened.map_err(|error| TakeError::Open { path: written.path.clone(), error })?;
    Ok(Opened { written, file, length_bytes })
}
