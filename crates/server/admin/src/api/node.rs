//! Reads and writes of one node.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::Query;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use client::{AclList, Client, CreateMode, ErrorCode, NewNode, SessionId, Stat};
use ops::subtree::{self, Kind, Seen, Unguarded};
use recipes::Parents;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::error::{Error, Result};
use crate::api::jobs::to_completion;
use crate::api::memory::{append_line, parents_bytes, request_bytes};
use crate::api::request::{Caller, NodePath, PATHS_SHOWN, PathQuery, ShownZxid, parse_body};
use crate::json_response;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreateQuery {
    /// That of a sequential node may end with a slash.
    path: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Create {
    #[serde(default)]
    data: Value,
    acl: Option<Vec<String>>,
    #[serde(default)]
    mode: Mode,
    ttl: Option<u64>,
    #[serde(default)]
    parents: bool,
}

/// An ephemeral node would end with a session that its creator does not control.
#[derive(Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    #[default]
    Persistent,
    Sequential,
    Container,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetQuery {
    path: NodePath,
    #[serde(default)]
    confirm: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Set {
    data: Value,
    version: i32,
    mzxid: Option<ShownZxid>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CountQuery {
    path: NodePath,
    /// Also list the first nodes, as the preview of a delete.
    #[serde(default)]
    list: bool,
}

pub(crate) async fn get(caller: Caller, Query(PathQuery { path }): Query<PathQuery>) -> Result {
    let content = caller.client.get(&path);
    let acl = caller.client.acl(&path);
    let (acl, stat) = acl.await?;
    let mut memory = caller.memory.reserve(2 * history::acl_bytes(&acl))?;
    let (data, stat) = match content.await {
        Ok((data, stat)) => {
            memory.grow(data.len())?;
            (Some(subtree::data_json(data.bytes())), stat)
        }
        Err(error) if error.code() == ErrorCode::NoAuth => (None, stat),
        Err(error) => return Err(error.into()),
    };
    let mut node = json!({ "path": &*path, "readable": data.is_some(), "stat": stat_json(&stat) });
    // The macro would copy them.
    node["data"] = data.unwrap_or_default();
    node["acl"] = subtree::acl_json(acl.entries());
    let mut line = Vec::new();
    append_line(&mut line, &node, &mut caller.memory.empty())?;
    Ok(([(CONTENT_TYPE, "application/json")], line).into_response())
}

pub(crate) async fn count(caller: Caller, Query(query): Query<CountQuery>) -> Result {
    let path = &*query.path;
    let (_, zxid) = caller.access.transactions();
    let nodes = i64::from(caller.client.all_children_number(path).await?) + 1;
    let mut answer = json!({ "path": path, "nodes": nodes });
    if query.list {
        let mut memory = caller.memory.empty();
        let mut count = 1;
        let below = caller.access.first_descendants(path, |path| {
            count += 1;
            count < PATHS_SHOWN && memory.grow(request_bytes(path.len())).is_ok()
        });
        let below = below.map_err(|path| client::Error::new(ErrorCode::NoAuth).at(&path))?;
        let below = below.iter().map(|(path, _)| path.as_str());
        answer["paths"] = [path].into_iter().chain(below).collect();
        answer["zxid"] = zxid.to_string().into();
    }
    Ok(json_response(&answer))
}

pub(crate) async fn create(
    caller: Caller,
    Query(CreateQuery { path }): Query<CreateQuery>,
    body: Bytes,
) -> Result {
    // Parents that are left unfinished would stay open.
    to_completion(create_node(caller, path, body)).await
}

async fn create_node(caller: Caller, path: String, body: Bytes) -> Result {
    let request: Create = parse_body(&body)?;
    let data = parse_data(&request.data)?;
    caller.check_size(&path, data.as_deref(), request.acl.as_deref().unwrap_or_default())?;
    let acl = request
        .acl
        .as_deref()
        .map_or_else(|| Ok(AclList::open()), |acl| parse_acl(&caller, acl))?;
    let node = || {
        let mut node = NewNode::from(match request.mode {
            Mode::Persistent => CreateMode::Persistent,
            Mode::Sequential => CreateMode::PersistentSequential,
            Mode::Container => CreateMode::Container,
        });
        if let Some(data) = data.as_deref() {
            node = node.data(data);
        }
        if let Some(ttl_ms) = request.ttl {
            node = node.ttl(Duration::from_millis(ttl_ms));
        }
        node.acl(acl.clone())
    };
    let client = &caller.client;
    let created = match client.create(&path, node()).await {
        Err(error) if error.code() == ErrorCode::NoNode && request.parents => {
            let _memory = caller.memory.reserve(parents_bytes(&path))?;
            let parents = Parents::create(client, &path, &acl).await?;
            let created = client.create(&path, node()).await;
            parents.finish().await?;
            created?
        }
        created => created?,
    };
    Ok(json_response(&json!({ "path": created })))
}

pub(crate) async fn set(
    caller: Caller,
    Query(SetQuery { path, confirm }): Query<SetQuery>,
    body: Bytes,
) -> Result {
    let Set { data, version, mzxid } = parse_body(&body)?;
    let data = parse_data(&data)?;
    caller.check_size(&path, data.as_deref(), &[])?;
    let stat = match (mzxid, data.as_deref()) {
        (Some(ShownZxid(mzxid)), data) => {
            let seen = Seen { path: path.to_string(), version, mzxid };
            require_version(&caller.client, &seen).await?;
            let unguarded = Unguarded::accepted_if(confirm);
            seen.set(&caller.client, data, unguarded).await.map_err(Error::of_guarded)?
        }
        (None, Some(data)) => caller.client.set(&path, data, Some(version)).await?,
        (None, None) => caller.client.set_null(&path, Some(version)).await?,
    };
    Ok(json_response(&json!({ "stat": stat_json(&stat) })))
}

/// The stat of a node that must exist.
pub(crate) async fn stat(client: &Client, path: &str) -> Result<Stat, client::Error> {
    client.exists(path).await?.ok_or_else(|| client::Error::new(ErrorCode::NoNode).at(path))
}

/// Refuses a version that does not belong to the `mzxid`, which alone goes into a guard. The write
/// reports whatever else is wrong.
pub(crate) async fn require_version(client: &Client, seen: &Seen) -> Result<(), client::Error> {
    let Ok((_, now)) = client.acl(&seen.path).await else { return Ok(()) };
    if now.mzxid == seen.mzxid && ![-1, now.version].contains(&seen.version) {
        return Err(client::Error::new(ErrorCode::BadVersion).at(&seen.path));
    }
    Ok(())
}

/// Refuses a node that is not the one whose `czxid` the caller has seen.
pub(crate) fn require_same(path: &str, stat: &Stat, czxid: Option<ShownZxid>) -> Result<()> {
    if czxid.is_none_or(|ShownZxid(czxid)| czxid == stat.czxid) {
        Ok(())
    } else {
        Err(client::Error::new(ErrorCode::BadVersion).at(path).into())
    }
}

pub(crate) fn ephemeral_owner(stat: &Stat) -> Option<String> {
    let owner = stat.ephemeral_owner;
    (Kind::of(owner) == Kind::Ephemeral).then(|| SessionId(owner).to_string())
}

pub(crate) fn stat_json(stat: &Stat) -> Value {
    json!({
        "czxid": stat.czxid.to_string(),
        "mzxid": stat.mzxid.to_string(),
        "pzxid": stat.pzxid.to_string(),
        "ctime": stat.ctime_ms,
        "mtime": stat.mtime_ms,
        "version": stat.version,
        "cversion": stat.cversion,
        "aversion": stat.aversion,
        "ephemeral_owner": ephemeral_owner(stat),
        "size": stat.data_length,
        "children": stat.num_children,
    })
}

fn parse_data(value: &Value) -> Result<Option<Vec<u8>>> {
    let expected = r#"data must be null, a string or {"base64":"..."}"#;
    subtree::parse_data(value).ok_or_else(|| Error::bad_request(expected))
}

pub(crate) fn parse_acl(caller: &Caller, entries: &[String]) -> Result<AclList> {
    subtree::parse_typed_acl(entries, caller.access.digest_len()).map_err(Error::bad_request)
}
