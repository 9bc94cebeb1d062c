//! Lists a subtree with requests in flight at every depth.
//!
//! Each depth has a queue. A reply adds the node's children to the next queue, and replies come in
//! the order of their requests, so every queue has its nodes in the order in which they are visited.

use std::collections::VecDeque;

use client::{Error, ErrorCode, Pending, Stat, Watching};

use super::path::join;
use super::walk::Visited;

/// The depths share this many nodes that are requested or wait for their visit.
const WINDOW: usize = 8192;
const LEVEL_WINDOW_MAX: usize = 2048;
/// The size of a list is known only from its reply, so a depth begins with few requests.
const LEVEL_WINDOW_FIRST: usize = 64;
/// Only lists that are shorter than this widen the window of their depth.
const SHORT_LIST: usize = 16;
/// By how much they widen it, which multiplies it by eight in each round trip.
const WIDENING: usize = 7;

pub(super) struct Listing<'a> {
    reads: Watching<'a>,
    pub depth_max: usize,
    /// The top of a subtree that is left out.
    pub except: Option<String>,
    levels: Vec<Level>,
    sent: VecDeque<Sent>,
    /// How many siblings are left to visit, for each depth down to the present one.
    unvisited: Vec<usize>,
}

#[derive(Default)]
struct Level {
    unsent: VecDeque<String>,
    in_flight: usize,
    received: VecDeque<Result<Visited, Error>>,
    short_lists: usize,
}

struct Sent {
    path: String,
    depth: usize,
    reply: Reply,
}

enum Reply {
    Children(Pending<(Vec<String>, Stat)>),
    /// At the greatest depth, the names of the children are of no use.
    Stat(Pending<Option<Stat>>),
}

impl Level {
    /// A level of a mere chain needs no share of the window.
    fn has_work(&self) -> bool {
        self.in_flight + self.unsent.len() + self.received.len() > 1
    }
}

impl<'a> Listing<'a> {
    pub fn new(reads: Watching<'a>, roots: Vec<String>) -> Self {
        Listing {
            unvisited: vec![roots.len()],
            reads,
            depth_max: usize::MAX,
            except: None,
            levels: vec![Level { unsent: roots.into(), ..Level::default() }],
            sent: VecDeque::new(),
        }
    }

    /// The depth of the next node, and the node or why it cannot be read.
    pub async fn next(&mut self) -> Option<(usize, Result<Visited, Error>)> {
        while self.unvisited.pop_if(|count| *count == 0).is_some() {}
        *self.unvisited.last_mut()? -= 1;
        let depth = self.unvisited.len() - 1;
        loop {
            self.send(depth);
            if let Some(node) = self.levels[depth].received.pop_front() {
                self.unvisited.extend(node.as_ref().ok().map(|node| node.children.len()));
                return Some((depth, node));
            }
            self.receive().await;
        }
    }

    /// Fills the windows. The depth of the next node gets a request in any case.
    fn send(&mut self, needed_depth: usize) {
        let busy = self.levels.iter().filter(|level| level.has_work()).count();
        let share = (WINDOW / busy.max(1)).clamp(1, LEVEL_WINDOW_MAX);
        for depth in 0..self.levels.len() {
            let has_work_below =
                self.levels.get(depth + 1).is_some_and(|below| below.unsent.len() >= WINDOW);
            let level = &mut self.levels[depth];
            let window = if has_work_below {
                usize::from(depth == needed_depth)
            } else {
                share.min(LEVEL_WINDOW_FIRST + WIDENING * level.short_lists)
            };
            while level.in_flight + level.received.len() < window
                && let Some(path) = level.unsent.pop_front()
            {
                let reply = if depth < self.depth_max {
                    Reply::Children(self.reads.children2(&path))
                } else {
                    Reply::Stat(self.reads.exists(&path))
                };
                level.in_flight += 1;
                self.sent.push_back(Sent { path, depth, reply });
            }
        }
    }

    async fn receive(&mut self) {
        let Sent { path, depth, reply } =
            self.sent.pop_front().expect("the next node was requested");
        let reply = match reply {
            Reply::Children(reply) => reply.await,
            Reply::Stat(reply) => reply.await.and_then(|stat| {
                Ok((Vec::new(), stat.ok_or_else(|| Error::new(ErrorCode::NoNode).at(&path))?))
            }),
        };
        let node = reply.map(|(mut children, stat)| {
            if let Some(except) = self.except.as_deref() {
                children.retain(|name| !except.ends_with(name) || join(&path, name) != except);
            }
            children.sort_unstable();
            Visited { path, depth, stat, children, content: None }
        });
        let count = node.as_ref().map_or(0, |node| node.children.len());
        if let Ok(node) = &node
            && count > 0
        {
            self.levels.resize_with(self.levels.len().max(depth + 2), Level::default);
            let paths = node.children.iter().map(|name| join(&node.path, name));
            self.levels[depth + 1].unsent.extend(paths);
        }
        let level = &mut self.levels[depth];
        level.in_flight -= 1;
        level.short_lists = if count < SHORT_LIST { level.short_lists + 1 } else { 0 };
        level.received.push_back(node);
    }
}
