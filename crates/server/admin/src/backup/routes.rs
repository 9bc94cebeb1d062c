//! The routes behind `oxkeeper backup` and `undelete`. They pass on snapshots and transactions
//! unfiltered, so they need the capability `backup`. Trees are rebuilt by the commands.
//!
//! | route | answer |
//! | --- | --- |
//! | `/backup/status` | JSON: ids, clocks, last zxid, snapshots, client port |
//! | `/backup/snapshot[?zxid=]` | a frame with a JSON description, then the file; by default a current one |
//! | `/backup/log?after=[&follow=true]` | a frame for each transaction, and heartbeats |
//! | `POST /backup/report?time=` | none; the backup has stored all before that heartbeat |
//!
//! A frame is a 32-bit length and that many bytes. A heartbeat has 8: the time, in ms, at which the
//! server had applied nothing that was not sent before it. Empty frames may precede a description.

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use admin_types::txn_header;
use axum::Extension;
use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use history::Record;
use proto::Zxid;
use rbac::Capability;
use serde::Deserialize;
use serde_json::json;
use server::control::{PROCESS_ID, ServerHandle, wall_ms};
use storage::vfs::{OpenMode, OsVfs};
use storage::{NamedFile, StateFile};
use tracing::info;

use super::snapshots;
use crate::authorization::access::Access;
use crate::authorization::routes::{Requirement, Routes};
use crate::context::Admin;
use crate::http::route_error::RouteError;
use crate::http::stream::StreamWriter;

const BINARY: &str = "application/octet-stream";
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);
/// How often an empty frame is sent while a snapshot is written: well below the read timeout of the
/// commands.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct Parameters {
    zxid: Option<String>,
    after: Option<String>,
    #[serde(default)]
    follow: bool,
    /// A time in ms since 1970. `status` gives the position at it, and `report` has stored all
    /// before it.
    time: Option<i64>,
    /// Lists only the snapshots from which the log has no gap, for which all of it is read.
    #[serde(default)]
    gapless: bool,
}

type Outcome = Result<(), RouteError>;
type Handler = fn(&Admin, &Parameters, &mut StreamWriter) -> Outcome;

pub(crate) fn routes() -> Routes<Arc<Admin>> {
    let backup = |operation| Requirement::Capability(Capability::Backup, operation);
    let stream = |handler: Handler| {
        move |State(admin), Extension(access), uri| respond(admin, access, uri, handler)
    };
    Routes::default()
        .route("GET /backup/status", backup("backupStatus"), stream(status))
        .route("GET /backup/snapshot", backup("backupSnapshot"), stream(snapshot))
        .route("GET /backup/log", backup("backupLog"), stream(log))
        .route("POST /backup/report", backup("backupReport"), report)
}

async fn report(State(admin): State<Arc<Admin>>, uri: Uri) -> Result<StatusCode, RouteError> {
    let time_ms =
        Query::<Parameters>::try_from_uri(&uri).ok().and_then(|parameters| parameters.time);
    let invalid = || RouteError::new(StatusCode::BAD_REQUEST, "time must be in ms since 1970");
    admin.server.report_backup(time_ms.ok_or_else(invalid)?);
    Ok(StatusCode::NO_CONTENT)
}

async fn respond(admin: Arc<Admin>, access: Access, uri: Uri, handler: Handler) -> Response {
    let admitted = admin.server.history().applied().map_err(RouteError::from).and_then(|_| {
        Query::<Parameters>::try_from_uri(&uri)
            .map_err(|error| RouteError::new(StatusCode::BAD_REQUEST, error))
    });
    match admitted {
        Ok(Query(parameters)) => {
            let worker = admin.clone();
            admin.transfers.respond(&access, move |out| handler(&worker, &parameters, out)).await
        }
        Err(error) => error.into_response(),
    }
}

fn status(admin: &Admin, parameters: &Parameters, out: &mut StreamWriter) -> Outcome {
    let server = &admin.server;
    let history = server.history();
    let position = match parameters.time.map(|time| history.zxid_before(time.saturating_add(1))) {
        None | Some(Err(history::Error::Purged { .. })) => None,
        Some(position) => Some(position?.to_string()),
    };
    let oldest = if parameters.gapless { history.oldest()? } else { Zxid::ZERO };
    let applied = history.applied()?;
    let files = snapshots(server)?;
    let first = files.iter().rposition(|file| file.zxid <= oldest).unwrap_or(0);
    let usable = files[first..].iter().filter(|file| file.zxid <= applied);
    let state = StateFile::open(Arc::new(OsVfs), server.snap_dir()).map_err(unreadable)?.1;
    let ensemble = state.filter(|state| state.is_confirmed).map(|state| state.ensemble);
    let is_standalone = !server.config().is_distributed();
    // A server with a full disk is still backed up.
    let history_id = is_standalone.then(|| server.history_id().ok());
    let mismatch = server.tree().first_digest_mismatch().map(|mismatch| mismatch.zxid.to_string());
    let answer = json!({
        "ensemble": ensemble.map(|id| format!("{id:016x}")),
        "history": history_id.flatten(),
        "is_standalone": is_standalone,
        "digest_mismatch": mismatch,
        "clock": {
            "time_ms": wall_ms(),
            "process": PROCESS_ID.map(|id| format!("{id:016x}")),
            "uptime_ms": server.uptime_ms(),
        },
        "applied": applied.to_string(),
        "snapshots": usable.map(|file| file.zxid.to_string()).collect::<Vec<_>>(),
        // A running `oxkeeper backup` of the preceding release requires these two, and ignores them.
        "client_port": server.client_port(),
        "has_session": false,
        "position": position,
    });
    out.begin("application/json", &[]);
    Ok(writeln!(out, "{answer}")?)
}

fn snapshot(admin: &Admin, parameters: &Parameters, out: &mut StreamWriter) -> Outcome {
    let server = &admin.server;
    let (NamedFile { zxid, path, .. }, mut file, header) = match &parameters.zxid {
        None => {
            let (named, file) = open_current(admin, out)?;
            info!("Sending the snapshot at {} to a backup", named.zxid);
            let header = server.history().header(named.zxid);
            (named, file, header)
        }
        Some(text) => {
            let zxid = zxid("zxid", text)?;
            let gone = || RouteError::new(StatusCode::GONE, format!("no snapshot is at {zxid}"));
            let named = snapshots(server)?.into_iter().find(|file| file.zxid == zxid);
            let named = named.ok_or_else(gone)?;
            // A purge cannot interrupt the download of an open file.
            let file = File::open(&named.path)?;
            (named, file, None)
        }
    };
    // A purge spares the logs after a snapshot that is open through this file system.
    let _held = server.history().files().vfs.open(&path, OpenMode::Read).ok();
    let description = json!({
        "zxid": zxid.to_string(),
        "name": path.file_name().map(|name| name.to_string_lossy()),
        "bytes": file.metadata()?.len(),
        "taken_ms": wall_ms(),
        "txn_header": header.as_ref().map(txn_header::to_hex),
        "tree_digest": server.history().files().stated_digest(zxid),
        "txn_time_ms": header.map(|header| header.time_ms),
    });
    out.begin(BINARY, &[]);
    write_frame(out, description.to_string().as_bytes())?;
    io::copy(&mut file, out)?;
    Ok(())
}

fn open_current(admin: &Admin, out: &mut StreamWriter) -> Result<(NamedFile, File), RouteError> {
    let (done, result) = mpsc::channel();
    thread::scope(|scope| {
        let take = move || drop(done.send(admin.backup_snapshots.open(&admin.server)));
        thread::Builder::new().name("admin-snapshot".to_owned()).spawn_scoped(scope, take)?;
        let taken = loop {
            match result.recv_timeout(KEEP_ALIVE_INTERVAL) {
                Ok(taken) => break taken,
                Err(RecvTimeoutError::Disconnected) => break Err(snapshots::OpenError::Panicked),
                Err(RecvTimeoutError::Timeout) => write_frame(out, &[]).and(out.flush())?,
            }
        };
        taken.map_err(|cause| {
            let text = format!("cannot take a snapshot: {cause}");
            RouteError::new(StatusCode::SERVICE_UNAVAILABLE, text)
        })
    })
}

fn log(admin: &Admin, parameters: &Parameters, out: &mut StreamWriter) -> Outcome {
    let server = &admin.server;
    let after = zxid("after", parameters.after.as_deref().unwrap_or_default())?;
    let history = server.history();
    history.catch_up_with_log();
    let mut reader = history.txns(after)?;
    let headers = match history.record_at(after) {
        Record::Known(header) => vec![("txn-header", txn_header::to_hex(&header))],
        // No header equals this, so the backup command of any release refuses.
        Record::Replaced => vec![("txn-header", "replaced".to_owned())],
        Record::Missing => {
            let files = history.files();
            let digests = files
                .snapshot_digests(after)
                .map(|digests| ("tree-digests", json!(digests).to_string()));
            let write = files.last_write_at(after).map(|zxid| ("last-write", zxid.to_string()));
            digests.into_iter().chain(write).collect()
        }
    };
    let mut frames = Vec::new();
    loop {
        // The time comes first, so that the heartbeat claims no more than is true.
        let began = Instant::now();
        let time_ms = wall_ms();
        let applied = history.applied()?;
        loop {
            let count = reader.read(&mut |_, txn| drop(write_frame(&mut frames, txn)))?;
            out.begin(BINARY, &headers);
            out.write_all(&frames)?;
            frames.clear();
            if reader.position() >= applied {
                break;
            }
            if count == 0 {
                // The local log lags behind the quorum.
                thread::sleep(Duration::from_millis(5));
            }
        }
        write_frame(out, &time_ms.to_be_bytes())?;
        if !parameters.follow {
            return Ok(());
        }
        out.flush()?;
        thread::sleep(HEARTBEAT_INTERVAL.saturating_sub(began.elapsed()));
    }
}

fn write_frame(out: &mut impl Write, content: &[u8]) -> io::Result<()> {
    out.write_all(&(content.len() as u32).to_be_bytes())?;
    out.write_all(content)
}

fn snapshots(server: &ServerHandle) -> Result<Vec<NamedFile>, RouteError> {
    snapshots::list(server).map_err(unreadable)
}

fn unreadable(error: storage::Error) -> RouteError {
    history::Error::from(error).into()
}

fn zxid(name: &str, text: &str) -> Result<Zxid, RouteError> {
    let invalid = || format!("{name} must be a zxid, in decimal or in hex after 0x");
    Zxid::parse(text).ok_or_else(|| RouteError::new(StatusCode::BAD_REQUEST, invalid()))
}
