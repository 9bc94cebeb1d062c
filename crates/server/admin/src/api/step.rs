//! One bounded step through a subtree, which a later request can continue.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::{Data, ErrorCode, PageCursor, Pending, Stat, Zxid};
use history::Reservation;
use ops::subtree;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::children::is_hidden;
use crate::api::error::{Error, Result};
use crate::api::memory::{names_bytes, request_bytes, value_bytes};
use crate::api::request::{Caller, decode_cursor, encode_cursor};
use crate::api::traversal::{Level, Reader, Received, Traversal};

const NODES_MAX: u32 = 10_000;
const TIME_MAX: Duration = Duration::from_secs(1);
/// A step also ends when its answer takes this much.
const KEPT_MAX_BYTES: usize = 2 << 20;
const PAGE: u32 = 256;

/// Parents first, siblings in the order of creation.
pub(crate) struct Step<'a> {
    traversal: Traversal<Pages<'a>>,
    began: Instant,
    visited: u32,
    /// What the answer takes so far.
    kept_bytes: usize,
    kept: Reservation,
}

/// A visited node. The name of an unreadable one is known from its parent.
pub(crate) struct Node {
    pub path: String,
    pub children: i32,
    /// The length of the node's data, in bytes.
    pub size: i32,
    pub data: Option<Data>,
}

/// Where a walk is among the children of one node.
#[derive(Default, Serialize, Deserialize)]
struct Place {
    /// The czxid and offset of the page.
    page: (i64, i32),
    /// The child of that page that was visited last.
    after: Option<String>,
    /// Its czxid, which tells it from a later node of the same name.
    created: Option<i64>,
}

/// Lists children page by page, within the caller's share of the memory.
struct Pages<'a> {
    caller: &'a Caller,
    with_data: bool,
    unreadable: u32,
    /// The path and czxid of the node that was read last at each depth.
    last_read: BTreeMap<usize, (String, Zxid)>,
}

struct Listing {
    /// The page that is being visited.
    page: PageCursor,
    next: Option<PageCursor>,
    /// The child of `next` at which an earlier step has ended.
    visited: Option<String>,
    created: Option<i64>,
    /// A child with a later czxid is not the one that `page` lists.
    listed_upto: Zxid,
    names_memory: Reservation,
    _memory: Reservation,
}

enum Read {
    Stat(Pending<Option<Stat>>),
    Data(Pending<(Data, Stat)>),
}

impl<'a> Step<'a> {
    pub fn new(
        caller: &'a Caller,
        top: &str,
        cursor: Option<&str>,
        with_data: bool,
    ) -> Result<Self> {
        let pages = Pages { caller, with_data, unreadable: 0, last_read: BTreeMap::new() };
        let traversal = match decode_cursor::<Vec<Place>>(cursor)? {
            None => Traversal::new(pages, top),
            Some(places) => {
                let mut levels = Vec::new();
                let mut parent = top.to_owned();
                for place in places {
                    let below = subtree::path::join(&parent, place.after.as_deref().unwrap_or(""));
                    let listing = pages.listing(&parent, &place)?;
                    let parent = std::mem::replace(&mut parent, below);
                    levels.push(Level::new(parent, listing, place.after));
                }
                Traversal::resume(pages, levels)
            }
        };
        let kept = caller.memory.empty();
        Ok(Step { traversal, began: Instant::now(), visited: 0, kept_bytes: 0, kept })
    }

    /// `None` at the end of the subtree or of this step.
    pub async fn next(&mut self) -> Result<Option<Node>> {
        if self.visited > 0 && self.is_over() {
            return Ok(None);
        }
        Ok(self.traversal.next().await?.inspect(|_| self.visited += 1))
    }

    /// Whether this step has reached one of its limits.
    pub fn is_over(&self) -> bool {
        self.began.elapsed() >= TIME_MAX
            || self.visited >= NODES_MAX
            || self.kept_bytes >= KEPT_MAX_BYTES
    }

    /// After work that every step repeats, and that must not use up its time.
    pub fn restart_clock(&mut self) {
        self.began = Instant::now();
    }

    /// Counts a part of the answer.
    pub fn keep(&mut self, found: Value) -> Result<Value> {
        let bytes = value_bytes(&found);
        self.kept.grow(bytes)?;
        self.kept_bytes += bytes;
        Ok(found)
    }

    /// Leaves out everything below the node that was visited last.
    pub fn skip_children(&mut self) {
        self.traversal.skip_children();
    }

    /// Adds `visited`, `unreadable` and `next` to an answer.
    pub fn finish(self, mut answer: Value) -> Value {
        let place = |(depth, level)| self.traversal.reader.place(level, depth);
        let places: Vec<_> = (1..).zip(self.traversal.levels()).map(place).collect();
        answer["next"] = json!((!places.is_empty()).then(|| encode_cursor(&places)));
        answer["visited"] = self.visited.into();
        answer["unreadable"] = self.traversal.reader.unreadable.into();
        answer
    }
}

impl Pages<'_> {
    /// Goes on at the czxid of the last child, which works also if that child is deleted.
    fn place(&self, level: &Level<Self>, depth: usize) -> Place {
        let Listing { page, created, listed_upto, .. } = level.listing;
        let path = level.last.as_ref().map(|name| subtree::path::join(&level.parent, name));
        let read = self.last_read.get(&depth).filter(|read| Some(&read.0) == path.as_ref());
        let created = read.filter(|read| read.1 <= listed_upto).map(|read| read.1.0).or(created);
        let page = (page.czxid.0, page.offset);
        let page = created.map_or(page, |czxid| page.max((czxid, 0)));
        Place { page, after: level.last.clone(), created }
    }

    fn listing(&self, parent: &str, place: &Place) -> Result<Listing> {
        let page = PageCursor { czxid: Zxid(place.page.0), offset: place.page.1 };
        Ok(Listing {
            page,
            next: Some(page),
            visited: place.after.clone(),
            created: place.created,
            listed_upto: Zxid::ZERO,
            names_memory: self.caller.memory.empty(),
            _memory: self.caller.memory.reserve(2 * size_of::<Level<Self>>() + parent.len())?,
        })
    }
}

impl Reader for Pages<'_> {
    /// A read that is awaited at once needs no reservation; the caller has room for that.
    type Request = (Read, Option<Reservation>);
    type Node = Node;
    type Listing = Listing;
    type Error = Error;

    fn request(&self, path: &str) -> Self::Request {
        if self.with_data {
            (Read::Data(self.caller.client.get(path)), None)
        } else {
            (Read::Stat(self.caller.client.exists(path)), None)
        }
    }

    fn request_ahead(&self, path: &str) -> Option<Self::Request> {
        let reply_bytes = if self.with_data { self.caller.reply_max_bytes() } else { 0 };
        let memory =
            self.caller.memory.reserve_optional(request_bytes(path.len()) + reply_bytes)?;
        Some((self.request(path).0, Some(memory)))
    }

    async fn receive(
        &mut self,
        path: &str,
        depth: usize,
        (read, _memory): Self::Request,
    ) -> Result<Option<Received<Self>>> {
        let missing = || client::Error::new(ErrorCode::NoNode).at(path);
        let reply = match read {
            Read::Stat(stat) => stat.await.and_then(|stat| Ok((None, stat.ok_or_else(missing)?))),
            Read::Data(node) => node.await.map(|(data, stat)| (Some(data), stat)),
        };
        let (data, Stat { num_children: children, data_length: size, .. }) = match reply {
            Ok((data, stat)) => {
                self.last_read.insert(depth, (path.to_owned(), stat.czxid));
                (data, stat)
            }
            Err(error) if depth > 0 && error.code() == ErrorCode::NoNode => return Ok(None),
            Err(error) if depth > 0 && is_hidden(&error) => {
                self.unreadable += 1;
                (None, Stat::default())
            }
            Err(error) => return Err(error.into()),
        };
        let listing = (children > 0).then(|| self.listing(path, &Place::default())).transpose()?;
        Ok(Some((Node { path: path.to_owned(), children, size, data }, listing)))
    }

    /// If the last visited child is gone, those of the same transaction are visited again, so that
    /// none is missed.
    async fn more_names(&self, parent: &str, listing: &mut Listing) -> Result<Option<Vec<String>>> {
        let Some(cursor) = listing.next else { return Ok(None) };
        let mut page = match self.caller.client.children_page(parent, cursor, PAGE).await {
            Err(error) if error.code() == ErrorCode::NoNode || is_hidden(&error) => {
                return Ok(None);
            }
            page => page?,
        };
        listing.names_memory.resize(names_bytes(&page.children))?;
        listing.page = cursor;
        listing.next = page.next;
        listing.listed_upto = page.stat.pzxid;
        let mut last = listing.visited.take();
        if let Some((name, czxid)) = last.as_ref().zip(listing.created.take()) {
            let now = self.caller.client.exists(&subtree::path::join(parent, name)).await;
            last.take_if(|_| now.is_ok_and(|now| now.is_some_and(|stat| stat.czxid.0 != czxid)));
        }
        let visited = page.children.iter().position(|name| Some(name) == last.as_ref());
        Ok(Some(page.children.split_off(visited.map_or(0, |at| at + 1))))
    }
}
