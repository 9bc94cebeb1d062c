//! `GET /api/children`

use std::time::{Duration, Instant};

use axum::extract::Query;
use axum::http::StatusCode;
use client::{ErrorCode, PageCursor, Zxid};
use ops::subtree;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::memory::{names_bytes, requests_bytes};
use crate::api::node::{ephemeral_owner, stat};
use crate::api::request::{Caller, NodePath, decode_cursor, encode_cursor, limit};
use crate::json_response;

/// More children than this are not sorted, because every page would read them all.
const SORTED_MAX: u32 = 1000;
/// A sorted listing that has begun goes on while the node grows to this.
const SORTED_GROWN_MAX: u32 = 4 * SORTED_MAX;
/// The natural order takes more children, and reads them in several replies.
const NATURAL_MAX: u32 = 20_000;
const NATURAL_REPLIES_MAX: u32 = 8;
/// How many names are read at once to sort or filter them.
const SCAN_PAGE: u32 = 5000;
/// A filter in the order of creation ends its page after this many replies, or after this time.
const FILTER_REPLIES_MAX: u32 = 40;
const FILTER_TIME_MAX: Duration = Duration::from_secs(1);
const FILTER_MAX_BYTES: usize = 1000;
/// A child in the answer, without its name.
const ENTRY_BYTES: usize = 1024;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    #[serde(default)]
    path: NodePath,
    limit: Option<u32>,
    cursor: Option<String>,
    #[serde(default)]
    order: Order,
    #[serde(default)]
    filter: String,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Order {
    #[default]
    Name,
    Natural,
    Creation,
}

#[derive(Serialize, Deserialize)]
enum Cursor {
    After(String),
    Natural(String),
    Page(i64, i32),
}

type Page = (Vec<String>, Order, Option<Cursor>);

struct Listing<'a> {
    caller: &'a Caller,
    path: &'a str,
    limit: u32,
    /// In lower case.
    filter: String,
}

pub(crate) async fn list(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let client = &caller.client;
    let path = &*query.path;
    let limit = limit(query.limit, 200, 1000)?;
    if query.filter.len() > FILTER_MAX_BYTES {
        return Err(Error::bad_request(format!(
            "filter must have at most {FILTER_MAX_BYTES} bytes"
        )));
    }
    let listing =
        Listing { caller: &caller, path, limit, filter: query.filter.to_ascii_lowercase() };
    let total = stat(client, path).await?.num_children.unsigned_abs();
    let is_sorted = match query.order {
        Order::Name => total <= SORTED_MAX,
        Order::Natural => total <= NATURAL_MAX,
        Order::Creation => false,
    };
    let (names, order, next) = match decode_cursor(query.cursor.as_deref())? {
        None if is_sorted => listing.sorted(query.order, "").await?,
        None => listing.by_age(PageCursor::default()).await?,
        Some(Cursor::After(name)) => listing.sorted(Order::Name, &name).await?,
        Some(Cursor::Natural(name)) => listing.sorted(Order::Natural, &name).await?,
        Some(Cursor::Page(czxid, offset)) => {
            listing.by_age(PageCursor { czxid: Zxid(czxid), offset }).await?
        }
    };
    let _memory =
        caller.memory.reserve(requests_bytes(path, &names) + names.len() * ENTRY_BYTES)?;
    let stats: Vec<_> =
        names.iter().map(|name| client.exists(&subtree::path::join(path, name))).collect();
    let mut children = Vec::new();
    for (name, stat) in names.iter().zip(stats) {
        let stat = match stat.await {
            Ok(None) => continue,
            Err(error) if is_hidden(&error) => None,
            stat => stat?,
        };
        children.push(json!({
            "name": name,
            "children": stat.map(|stat| stat.num_children),
            "size": stat.map(|stat| stat.data_length),
            "ephemeral": stat.map(|stat| ephemeral_owner(&stat).is_some()),
        }));
    }
    let next = next.as_ref().map(encode_cursor);
    Ok(json_response(&json!({
        "path": path, "total": total, "order": order, "children": children, "next": next
    })))
}

/// Whether a listed child cannot be read: for its ACL, or for a name that clients refuse.
pub(crate) fn is_hidden(error: &client::Error) -> bool {
    matches!(error.code(), ErrorCode::NoAuth | ErrorCode::BadArguments)
}

impl Listing<'_> {
    fn matches(&self, name: &str) -> bool {
        self.filter.is_empty() || name.to_ascii_lowercase().contains(&self.filter)
    }

    async fn by_age(&self, first: PageCursor) -> Result<Page> {
        let (mut size, replies) =
            if self.filter.is_empty() { (self.limit, 1) } else { (SCAN_PAGE, FILTER_REPLIES_MAX) };
        let mut names = Vec::new();
        let mut next = Some(first);
        let began = Instant::now();
        let mut memory = self.caller.memory.empty();
        for _ in 0..replies {
            let Some(cursor) = next else { break };
            let page = self.caller.client.children_page(self.path, cursor, size).await?;
            let found: Vec<_> =
                (0..).zip(page.children).filter(|child| self.matches(&child.1)).collect();
            // Only the end of a reply has a cursor, so one with too many matches is read again.
            if let Some((at, _)) = found.get(self.limit as usize - names.len())
                && *at < size
            {
                size = *at;
                continue;
            }
            names.extend(found.into_iter().map(|(_, name)| name));
            next = page.next;
            if names.len() >= self.limit as usize || began.elapsed() >= FILTER_TIME_MAX {
                break;
            }
            memory.resize(names_bytes(&names))?;
        }
        Ok((names, Order::Creation, next.map(|next| Cursor::Page(next.czxid.0, next.offset))))
    }

    /// Reads all names, but keeps only those of the page.
    async fn sorted(&self, order: Order, after: &str) -> Result<Page> {
        let is_natural = order == Order::Natural;
        let limit = self.limit as usize;
        let compare = if is_natural { subtree::path::natural_order } else { <str as Ord>::cmp };
        let (size, replies) = match (is_natural, after) {
            (false, _) => (SORTED_GROWN_MAX, 1),
            (true, "") => (SCAN_PAGE, NATURAL_REPLIES_MAX),
            (true, _) => (SCAN_PAGE, 2 * NATURAL_REPLIES_MAX),
        };
        let mut names = Vec::<String>::new();
        let mut next = Some(PageCursor::default());
        let mut has_more = false;
        let mut memory = self.caller.memory.empty();
        for _ in 0..replies {
            let Some(cursor) = next else { break };
            memory.resize(names_bytes(&names))?;
            let mut page = self.caller.client.children_page(self.path, cursor, size).await?;
            page.children.retain(|name| self.matches(name) && compare(name, after).is_gt());
            names.extend(page.children);
            if names.len() > limit {
                names.select_nth_unstable_by(limit, |a, b| compare(a, b));
                names.truncate(limit);
                names.shrink_to_fit();
                has_more = true;
            }
            next = page.next;
        }
        match (next, after) {
            (None, _) => {}
            // Long names do not fit into these replies.
            (Some(_), "") => {
                drop((names, memory));
                return self.by_age(PageCursor::default()).await;
            }
            (Some(_), _) => {
                let text = "the node has got many more children meanwhile; list it from the start";
                return Err(Error::new(StatusCode::CONFLICT, text));
            }
        }
        names.sort_unstable_by(|a, b| compare(a, b));
        // A child that is deleted and created again appears in two replies.
        names.dedup();
        let last = names.last().filter(|_| has_more).cloned();
        Ok((names, order, last.map(if is_natural { Cursor::Natural } else { Cursor::After })))
    }
}
