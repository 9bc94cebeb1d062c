//! Recognizes locks, semaphores, elections and services by their layout.

use client::{ErrorCode, PageCursor, SessionId, Stat};
use history::Reservation;
use ops::subtree;
use recipes::{Contender, Instance, LockKind};
use serde_json::{Value, json};

use crate::api::children::is_hidden;
use crate::api::error::Result;
use crate::api::memory::{parsed_bytes, requests_bytes};
use crate::api::node::ephemeral_owner;
use crate::api::request::Caller;

/// The two children of a semaphore.
pub(crate) const PERMITS: &str = "leases";
pub(crate) const WAITERS: &str = "locks";
/// The most instances of a service, and the names by which a lock is recognized.
const PAGE: u32 = 200;
/// A longer queue is only counted.
pub(crate) const CONTENDERS_MAX: u32 = 2000;
/// A node is a service if one of its first children is an instance.
const PROBED_CHILDREN: usize = 3;
const INSTANCE_MAX_BYTES: i32 = 16 << 10;
const IDENTITY_MAX_BYTES: usize = 256;
/// A contender as it is read and in the answer, without its path.
const CONTENDER_BYTES: usize = 2048;

/// An entry of the answer.
pub(crate) enum Recipe {
    Lock(Value),
    Service(Value),
}

impl Recipe {
    pub fn is_semaphore(&self) -> bool {
        matches!(self, Recipe::Lock(lock) if lock["kind"] == "semaphore")
    }

    /// Whether it lists an ephemeral.
    pub fn has_session(&self) -> bool {
        let members = match self {
            Recipe::Lock(lock) => &lock["contenders"],
            Recipe::Service(service) => &service["instances"],
        };
        let none = SessionId(0).to_string();
        let members = members.as_array().into_iter().flatten();
        members.filter_map(|member| member["session"].as_str()).any(|session| session != none)
    }
}

pub(crate) async fn recognize(caller: &Caller, path: &str) -> Result<Option<Recipe>> {
    let page = caller.client.children_page(path, PageCursor::default(), PAGE).await;
    let Some(page) = if_readable(page)? else { return Ok(None) };
    if let Some(lock) = lock(caller, path, &page.children).await? {
        return Ok(Some(Recipe::Lock(lock)));
    }
    Ok(service(caller, path, &page.children).await?.map(|instances| {
        Recipe::Service(json!({
            "path": path,
            "name": subtree::path::name(path),
            "total": page.stat.num_children,
            "instances": instances,
        }))
    }))
}

/// `None` for a node that is gone or cannot be read.
fn if_readable<T>(result: Result<T, client::Error>) -> Result<Option<T>> {
    match result {
        Err(error) if error.code() == ErrorCode::NoNode || is_hidden(&error) => Ok(None),
        result => Ok(Some(result?)),
    }
}

async fn lock(caller: &Caller, path: &str, names: &[String]) -> Result<Option<Value>> {
    let named = names.iter().find_map(|name| LockKind::of_node(name));
    let has_permits = names.iter().any(|name| name == PERMITS);
    if named.is_none() && !has_permits {
        return Ok(None);
    }
    // What `contenders` would read.
    let client = &caller.client;
    let mut memory = caller.memory.empty();
    let mut size = 0;
    let mut fits = true;
    let parts = [PERMITS, WAITERS]
        .iter()
        .filter(|_| has_permits)
        .map(|name| subtree::path::join(path, name));
    for queue in parts.chain([path.to_owned()]).collect::<Vec<_>>() {
        let page = client.children_page(&queue, PageCursor::default(), CONTENDERS_MAX + 1).await;
        let Some(page) = if_readable(page)? else { continue };
        let bytes = requests_bytes(&queue, &page.children) + page.children.len() * CONTENDER_BYTES;
        size += page.stat.num_children.unsigned_abs();
        fits = fits && size <= CONTENDERS_MAX && page.next.is_none() && memory.grow(bytes).is_ok();
    }
    // The last character that is shown may begin just before the end.
    let read_bytes = IDENTITY_MAX_BYTES + char::MAX.len_utf8();
    let queue = if fits {
        match recipes::contenders_abridged(client, path, read_bytes).await {
            Err(error) if error.code() == Some(ErrorCode::NoAuth) => None,
            queue => Some(queue?),
        }
    } else {
        None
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
    // JavaScript rounds larger numbers, which occur after `member recover`.
    let token = if it.token < 1 << 53 { json!(it.token) } else { json!(it.token.to_string()) };
    json!({
        "path": it.path,
        "kind": names_of(it.kind).1,
        "holder": it.is_holder,
        "token": token,
        "session": it.session.to_string(),
        "created": it.created_ms,
        "identity": it.identity[..it.identity.floor_char_boundary(IDENTITY_MAX_BYTES)],
    })
}

async fn service(caller: &Caller, path: &str, names: &[String]) -> Result<Option<Vec<Value>>> {
    let (first, rest) = names.split_at(names.len().min(PROBED_CHILDREN));
    let mut memory = caller.memory.reserve(requests_bytes(path, names))?;
    let mut found = instances(caller, path, first, &mut memory).await?;
    if found.is_empty() {
        return Ok(None);
    }
    found.extend(instances(caller, path, rest, &mut memory).await?);
    Ok(Some(found))
}

/// `memory` grows by what is found.
async fn instances(
    caller: &Caller,
    service: &str,
    names: &[String],
    memory: &mut Reservation,
) -> Result<Vec<Value>> {
    let paths = names.iter().map(|name| subtree::path::join(service, name));
    let stats: Vec<_> = paths.map(|path| (caller.client.exists(&path), path)).collect();
    let may_be_one = |stat: &Stat| (1..=INSTANCE_MAX_BYTES).contains(&stat.data_length);
    let mut paths = Vec::new();
    for (stat, path) in stats {
        paths.extend(if_readable(stat.await)?.flatten().filter(may_be_one).map(|_| path));
    }
    // A node may have grown since its stat was read.
    let (ahead, _replies) = caller.memory.reserve_up_to(paths.len(), caller.reply_max_bytes());
    let mut found = Vec::new();
    for some in paths.chunks(1 + ahead) {
        let reads: Vec<_> = some.iter().map(|path| caller.client.get(path)).collect();
        for (read, path) in reads.into_iter().zip(some) {
            let node = if_readable(read.await)?.filter(|(_, stat)| may_be_one(stat));
            let Some((data, stat)) = node else { continue };
            let json = data.bytes().unwrap_or_default();
            memory.grow(parsed_bytes(json))?;
            found.extend(instance(path, json, &stat));
        }
    }
    Ok(found)
}

fn instance(path: &str, json: &[u8], stat: &Stat) -> Option<Value> {
    let instance: Instance = serde_json::from_slice(json).ok()?;
    // Other JSON may have a name and an id, too.
    path.ends_with(&format!("/{}/{}", instance.name, instance.id)).then(|| {
        json!({
            "id": instance.id,
            "address": instance.address,
            "port": instance.port,
            "ssl_port": instance.ssl_port,
            "registered": instance.registration_time_ms,
            "payload": instance.payload,
            "session": ephemeral_owner(stat),
        })
    })
}
