//! `GET /api/export` and `POST /api/import`, in the shell's format.

use std::io::{self, Write};

use axum::body::{Body, Bytes};
use axum::extract::Query;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use cli::{Export, Import, Imported, Kind, Record};
use client::ErrorCode;
use futures_util::{StreamExt, stream};
use serde::Deserialize;
use server::json_response;
use tokio::sync::mpsc::{Sender, channel};

use crate::error::{Error, Result};
use crate::jobs::{on_thread, to_completion};
use crate::node::create_parents;
use crate::request::{Caller, NodePath, PathQuery};

/// An error within the first chunk is the response; a later one aborts it.
const CHUNK_BYTES: usize = 1 << 20;
/// An export sorts whole lists of children in the server's memory.
const EXPORT_NODES_MAX: i32 = 500_000;
/// How many nodes a dry run looks up at once.
const LOOKUPS: usize = 256;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportQuery {
    path: NodePath,
    #[serde(default)]
    overwrite: bool,
    #[serde(default)]
    dry_run: bool,
}

pub(crate) async fn export(caller: Caller, Query(PathQuery { path }): Query<PathQuery>) -> Result {
    let nodes = caller.client.all_children_number(&path).await?;
    if nodes >= EXPORT_NODES_MAX {
        let text = format!("it has more than {EXPORT_NODES_MAX} nodes; use `oxkeeper cli export`");
        return Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text).with("path", &*path));
    }
    let slot = caller.api.jobs.export()?;
    let (sender, mut chunks) = channel(1);
    tokio::spawn(async move {
        if let Err(error) = send_chunks(&caller, &path, &sender).await {
            // The reader may have gone.
            let _ = sender.send(Err(error)).await;
        }
        drop(slot);
    });
    let first = chunks.recv().await.ok_or_else(|| Error::internal("the export has failed"))??;
    let rest = stream::poll_fn(move |context| chunks.poll_recv(context));
    let body = stream::iter([Ok(first)]).chain(rest).map(|chunk| chunk.map_err(io::Error::other));
    let headers = [
        (CONTENT_TYPE, "application/x-ndjson"),
        (CONTENT_DISPOSITION, "attachment; filename=export.jsonl"),
    ];
    Ok((headers, Body::from_stream(body)).into_response())
}

async fn send_chunks(
    caller: &Caller,
    path: &str,
    to: &Sender<Result<Vec<u8>, client::Error>>,
) -> Result<(), client::Error> {
    let (mut export, mut chunk) = (Export::new(&caller.client, path), Vec::new());
    loop {
        let record = export.next().await?;
        if let Some(record) = &record {
            // Writing to a vector cannot fail.
            let _ = writeln!(chunk, "{}", record.to_json());
        }
        let is_due = record.is_none() || chunk.len() >= CHUNK_BYTES;
        if is_due && to.send(Ok(std::mem::take(&mut chunk))).await.is_err() || record.is_none() {
            return Ok(());
        }
    }
}

pub(crate) async fn import(
    caller: Caller,
    Query(query): Query<ImportQuery>,
    body: Bytes,
) -> Result {
    to_completion(async move {
        let check = move || parse(&caller, &query.path, &body).map(|it| (caller, query, it));
        let (caller, query, records) = on_thread(check).await?;
        let nodes = records.len();
        let imported = match query.dry_run {
            true => predict(&caller, &query, &records).await?,
            false => write(&caller, &query, records).await?,
        };
        let mut answer = imported.to_json();
        answer["warnings"] = imported.warnings.into();
        (answer["nodes"], answer["dry_run"]) = (nodes.into(), query.dry_run.into());
        Ok(json_response(&answer))
    })
    .await
}

/// Refuses whatever is known to fail, before anything is written.
fn parse(caller: &Caller, root: &str, body: &[u8]) -> Result<Vec<Record>> {
    let mut records = Vec::new();
    for (number, line) in (1..).zip(config::text::LineReader::new(body)) {
        let invalid = |why: &str| Error::bad_request(format!("line {number}: {why}"));
        let line = line.map_err(|error| invalid(&error.to_string()))?;
        if line.trim_ascii().is_empty() {
            continue;
        }
        let record = Record::parse(&line).ok_or_else(|| invalid("not a valid export record"))?;
        // Otherwise it would name a sibling of the root.
        if !record.path.is_empty() && !record.path.starts_with('/') {
            return Err(invalid("the path must be empty or begin with a slash"));
        }
        let path = commands::znode_path(&record.path_below(root)).map_err(|why| invalid(&why))?;
        if record.acl.is_empty() || record.acl_list().is_none() {
            return Err(invalid("invalid ACL; expected entries of the form scheme:id:perms"));
        }
        caller.check_size(&path, record.data.as_deref(), &record.acl)?;
        records.push(record);
    }
    if records.is_empty() {
        return Err(Error::bad_request("the body has no records; send the file of an export"));
    }
    Ok(records)
}

async fn predict(caller: &Caller, query: &ImportQuery, records: &[Record]) -> Result<Imported> {
    let mut counts = Imported::default();
    for some in records.chunks(LOOKUPS) {
        let lasting = some.iter().filter(|record| record.kind != Kind::Ephemeral);
        let stats: Vec<_> =
            lasting.map(|record| caller.client.exists(&record.path_below(&query.path))).collect();
        counts.ephemerals += (some.len() - stats.len()) as u64;
        for stat in stats {
            match stat.await {
                Ok(None) => counts.created += 1,
                Err(error) if error.code() != ErrorCode::NoAuth => return Err(error.into()),
                _ if query.overwrite => counts.overwritten += 1,
                _ => counts.kept += 1,
            }
        }
    }
    Ok(counts)
}

async fn write(caller: &Caller, query: &ImportQuery, records: Vec<Record>) -> Result<Imported> {
    create_parents(&caller.client, &query.path).await?;
    let mut import = Import::new(&caller.client, &query.path, query.overwrite);
    let mut pushed = Ok(());
    for record in records {
        pushed = import.push(record).await;
        if pushed.is_err() {
            break;
        }
    }
    match import.finish(pushed).await {
        (imported, Ok(())) => Ok(imported),
        (Imported { created, overwritten, .. }, Err(error)) => {
            Err(Error::from(error).with("created", created).with("overwritten", overwritten))
        }
    }
}
