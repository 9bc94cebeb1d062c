//! `GET /api/recipes`: finds locks, semaphores, elections and services by their layout.

use axum::extract::Query;
use client::{Client, ErrorCode, PageCursor, Stat};
use recipes::{Contender, Instance, LockKind};
use serde::Deserialize;
use serde_json::{Value, json};
use server::json_response;

use crate::children::is_hidden;
use crate::error::Result;
use crate::node::ephemeral_owner;
use crate::request::{Caller, NodePath};
use crate::walk::Walk;

/// A step ends when it has found this many.
const FOUND_MAX: usize = 100;
/// The most instances of a service, and the names by which a lock is recognized.
const PAGE: u32 = 200;
/// A longer queue is only counted.
const CONTENDERS_MAX: i32 = 2000;
/// A node is a service if one of its first children is an instance.
const PROBED_CHILDREN: usize = 3;
const INSTANCE_MAX_BYTES: i32 = 16 << 10;
const IDENTITY_MAX_BYTES: usize = 256;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    #[serde(default)]
    path: NodePath,
    cursor: Option<String>,
}

pub(crate) async fn find(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let (client, _slot) = (&caller.client, caller.api.jobs.search().await?);
    let mut walk = Walk::new(client, &query.path, query.cursor.as_deref(), false)?;
    let (mut locks, mut services) = (Vec::new(), Vec::new());
    while locks.len() + services.len() < FOUND_MAX
        && let Some(node) = walk.next().await?
    {
        if node.children == 0 {
            continue;
        }
        let page = client.children_page(&node.path, PageCursor::default(), PAGE).await;
        let Some(page) = if_readable(page)? else { continue };
        if let Some(lock) = lock(client, &node.path, &page.children).await? {
            // Its two children are parts of it, and no locks of their own.
            if lock["kind"] == "semaphore" {
                walk.skip_children(&node);
            }
            locks.push(lock);
        } else if let Some(service) = service(client, &node.path, &page.children).await? {
            services.push(json!({
                "path": node.path,
                "name": node.path.rsplit('/').next(),
                "total": node.children,
                "instances": service,
            }));
        }
    }
    Ok(json_response(&walk.finish(json!({ "locks": locks, "services": services }))))
}

/// `None` for a node that is gone or cannot be read.
fn if_readable<T>(result: Result<T, client::Error>) -> Result<Option<T>> {
    match result {
        Err(error) if error.code() == ErrorCode::NoNode || is_hidden(&error) => Ok(None),
        result => Ok(Some(result?)),
    }
}

async fn lock(client: &Client, path: &str, names: &[String]) -> Result<Option<Value>> {
    let named = names.iter().find_map(|name| LockKind::of_node(name));
    let has_permits = names.iter().any(|name| name == "leases");
    if named.is_none() && !has_permits {
        return Ok(None);
    }
    // What `contenders` would read.
    let mut size = 0;
    let parts = ["leases", "locks"].iter().filter(|_| has_permits).map(|it| cli::join(path, it));
    for queue in parts.chain([path.to_owned()]).collect::<Vec<_>>() {
        size += if_readable(client.exists(&queue).await)?.flatten().map_or(0, |it| it.num_children);
    }
    let queue = match size <= CONTENDERS_MAX {
        true => match recipes::contenders(client, path).await {
            Err(error) if error.code() == Some(ErrorCode::NoAuth) => None,
            queue => Some(queue?),
        },
        false => None,
    };
    let kind = match &queue {
        Some(queue) => queue.first().map(|first| first.kind),
        None => named,
    };
    Ok(kind.map(|kind| {
        json!({
            "path": path,
            "kind": names_of(kind).0,
            "total": queue.as_ref().map_or(size as usize, Vec::len),
            "contenders": queue.iter().flatten().map(contender_json).collect::<Vec<_>>(),
        })
    }))
}

/// The kind of the lock, and that of the contender.
fn names_of(kind: LockKind) -> (&'static str, &'static str) {
    match kind {
        LockKind::Exclusive => ("lock", "exclusive"),
        LockKind::Read => ("read-write", "read"),
        LockKind::Write => ("read-write", "write"),
        LockKind::Leader => ("election", "leader"),
        LockKind::Permit => ("semaphore", "permit"),
    }
}

fn contender_json(it: &Contender) -> Value {
    json!({
        "path": it.path,
        "kind": names_of(it.kind).1,
        "holder": it.is_holder,
        "token": it.token,
        "session": it.session.to_string(),
        "created": it.created_ms,
        "identity": it.identity[..it.identity.floor_char_boundary(IDENTITY_MAX_BYTES)],
    })
}

async fn service(client: &Client, path: &str, names: &[String]) -> Result<Option<Vec<Value>>> {
    let (first, rest) = names.split_at(names.len().min(PROBED_CHILDREN));
    let mut found = instances(client, path, first).await?;
    if found.is_empty() {
        return Ok(None);
    }
    found.extend(instances(client, path, rest).await?);
    Ok(Some(found))
}

async fn instances(client: &Client, service: &str, names: &[String]) -> Result<Vec<Value>> {
    let paths = names.iter().map(|name| cli::join(service, name));
    let stats: Vec<_> = paths.map(|path| (client.exists(&path), path)).collect();
    let mut reads = Vec::new();
    for (stat, path) in stats {
        let may_be_one = |stat: Stat| (1..=INSTANCE_MAX_BYTES).contains(&stat.data_length);
        if if_readable(stat.await)?.flatten().is_some_and(may_be_one) {
            reads.push((client.get(&path), path));
        }
    }
    let mut found = Vec::new();
    for (read, path) in reads {
        let Some((data, stat)) = if_readable(read.await)? else { continue };
        let instance = serde_json::from_slice::<Instance>(data.bytes().unwrap_or_default()).ok();
        // Other JSON may have a name and an id, too.
        let is_at_its_place = |it: &Instance| path.ends_with(&format!("/{}/{}", it.name, it.id));
        found.extend(instance.filter(is_at_its_place).map(|it| {
            json!({
                "id": it.id,
                "address": it.address,
                "port": it.port,
                "ssl_port": it.ssl_port,
                "registered": it.registration_time_ms,
                "payload": it.payload,
                "session": ephemeral_owner(&stat),
            })
        }));
    }
    Ok(found)
}
