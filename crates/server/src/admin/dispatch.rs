//! Routes HTTP requests, and runs the snapshot and restore commands.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;

use axum::body::{Body, HttpBody};
use axum::extract::{Query, Request, State};
use axum::http::header::{ALLOW, AUTHORIZATION, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use super::body::{Download, Upload, feed};
use super::commands::{self, Action, Command, PostHandler};
use super::console::{self, browser};
use super::context::{Admin, Caller, CommandRequest};
use super::handle::ServerHandle;
use super::json::{Fields, Json, fields};
use super::{auth, gauges, health, load, log_level, member_changes, member_list, top_paths};
use crate::observe::metrics::{Counter, prometheus};
use crate::observe::snapshot_status::SnapshotFile;

/// How many chunks of an upload are buffered.
const UPLOAD_CHUNKS: usize = 16;
/// The commands that change something without needing credentials.
const CHANGED_BY_GET: [&str; 4] =
    ["connection_stat_reset", "observer_connection_stat_reset", "set_trace_mask", "stat_reset"];
const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";
/// Java replaces the tree of one member, which then diverges from the others.
const NOT_IN_ENSEMBLE: &str = "a running ensemble cannot be restored: stop all its members; on each, \
                               move version-2 out of dataDir and dataLogDir, and run `oxkeeper \
                               restore`, or put the snapshot into a new version-2 in dataDir as \
                               snapshot.<last_zxid in hex>; then start them";

/// The routes of the admin port.
pub(super) fn router(admin: Arc<Admin>, api: Router) -> Router {
    Router::new()
        .route("/livez", get(health::live))
        .route("/readyz", get(health::ready))
        .route("/log_level", get(log_level::get).put(log_level::put))
        .route("/members", get(member_list::list))
        .route("/members/reconfig", post(member_changes::reconfig))
        .route("/members/transfer-leader", post(member_changes::transfer_leader))
        .route("/metrics", get(metrics))
        .route(tenancy::query::ROUTE, get(load::get))
        .route("/changes", get(super::changes::get))
        .route("/top_paths", get(top_paths::top))
        .merge(super::backup::routes())
        .fallback(command)
        .layer(from_fn_with_state(admin.clone(), refuse_foreign_page))
        .merge(console::routes(&admin, api))
        .with_state(admin)
}

/// The routes of the Prometheus provider's own port.
pub(super) fn metrics_router(admin: Arc<Admin>) -> Router {
    Router::new().route("/metrics", get(metrics)).with_state(admin)
}

async fn refuse_foreign_page(
    State(admin): State<Arc<Admin>>,
    request: Request,
    next: Next,
) -> Response {
    let name = request.uri().path().rsplit('/').next().unwrap_or_default();
    let is_change = !request.method().is_safe()
        || commands::find(name).is_some_and(|it| CHANGED_BY_GET.contains(&it.names[0]));
    let headers = request.headers();
    // Snapshots and backups need credentials, but with an open root any will do.
    let shows_nodes = matches!(name, "changes" | "load") || headers.contains_key(AUTHORIZATION);
    let checked = match (is_change, shows_nodes) {
        (true, _) => browser::check_change(&admin.server, headers),
        (_, true) => browser::check_read(&admin.server, headers),
        _ => Ok(()),
    };
    match checked {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    }
}

async fn metrics(State(admin): State<Arc<Admin>>) -> Response {
    let settings = &admin.server.config().metrics.settings;
    let with_process =
        settings.get("exportJvmInfo").is_none_or(|value| value.trim().eq_ignore_ascii_case("true"));
    let page =
        spawn_blocking(move || prometheus::page(gauges::all(&admin.server), with_process)).await;
    match page {
        Ok(page) => ([(CONTENT_TYPE, prometheus::CONTENT_TYPE)], page).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

/// Everything below `admin.commandURL`.
async fn command(
    State(admin): State<Arc<Admin>>,
    Extension(caller): Extension<Caller>,
    request: Request,
) -> Response {
    let prefix = &admin.server.config().admin.command_url;
    let name = match request.uri().path().strip_prefix(prefix.trim_end_matches('/')) {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => rest.trim_start_matches('/'),
        _ => return not_found(prefix),
    };
    let name = name.to_owned();
    match *request.method() {
        Method::GET | Method::HEAD | Method::POST if name.is_empty() => index(prefix),
        Method::GET | Method::HEAD | Method::POST => run(admin, caller, &name, request).await,
        Method::OPTIONS => (StatusCode::OK, [(ALLOW, "GET, HEAD, POST, OPTIONS")]).into_response(),
        Method::TRACE => StatusCode::FORBIDDEN.into_response(),
        _ => StatusCode::METHOD_NOT_ALLOWED.into_response(),
    }
}

fn not_found(prefix: &str) -> Response {
    (StatusCode::NOT_FOUND, format!("not found; the commands are at {prefix}\n")).into_response()
}

fn index(prefix: &str) -> Response {
    let prefix = prefix.trim_end_matches('/');
    let line = |command: &Command| {
        let name = command.names[0];
        format!("<a href=\"{prefix}/{name}\">{name}</a>\n<br/>\n")
    };
    let page: String = commands::ALL.iter().map(line).collect();
    ([(CONTENT_TYPE, "text/html;charset=utf-8")], page).into_response()
}

async fn run(admin: Arc<Admin>, caller: Caller, name: &str, request: Request) -> Response {
    let Some(command) = commands::find(name) else {
        warn!("Unknown command");
        return answer(
            StatusCode::OK,
            name,
            Fields::new(),
            Some(&format!("Unknown command: {name}")),
        );
    };
    let name = command.names[0];
    if command.needs_serving && !admin.server.status().is_serving() {
        return answer(StatusCode::OK, name, Fields::new(), Some(NOT_SERVING));
    }
    if !matches!(command.action, Action::Fields(_)) {
        let caller = caller.forwarded(&admin.server, request.headers());
        let credentials = auth::header(request.headers());
        let address = caller.address;
        if let Err(refusal) = auth::check(&admin.server, credentials, &caller) {
            warn!("Admin command {name} from {address} refused: {}", refusal.text);
            return answer(refusal.status, name, Fields::new(), Some(refusal.text));
        }
    }
    let is_post = request.method() == Method::POST;
    match command.action {
        Action::Fields(handler) if !is_post => {
            run_handler(admin, name, handler, query(&request)).await
        }
        Action::Snapshot if !is_post => snapshot(admin, name, query(&request)).await,
        Action::Post(handler) if is_post => {
            run_post(admin, name, handler, request.into_body()).await
        }
        Action::Restore if is_post => run_restore(admin, name, request.into_body()).await,
        _ => {
            let method = if is_post { "GET" } else { "POST" };
            let text = format!("this command requires {method}");
            let refused = answer(StatusCode::METHOD_NOT_ALLOWED, name, Fields::new(), Some(&text));
            ([(ALLOW, method)], refused).into_response()
        }
    }
}

/// The first value of each parameter.
fn query(request: &Request) -> BTreeMap<String, String> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(request.uri());
    let mut query = BTreeMap::new();
    for (name, value) in pairs.map(|Query(pairs)| pairs).unwrap_or_default() {
        query.entry(name).or_insert(value);
    }
    query
}

/// A command's response. The command's own `error` field keeps its position.
fn answer(status: StatusCode, name: &str, mut data: Fields, error: Option<&str>) -> Response {
    let has_error = data.iter().any(|(name, _)| name == "error");
    data.push(("command".to_owned(), name.into()));
    if !has_error {
        data.push(("error".to_owned(), error.map_or(Json::Null, Json::from)));
    }
    let text = Json::Object(data).to_string();
    (status, [(CONTENT_TYPE, "application/json")], text).into_response()
}

async fn run_handler(
    admin: Arc<Admin>,
    name: &str,
    handler: fn(&CommandRequest<'_>) -> Fields,
    query: BTreeMap<String, String>,
) -> Response {
    let run_handler = move || handler(&CommandRequest { server: &admin.server, query: &query });
    match spawn_blocking(run_handler).await {
        Ok(data) => answer(StatusCode::OK, name, data, None),
        Err(_) => failed(name),
    }
}

async fn run_post(admin: Arc<Admin>, name: &str, handler: PostHandler, body: Body) -> Response {
    const BODY_MAX_BYTES: usize = 4096;
    let Ok(body) = axum::body::to_bytes(body, BODY_MAX_BYTES).await else {
        let text = "the request body is incomplete, or longer than 4096 bytes";
        return answer(StatusCode::BAD_REQUEST, name, Fields::new(), Some(text));
    };
    match spawn_blocking(move || handler(&admin.server, &body)).await {
        Ok((status, data)) => answer(status, name, data, None),
        Err(_) => failed(name),
    }
}

fn failed(name: &str) -> Response {
    answer(StatusCode::INTERNAL_SERVER_ERROR, name, Fields::new(), None)
}

/// Checks the settings that `snapshot` and `restore` require; the error is the response.
fn check_enabled(admin: &Admin, name: &str, is_enabled: bool) -> Result<(), Response> {
    let refuse = |status| Err(answer(status, name, Fields::new(), None));
    if !is_enabled {
        warn!("The {name} command is disabled; set zookeeper.admin.{name}.enabled=true");
        return refuse(StatusCode::SERVICE_UNAVAILABLE);
    }
    if !admin.server.config().storage.serialize_last_processed_zxid {
        warn!("The {name} command requires zookeeper.serializeLastProcessedZxid.enabled=true");
        return refuse(StatusCode::INTERNAL_SERVER_ERROR);
    }
    Ok(())
}

async fn snapshot(admin: Arc<Admin>, name: &str, query: BTreeMap<String, String>) -> Response {
    let metrics = admin.server.metrics();
    let is_enabled = admin.server.config().admin.snapshot_enabled;
    if let Err(refusal) = check_enabled(&admin, name, is_enabled) {
        return refusal;
    }
    if !admin.snapshots.allows() {
        metrics.count(Counter::SnapshotRateLimitedCount, 1);
        return answer(StatusCode::TOO_MANY_REQUESTS, name, Fields::new(), None);
    }
    let is_streaming =
        query.get("streaming").is_none_or(|value| value.eq_ignore_ascii_case("true"));
    let worker = admin.clone();
    let written = spawn_blocking(move || take_and_open(&worker.server)).await;
    match written.unwrap_or_else(|error| Err(error.to_string())) {
        Ok((written, file, length_bytes)) => {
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
            metrics.count(Counter::SnapshotErrorCount, 1);
            failed(name)
        }
    }
}

/// Takes a snapshot and opens it, so that a purge cannot interrupt the download.
fn take_and_open(server: &ServerHandle) -> Result<(SnapshotFile, File, u64), String> {
    let written = server.take_snapshot()?;
    let opened = File::open(&written.path).and_then(|file| {
        let length_bytes = file.metadata()?.len();
        Ok((file, length_bytes))
    });
    let (file, length_bytes) =
        opened.map_err(|error| format!("cannot read {}: {error}", written.path.display()))?;
    Ok((written, file, length_bytes))
}

async fn run_restore(admin: Arc<Admin>, name: &str, body: Body) -> Response {
    let metrics = admin.server.metrics();
    let is_enabled = admin.server.config().admin.restore_enabled;
    if let Err(refusal) = check_enabled(&admin, name, is_enabled) {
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
        metrics.count(Counter::RestoreRateLimitedCount, 1);
        return answer(StatusCode::TOO_MANY_REQUESTS, name, Fields::new(), None);
    }
    let (to, chunks) = mpsc::channel(UPLOAD_CHUNKS);
    let restorer = admin.clone();
    let work = spawn_blocking(move || restorer.server.restore(Box::new(Upload::new(chunks))));
    feed(body, to).await;
    match work.await.unwrap_or_else(|error| Err(error.to_string())) {
        Ok(zxid) => answer(StatusCode::OK, name, fields([("last_zxid", zxid.0.into())]), None),
        Err(error) => {
            warn!("Restore failed: {error}");
            info!("The data tree is unchanged");
            metrics.count(Counter::RestoreErrorCount, 1);
            failed(name)
        }
    }
}
