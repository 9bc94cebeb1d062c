//! `GET /api/recipes`: looks for locks and services at the parents of ephemerals, and then walks the
//! tree for those without an ephemeral.

use axum::extract::Query;
use client::Zxid;
use ops::subtree::path::{join, name, parent};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::error::Result;
use crate::api::locks::{CONTENDERS_MAX, PERMITS, Recipe, WAITERS, recognize};
use crate::api::node::stat;
use crate::api::request::{Caller, NodePath, decode_cursor, encode_cursor};
use crate::api::step::Step;
use crate::json_response;

/// A step ends when it has found this many.
const FOUND_MAX: usize = 100;
/// For the parents that one step looks at.
const PARENTS_BYTES: usize = 256 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    #[serde(default)]
    path: NodePath,
    cursor: Option<String>,
    walk: Option<bool>,
}

/// The parent of ephemerals that was looked at last. Any other cursor is that of the walk.
#[derive(Serialize, Deserialize)]
struct Cursor {
    czxid: i64,
    path: String,
}

struct Search<'a> {
    caller: &'a Caller,
    top: &'a str,
    step: Step<'a>,
    parents: u32,
    locks: Vec<Value>,
    services: Vec<Value>,
}

pub(crate) async fn find(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let _slot = caller.api.jobs.searches.acquire(&caller.access).await;
    let top = &*query.path;
    let cursor = query.cursor.as_deref();
    let walks = query.walk.unwrap_or(true);
    let among_parents = decode_cursor::<Cursor>(cursor);
    let step = Step::new(&caller, top, cursor.filter(|_| among_parents.is_err()), false)?;
    let locks = Vec::new();
    let services = Vec::new();
    let mut search = Search { caller: &caller, top, step, parents: 0, locks, services };
    let next = match among_parents {
        Ok(after) => search.visit_parents(after).await?,
        Err(_) if walks => None,
        Err(invalid) => return Err(invalid),
    };
    if next.is_none() && walks {
        search.walk().await?;
    }
    let mut answer =
        search.step.finish(json!({ "locks": search.locks, "services": search.services }));
    if let Some(next) = next {
        answer["next"] = encode_cursor(&next).into();
    }
    // A walk counts these nodes itself.
    if !walks {
        answer["visited"] = search.parents.into();
    }
    Ok(json_response(&answer))
}

impl Search<'_> {
    /// Returns where to go on, unless all are visited and the answer has room for more.
    async fn visit_parents(&mut self, after: Option<Cursor>) -> Result<Option<Cursor>> {
        let Caller { client, access, memory, .. } = self.caller;
        if after.is_none() {
            stat(client, self.top).await?;
        }
        let _memory = memory.reserve(PARENTS_BYTES)?;
        let after = after.map(|cursor| (Zxid(cursor.czxid), cursor.path));
        let (mut parents, has_more) =
            access.ephemeral_parents(self.top, after.as_ref(), PARENTS_BYTES).await;
        self.step.restart_clock();
        while let Some((czxid, path)) = parents.pop_first() {
            self.parents += 1;
            if let Some(recipe) = self.recipe_of_parent(&path).await? {
                self.keep(recipe)?;
            }
            if self.is_full() || self.step.is_over() || (has_more && parents.is_empty()) {
                return Ok(Some(Cursor { czxid: czxid.0, path }));
            }
        }
        Ok(None)
    }

    async fn recipe_of_parent(&mut self, path: &str) -> Result<Option<Recipe>> {
        if !self.has_ephemerals(path) {
            return Ok(None);
        }
        // A semaphore has its ephemerals in two children, and is reported for one of them.
        if let Some(above) = parent(path).filter(|_| path != self.top)
            && [PERMITS, WAITERS].contains(&name(path))
            && self.has_ephemerals(&join(above, PERMITS))
            && let Some(semaphore) = recognize(self.caller, above).await?
            && semaphore.is_semaphore()
        {
            return Ok((name(path) == PERMITS && !self.has_ephemerals(above)).then_some(semaphore));
        }
        recognize(self.caller, path).await
    }

    async fn walk(&mut self) -> Result<()> {
        while !self.is_full()
            && let Some(node) = self.step.next().await?
        {
            if node.children == 0 || self.has_ephemerals(&node.path) {
                continue;
            }
            let Some(recipe) = recognize(self.caller, &node.path).await? else { continue };
            // Its two children are parts of it, and no locks of their own.
            if recipe.is_semaphore() {
                self.step.skip_children();
            }
            if !recipe.has_session() {
                self.keep(recipe)?;
            }
        }
        Ok(())
    }

    /// Decides whether a node is reported as a parent of ephemerals or by the walk.
    fn has_ephemerals(&self, path: &str) -> bool {
        self.caller.access.has_ephemeral_child(path, CONTENDERS_MAX as usize)
    }

    fn is_full(&self) -> bool {
        self.locks.len() + self.services.len() >= FOUND_MAX
    }

    fn keep(&mut self, recipe: Recipe) -> Result<()> {
        match recipe {
            Recipe::Lock(lock) => self.locks.push(self.step.keep(lock)?),
            Recipe::Service(service) => self.services.push(self.step.keep(service)?),
        }
        Ok(())
    }
}
