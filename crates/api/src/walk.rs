//! One bounded step through a subtree, which a later request can continue.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use client::{Client, Data, ErrorCode, PageCursor, Pending, Stat, Zxid};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::children::is_hidden;
use crate::error::Result;
use crate::node::stat;
use crate::request::{decode_cursor, encode_cursor};

const NODES_MAX: u32 = 10_000;
const TIME_MAX: Duration = Duration::from_secs(1);
const PAGE: u32 = 256;
/// How many siblings are requested ahead of their replies.
const PREFETCH: usize = 32;

/// Parents first, siblings in the order of creation.
pub(crate) struct Walk<'a> {
    client: &'a Client,
    with_data: bool,
    /// Until it has been visited.
    top: Option<&'a str>,
    levels: Vec<Level>,
    began: Instant,
    visited: u32,
    unreadable: u32,
}

/// A visited node. The name of an unreadable one is known from its parent.
pub(crate) struct Node {
    pub path: String,
    pub children: i32,
    pub data: Option<Data>,
}

/// Where a walk is among the children of one node.
#[derive(Default, Serialize, Deserialize)]
struct Place {
    /// The czxid and offset of the page.
    page: (i64, i32),
    /// The child of that page that was visited last.
    after: Option<String>,
}

struct Level {
    parent: String,
    place: Place,
    /// `None` until the page has been read.
    page: Option<Page>,
}

struct Page {
    names: VecDeque<String>,
    asked: VecDeque<(String, Read)>,
    next: Option<PageCursor>,
}

enum Read {
    Stat(Pending<Option<Stat>>),
    Data(Pending<(Data, Stat)>),
}

impl<'a> Walk<'a> {
    pub fn new(
        client: &'a Client,
        top: &'a str,
        cursor: Option<&str>,
        with_data: bool,
    ) -> Result<Self> {
        let places: Option<Vec<Place>> = decode_cursor(cursor)?;
        let (mut levels, mut parent) = (Vec::new(), top.to_owned());
        let top = places.is_none().then_some(top);
        for place in places.unwrap_or_default() {
            let below = cli::join(&parent, place.after.as_deref().unwrap_or_default());
            levels.push(Level { parent: std::mem::replace(&mut parent, below), place, page: None });
        }
        let began = Instant::now();
        Ok(Walk { client, with_data, top, levels, began, visited: 0, unreadable: 0 })
    }

    /// `None` at the end of the subtree or of this step.
    pub async fn next(&mut self) -> Result<Option<Node>> {
        if let Some(top) = self.top.take() {
            let (data, stat) = match self.with_data {
                true => self.client.get(top).await.map(|(data, stat)| (Some(data), stat))?,
                false => (None, stat(self.client, top).await?),
            };
            return Ok(Some(self.visit(top.to_owned(), stat.num_children, data)));
        }
        while self.visited < NODES_MAX && (self.visited == 0 || self.began.elapsed() < TIME_MAX) {
            let Some(level) = self.levels.last_mut() else { break };
            let Some((path, read)) = level.next(self.client, self.with_data).await? else {
                self.levels.pop();
                continue;
            };
            let result = match read {
                Read::Stat(stat) => stat.await.map(|stat| stat.map(|stat| (None, stat))),
                Read::Data(node) => node.await.map(|(data, stat)| Some((Some(data), stat))),
            };
            match result {
                Ok(Some((data, stat))) => {
                    return Ok(Some(self.visit(path, stat.num_children, data)));
                }
                Err(error) if is_hidden(&error) => {
                    self.unreadable += 1;
                    return Ok(Some(self.visit(path, 0, None)));
                }
                Err(error) if error.code() != ErrorCode::NoNode => return Err(error.into()),
                _ => {}
            }
        }
        Ok(None)
    }

    /// Leaves out everything below `node`, which was visited last.
    pub fn skip_children(&mut self, node: &Node) {
        self.levels.pop_if(|level| level.parent == node.path);
    }

    /// Adds `visited`, `unreadable` and `next` to an answer.
    pub fn finish(self, mut answer: Value) -> Value {
        let places: Vec<_> = self.levels.iter().map(|level| &level.place).collect();
        answer["next"] = json!((!places.is_empty()).then(|| encode_cursor(&places)));
        answer["visited"] = self.visited.into();
        answer["unreadable"] = self.unreadable.into();
        answer
    }

    fn visit(&mut self, path: String, children: i32, data: Option<Data>) -> Node {
        self.visited += 1;
        if children > 0 {
            self.levels.push(Level { parent: path.clone(), place: Place::default(), page: None });
        }
        Node { path, children, data }
    }
}

impl Level {
    /// The path of the next child, and the request for it.
    async fn next(&mut self, client: &Client, with_data: bool) -> Result<Option<(String, Read)>> {
        loop {
            let page = match &mut self.page {
                Some(page) => page,
                page => page.insert(Page::read(client, &self.parent, &self.place).await?),
            };
            while page.asked.len() < PREFETCH
                && let Some(name) = page.names.pop_front()
            {
                let path = cli::join(&self.parent, &name);
                let read = match with_data {
                    true => Read::Data(client.get(&path)),
                    false => Read::Stat(client.exists(&path)),
                };
                page.asked.push_back((name, read));
            }
            if let Some((name, read)) = page.asked.pop_front() {
                return Ok(Some((cli::join(&self.parent, self.place.after.insert(name)), read)));
            }
            let Some(next) = page.next else { return Ok(None) };
            (self.place, self.page) =
                (Place { page: (next.czxid.0, next.offset), after: None }, None);
        }
    }
}

impl Page {
    /// If the last visited child is gone, the whole page is visited again, so that none is missed.
    async fn read(client: &Client, parent: &str, place: &Place) -> Result<Self> {
        let cursor = PageCursor { czxid: Zxid(place.page.0), offset: place.page.1 };
        let (names, next) = match client.children_page(parent, cursor, PAGE).await {
            Ok(page) => (page.children, page.next),
            Err(error) if error.code() == ErrorCode::NoNode || is_hidden(&error) => {
                (Vec::new(), None)
            }
            Err(error) => return Err(error.into()),
        };
        let visited = names.iter().position(|name| Some(name) == place.after.as_ref());
        let names = names.into_iter().skip(visited.map_or(0, |at| at + 1)).collect();
        Ok(Page { names, asked: VecDeque::new(), next })
    }
}
