//! Adds up what the nodes of a walk take.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::walk::Visited;

/// The size of a subtree.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Share {
    pub path: String,
    pub nodes: u64,
    /// Of the data alone.
    pub bytes: u64,
}

/// The sizes of a subtree and of its children, and its extremes.
pub struct Usage {
    pub total: Share,
    /// In the order of their names.
    pub children: Vec<Share>,
    widest: Ranking,
    largest: Ranking,
}

/// The paths with the highest numbers.
struct Ranking {
    places: usize,
    best: BTreeSet<(Reverse<u64>, String)>,
}

impl Usage {
    /// It keeps this many of the `widest` parents and of the `largest` values.
    pub fn new(root: &str, widest: usize, largest: usize) -> Self {
        Usage {
            total: Share { path: root.to_owned(), ..Share::default() },
            children: Vec::new(),
            widest: Ranking { places: widest, best: BTreeSet::new() },
            largest: Ranking { places: largest, best: BTreeSet::new() },
        }
    }

    /// Takes the next node of the walk.
    pub fn add(&mut self, node: &Visited) {
        let bytes = node.stat.data_length.unsigned_abs().into();
        if node.depth == 1 {
            self.children.push(Share { path: node.path.clone(), ..Share::default() });
        }
        for share in self.children.last_mut().into_iter().chain([&mut self.total]) {
            share.nodes += 1;
            share.bytes += bytes;
        }
        self.widest.add(&node.path, node.stat.num_children.unsigned_abs().into());
        self.largest.add(&node.path, bytes);
    }

    /// Paths with their numbers of children, the most first.
    pub fn widest(&self) -> impl Iterator<Item = (&str, u64)> {
        self.widest.iter()
    }

    /// Paths with the sizes of their data, the largest first.
    pub fn largest(&self) -> impl Iterator<Item = (&str, u64)> {
        self.largest.iter()
    }
}

impl Ranking {
    fn add(&mut self, path: &str, number: u64) {
        let has_room = self.best.len() < self.places;
        let beats_last = self.best.last().is_some_and(|(Reverse(last), _)| number > *last);
        if number > 0 && (has_room || beats_last) {
            self.best.insert((Reverse(number), path.to_owned()));
            if !has_room {
                self.best.pop_last();
            }
        }
    }

    fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.best.iter().map(|(Reverse(number), path)| (path.as_str(), *number))
    }
}
