//! `GET /api/export` and `POST /api/import`, in the shell's format.

use std::io;

use axum::body::{Body, Bytes};
use axum::extract::Query;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use config::text::LineReader;
use futures_util::{StreamExt, stream};
use history::Reservation;
use ops::Fingerprint;
use ops::subtree::path::{OWN_NODES, is_within};
use ops::subtree::{Difference, Import, Imported, Record};
use rbac::Coverage;
use serde::Deserialize;
use serde_json::json;
use tokio::task::yield_now;

use crate::api::error::{Error, Result};
use crate::api::export::Export;
use crate::api::jobs::{on_thread, to_completion};
use crate::api::memory::{names_bytes, parents_bytes, parsed_bytes, request_bytes};
use crate::api::request::{Caller, NodePath, PATHS_SHOWN, PathQuery};
use crate::json_response;

/// An error within the first chunk is the response; a later one aborts it.
const FIRST_CHUNK_BYTES: usize = 1 << 20;
const CHUNK_BYTES: usize = 128 << 10;
/// An export sorts whole lists of children in the server's memory.
const EXPORT_NODES_MAX: i32 = 500_000;
/// How many records an import or its dry run has in flight, and how much of their data.
const WINDOW: usize = 256;
const WINDOW_DATA_BYTES: usize = 4 << 20;
/// The data and ACL of a record are also in its request and in the send buffer.
const RECORD_COPIES: usize = 3;
/// No memory is reserved for the paths of a preview.
const SHOWN_PATH_MAX_BYTES: usize = 1000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportQuery {
    path: NodePath,
    #[serde(default)]
    overwrite: bool,
    #[serde(default)]
    dry_run: bool,
    /// Go on although the import opens protected nodes.
    #[serde(default)]
    confirm: bool,
    /// The `plan` of a dry run.
    plan: Option<String>,
}

/// What a dry run has found.
#[derive(Default)]
struct Preview {
    created: Vec<String>,
    overwritten: Vec<String>,
    fingerprint: Fingerprint,
}

impl Preview {
    fn add(&mut self, caller: &Caller, path: &str, difference: Difference) {
        let paths = if difference == Difference::Missing {
            &mut self.created
        } else {
            let revision = caller.access.peek(path).map(|(stat, _)| (stat.mzxid, stat.aversion));
            self.fingerprint.add((path, revision));
            &mut self.overwritten
        };
        if paths.len() < PATHS_SHOWN {
            paths.push(path[..path.floor_char_boundary(SHOWN_PATH_MAX_BYTES)].to_owned());
        }
    }
}

/// A body that can be imported.
struct Checked {
    nodes: usize,
    is_granted: bool,
    /// The first node whose ACL the server has hidden in part from the exporting client.
    first_masked: Option<String>,
    /// For the import.
    _memory: Reservation,
}

/// The most that an import holds at once, besides its body.
#[derive(Default)]
struct ImportMemory {
    records: usize,
    /// What the current group of [`WINDOW`] records takes, and the largest group.
    group: GroupBytes,
    largest: GroupBytes,
    largest_value: usize,
    /// A node with children or a counter can cause a warning.
    warning_bytes: usize,
    previous_path: String,
}

#[derive(Default)]
struct GroupBytes {
    data: usize,
    other: usize,
}

pub(crate) async fn export(caller: Caller, Query(PathQuery { path }): Query<PathQuery>) -> Result {
    let nodes = caller.client.all_children_number(&path).await?;
    if nodes >= EXPORT_NODES_MAX {
        let text = format!("it has more than {EXPORT_NODES_MAX} nodes; use `oxkeeper export`");
        return Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text).with("path", &*path));
    }
    let slot = caller.api.jobs.export(&caller.access)?;
    let mut export = Export::new(caller.into(), &path);
    let first = export.next_chunk(FIRST_CHUNK_BYTES).await?;
    let rest = stream::try_unfold((export, slot), async |(mut export, slot)| {
        let chunk = export.next_chunk(CHUNK_BYTES).await;
        let chunk = chunk.map_err(|error| io::Error::other(format!("{error:?}")))?;
        Ok::<_, io::Error>((!chunk.is_empty()).then_some((chunk, (export, slot))))
    });
    let body = stream::iter([Ok(first)]).chain(rest);
    let headers = [
        (CONTENT_TYPE, "application/x-ndjson"),
        (CONTENT_DISPOSITION, "attachment; filename=export.jsonl"),
    ];
    Ok((headers, Body::from_stream(body)).into_response())
}

pub(crate) async fn import(
    caller: Caller,
    Query(query): Query<ImportQuery>,
    body: Bytes,
) -> Result {
    to_completion(async move {
        let check = move || {
            check(&caller, &query.path, &body).map(|checked| (caller, query, body, checked))
        };
        let (caller, query, body, checked) = on_thread(check).await?;
        // Parsing them again takes less memory than keeping them.
        let records = || LineReader::new(&*body).filter_map(|line| Record::parse(&line.ok()?));
        let mut imported = Imported::default();
        let mut preview = Preview::default();
        if query.dry_run || query.overwrite && (!query.confirm || query.plan.is_some()) {
            imported = run(&caller, &query, Some(&mut preview), records()).await?;
        }
        let mut openings = Vec::from_iter(imported.opening());
        if checked.is_granted && caller.access.coverage(&query.path) != Coverage::Whole {
            openings.push(Imported::leaving_grants(&query.path));
        }
        openings.extend(checked.first_masked.as_ref().map(|path| {
            format!("the ACL of {path} lacks a digest, so that user would have no access; export it with the permission ADMIN")
        }));
        openings.iter().for_each(|opening| preview.fingerprint.add(opening));
        if !query.dry_run {
            preview.fingerprint.require(query.plan.as_deref())?;
            if !openings.is_empty() && !query.confirm {
                let openings = openings.join("; ");
                let text =
                    format!("{openings}. Nothing was changed; to proceed, pass confirm=true");
                return Err(Error::new(StatusCode::CONFLICT, text));
            }
            imported = run(&caller, &query, None, records()).await?;
        }
        if let Some(text) = imported.shortfall() {
            let Imported { created, overwritten, warnings, .. } = imported;
            let error = Error::new(StatusCode::CONFLICT, text).with("warnings", warnings);
            return Err(error.with("created", created).with("overwritten", overwritten));
        }
        let mut answer = imported.to_json();
        answer["warnings"] = openings.into();
        answer["nodes"] = checked.nodes.into();
        answer["dry_run"] = query.dry_run.into();
        if query.dry_run {
            answer["paths"] = json!({ "created": preview.created, "overwritten": preview.overwritten });
            answer["plan"] = preview.fingerprint.to_string().into();
        }
        Ok(json_response(&answer))
    })
    .await
}

/// Refuses whatever is known to fail, before anything is written.
fn check(caller: &Caller, root: &str, body: &[u8]) -> Result<Checked> {
    let line_bytes = line_max_bytes(body);
    let mut memory = caller.memory.reserve(line_bytes)?;
    let mut import = ImportMemory::default();
    let mut parsed_max = 0;
    let mut is_granted = false;
    let mut first_masked = None;
    for (number, line) in (1..).zip(LineReader::new(body)) {
        let invalid = |why: &str| Error::bad_request(format!("line {number}: {why}"));
        let line = line.map_err(|error| invalid(&error.to_string()))?;
        if line.trim_ascii().is_empty() {
            continue;
        }
        parsed_max = parsed_max.max(parsed_bytes(&line));
        memory.cover(line_bytes + parsed_max)?;
        let record = Record::parse(&line).ok_or_else(|| invalid("not a valid export record"))?;
        // Otherwise it would name a sibling of the root.
        if !record.path.is_empty() && !record.path.starts_with('/') {
            return Err(invalid("the path must be empty or begin with a slash"));
        }
        let path = ops::znode_path(&record.path_below(root)).map_err(|why| invalid(&why))?;
        if root == "/" && is_within(&path, OWN_NODES) {
            return Err(invalid("/zookeeper belongs to the server; import below another path"));
        }
        if record.acl.is_empty() || record.acl_list().is_none() {
            return Err(invalid("invalid ACL; expected entries of the form scheme:id:perms"));
        }
        caller.check_size(&path, record.data.as_deref(), &record.acl)?;
        is_granted |= record.is_granted;
        if first_masked.is_none() && record.has_masked_acl() {
            first_masked = Some(path.clone());
        }
        import.add(path, &record);
    }
    if import.records == 0 {
        return Err(Error::bad_request("the body has no records; send the file of an export"));
    }
    memory.grow(import.bytes() + parents_bytes(root))?;
    Ok(Checked { nodes: import.records, is_granted, first_masked, _memory: memory })
}

/// The most that a line takes once it is decoded.
fn line_max_bytes(body: &[u8]) -> usize {
    match body.first() {
        // In UTF-16 the byte of a newline can be half of another character.
        Some(0xfe | 0xff) => 2 * body.len(),
        _ => body.split(|byte| *byte == b'\n').map(<[u8]>::len).max().unwrap_or(0),
    }
}

impl ImportMemory {
    fn add(&mut self, path: String, record: &Record) {
        if self.records.is_multiple_of(WINDOW) {
            self.group = GroupBytes::default();
        }
        self.records += 1;
        let value = record.data.as_ref().map_or(0, Vec::len);
        self.group.data += value;
        self.group.other +=
            2 * request_bytes(path.len()) + RECORD_COPIES * names_bytes(&record.acl);
        self.largest.data = self.largest.data.max(self.group.data);
        self.largest.other = self.largest.other.max(self.group.other);
        self.largest_value = self.largest_value.max(value);
        let rest = path.strip_prefix(&self.previous_path);
        if record.sequence.is_some() || rest.is_some_and(|rest| rest.starts_with('/')) {
            self.warning_bytes += request_bytes(path.len());
        }
        self.previous_path = path;
    }

    /// The records in flight belong to at most two groups.
    fn bytes(&self) -> usize {
        let groups = self.records.div_ceil(WINDOW).min(2);
        let data = (groups * self.largest.data).min(WINDOW_DATA_BYTES + self.largest_value);
        RECORD_COPIES * data + groups * self.largest.other + self.warning_bytes
    }
}

/// With `preview`, it is a dry run.
async fn run(
    caller: &Caller,
    query: &ImportQuery,
    preview: Option<&mut Preview>,
    records: impl Iterator<Item = Record>,
) -> Result<Imported> {
    let import = Import::new(&caller.client, &query.path, query.overwrite).opening(query.confirm);
    // An overwrite reads the existing ACLs, which may be large. The caller has room for one.
    let spare_replies = if query.overwrite { WINDOW - 1 } else { 0 };
    let (spare_replies, _replies) =
        caller.memory.reserve_up_to(spare_replies, caller.reply_max_bytes());
    let mut import = import.with_window(if query.overwrite { 1 + spare_replies } else { WINDOW });
    if let Some(preview) = preview {
        import = import.dry_run(|path, difference| preview.add(caller, path, difference));
    }
    let mut pushed = Ok(());
    for (number, record) in (1..).zip(records) {
        pushed = import.push(record).await;
        if pushed.is_err() {
            break;
        }
        // Ephemerals are parsed without any wait, which would hold up other requests.
        if number % WINDOW == 0 {
            yield_now().await;
        }
    }
    let (imported, outcome) = import.finish(pushed).await;
    match outcome {
        Ok(()) => Ok(imported),
        Err(error) => {
            let Imported { created, overwritten, .. } = imported;
            Err(Error::from(error).with("created", created).with("overwritten", overwritten))
        }
    }
}
