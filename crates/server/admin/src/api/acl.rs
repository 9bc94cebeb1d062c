//! `PUT /api/acl`

use axum::body::Bytes;
use axum::extract::Query;
use axum::http::StatusCode;
use client::{AclList, ErrorCode, PageCursor, perms};
use history::{Reservation, acl_bytes};
use ops::Fingerprint;
use ops::subtree::{self, Pipeline};
use serde::Deserialize;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::jobs::to_completion;
use crate::api::memory::{names_bytes, request_bytes, requests_bytes};
use crate::api::node::{parse_acl, require_same, stat_json};
use crate::api::request::{Caller, NodePath, PATHS_SHOWN, ShownZxid, parse_body};
use crate::json_response;

const NODES_MAX: usize = 500_000;
/// How many requests are in flight.
const WINDOW: u32 = 256;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    path: NodePath,
    #[serde(default)]
    recursive: bool,
    #[serde(default)]
    dry_run: bool,
    /// The `plan` of a dry run.
    plan: Option<String>,
    #[serde(default)]
    confirm: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SetAcl {
    acl: Vec<String>,
    version: i32,
    czxid: Option<ShownZxid>,
}

pub(crate) async fn set(caller: Caller, Query(query): Query<Parameters>, body: Bytes) -> Result {
    let request: SetAcl = parse_body(&body)?;
    caller.check_size(&query.path, None, &request.acl)?;
    let acl = parse_acl(&caller, &request.acl)?;
    if query.recursive || query.dry_run || request.czxid.is_some() {
        return to_completion(check_and_set(caller, query, request, acl)).await;
    }
    let stat = caller.client.set_acl(&query.path, &acl, Some(request.version)).await?;
    Ok(json_response(&json!({ "nodes": 1, "stat": stat_json(&stat) })))
}

/// All nodes are listed first, because the new ACL may not let the caller list them.
async fn check_and_set(caller: Caller, query: Parameters, request: SetAcl, acl: AclList) -> Result {
    let top = &*query.path;
    let version = request.version;
    caller.client.sync(top).await?;
    let mut stat = caller.client.acl(top).await?.1;
    require_admin(&caller, top)?;
    require_same(top, &stat, request.czxid)?;
    if version != -1 && version != stat.aversion {
        return Err(client::Error::new(ErrorCode::BadVersion).at(top).into());
    }
    let mut memory = caller.memory.empty();
    let below = if query.recursive && stat.num_children > 0 {
        descendants(&caller, top, &mut memory).await?
    } else {
        Vec::new()
    };
    let longest = below.iter().map(String::as_str).max_by_key(|path| path.len()).unwrap_or(top);
    caller.check_size(longest, None, &request.acl)?;
    let mut nodes = 1 + below.len();
    let paths = || [top].into_iter().chain(below.iter().map(String::as_str));
    let is_planned = query.dry_run || query.plan.is_some();
    let opened =
        if is_planned { opened_nodes(&caller, top, &below, &acl) } else { Fingerprint::default() };
    if !query.dry_run {
        opened.require(query.plan.as_deref())?;
        let bytes = request_bytes(longest.len() + acl_bytes(&acl));
        let (ahead, _requests) = caller.memory.reserve_up_to(WINDOW as usize, bytes);
        // The top comes first, so that a wrong version or an invalid ACL changes nothing.
        stat = if request.czxid.is_some() || version != -1 {
            // A caller that names only a version has asked for no more than the leader can check.
            let unguarded =
                subtree::Unguarded::accepted_if(query.confirm || request.czxid.is_none());
            let replaced = subtree::replace_acl(&caller.client, top, &stat, &acl, unguarded).await;
            replaced.map_err(Error::of_guarded)?
        } else {
            caller.client.set_acl(top, &acl, None).await?
        };
        nodes = set_below(&caller, &below, &acl, 1 + ahead).await?;
    }
    let mut answer = json!({ "nodes": nodes, "stat": stat_json(&stat) });
    if query.dry_run {
        answer["paths"] = paths().take(PATHS_SHOWN).collect();
        answer["plan"] = opened.to_string().into();
    }
    Ok(json_response(&answer))
}

/// A hash of the nodes in which the new ACL allows somebody more than the present one.
fn opened_nodes(caller: &Caller, top: &str, below: &[String], acl: &AclList) -> Fingerprint {
    let parent_acl = |path| Some(caller.access.peek(subtree::path::parent(path)?)?.1);
    let mut fingerprint = Fingerprint::default();
    for path in [top].into_iter().chain(below.iter().map(String::as_str)) {
        if let Some((stat, old)) = caller.access.peek(path)
            && subtree::gained_permissions(&old, acl) != 0
            // Locks come and go, and the preview has shown their parent.
            && (path == top || stat.ephemeral_owner == 0 || parent_acl(path).as_ref() != Some(&old))
        {
            fingerprint.add((path, stat.czxid, stat.aversion));
        }
    }
    fingerprint
}

/// Returns how many nodes have changed, with the top.
async fn set_below(
    caller: &Caller,
    paths: &[String],
    acl: &AclList,
    window: usize,
) -> Result<usize> {
    let mut changed = 1;
    let mut failure = None;
    let mut unsent = paths.iter();
    let mut pipeline = Pipeline::with_window(window);
    loop {
        while failure.is_none()
            && !pipeline.is_full()
            && let Some(path) = unsent.next()
        {
            pipeline.push((), 0, caller.client.set_acl(path, acl, None));
        }
        match pipeline.next().await {
            None => break,
            Some(((), Ok(()))) => changed += 1,
            Some(((), Err(error))) if error.code() == ErrorCode::NoNode => {}
            Some(((), Err(error))) => failure = failure.or(Some(error)),
        }
    }
    let Some(error) = failure else { return Ok(changed) };
    let state = format!(
        "{changed} of {} nodes have the new ACL; repeat the change as a user who has READ and ADMIN \
         under both ACLs",
        1 + paths.len()
    );
    Err(Error::part_way(&error, &state).with("changed", changed))
}

/// Fails unless the caller can list and change them all. `memory` grows by their paths.
async fn descendants(caller: &Caller, top: &str, memory: &mut Reservation) -> Result<Vec<String>> {
    let client = &caller.client;
    check_count(top, client.all_children_number(top).await?.unsigned_abs() as usize)?;
    let mut paths = Vec::new();
    let mut pages = vec![(top.to_owned(), PageCursor::default())];
    while let Some((parent, cursor)) = pages.pop() {
        let page = match client.children_page(&parent, cursor, WINDOW).await {
            Err(error) if error.code() == ErrorCode::NoNode => continue,
            page => page?,
        };
        let _requests = caller.memory.reserve(requests_bytes(&parent, &page.children))?;
        let children = page.children.iter().map(|name| subtree::path::join(&parent, name));
        let children = children.filter(|path| path != "/zookeeper");
        let stats: Vec<_> = children.map(|path| (client.exists(&path), path)).collect();
        pages.extend(page.next.map(|next| (parent, next)));
        for (stat, path) in stats {
            let stat = match stat.await {
                // For a leaf, ADMIN is enough.
                Err(error) if error.code() == ErrorCode::NoAuth => Some(client.acl(&path).await?.1),
                stat => stat?,
            };
            let Some(stat) = stat else { continue };
            require_admin(caller, &path)?;
            let is_parent = stat.num_children > 0;
            memory.grow((1 + usize::from(is_parent)) * names_bytes(std::slice::from_ref(&path)))?;
            pages.extend(is_parent.then(|| (path.clone(), PageCursor::default())));
            paths.push(path);
        }
        check_count(top, paths.len())?;
    }
    Ok(paths)
}

fn require_admin(caller: &Caller, path: &str) -> Result<()> {
    if caller.access.would_allow(path, path, perms::ADMIN) {
        Ok(())
    } else {
        Err(Error::lacks_permission(path, "changing its ACL needs ADMIN"))
    }
}

fn check_count(top: &str, descendants: usize) -> Result<()> {
    if descendants < NODES_MAX {
        return Ok(());
    }
    let text = format!("{top} has more than {NODES_MAX} nodes; use `oxkeeper acl set -R`");
    Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text).with("path", top))
}
