//! The watchers of one path.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Recipients, WatcherId};

/// How a watcher watches a path; several at once are possible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Modes(u8);

impl Modes {
    pub(super) const STANDARD: Modes = Modes(1);
    pub(super) const PERSISTENT: Modes = Modes(2);
    pub(super) const RECURSIVE: Modes = Modes(4);
    pub(super) const ALL: Modes = Modes(7);

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether one of these modes is set.
    pub(super) fn has(self, modes: Modes) -> bool {
        self.0 & modes.0 != 0
    }

    pub(super) fn with(self, modes: Modes) -> Modes {
        Modes(self.0 | modes.0)
    }

    pub(super) fn without(self, modes: Modes) -> Modes {
        Modes(self.0 & !modes.0)
    }
}

/// One watcher's watch on one path.
#[derive(Debug, Clone, Copy)]
pub(super) struct Watch {
    pub(super) modes: Modes,
    /// Its key in the watcher's list of paths.
    pub(super) slot: u32,
}

/// Most paths have one watcher.
pub(super) enum Watchers {
    None,
    One(WatcherId, Watch),
    Many(Box<Many>),
}

#[derive(Default)]
pub(super) struct Many {
    watches: BTreeMap<WatcherId, Watch>,
    /// Whether a watch that fires once may be among them.
    has_standard: bool,
    /// Cached for events until the watchers change.
    all: Option<Arc<[WatcherId]>>,
    recursive: Option<Arc<[WatcherId]>>,
}

impl Watchers {
    pub(super) fn get(&self, watcher: WatcherId) -> Option<Watch> {
        match self {
            Watchers::One(one, watch) if *one == watcher => Some(*watch),
            Watchers::Many(many) => many.watches.get(&watcher).copied(),
            _ => None,
        }
    }

    pub(super) fn insert(&mut self, watcher: WatcherId, watch: Watch) {
        match self {
            Watchers::Many(many) => {
                many.watches.insert(watcher, watch);
                many.has_standard |= watch.modes.has(Modes::STANDARD);
                (many.all, many.recursive) = (None, None);
            }
            Watchers::One(one, old) if *one != watcher => {
                let watches = [(*one, *old), (watcher, watch)].into();
                let many = Many { watches, has_standard: true, ..Many::default() };
                *self = Watchers::Many(Box::new(many));
            }
            _ => *self = Watchers::One(watcher, watch),
        }
    }

    pub(super) fn remove(&mut self, watcher: WatcherId) {
        match self {
            Watchers::Many(many) => {
                many.watches.remove(&watcher);
                (many.all, many.recursive) = (None, None);
                if many.watches.is_empty() {
                    *self = Watchers::None;
                }
            }
            Watchers::One(one, _) if *one == watcher => *self = Watchers::None,
            _ => {}
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self, Watchers::None)
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Watchers::None => 0,
            Watchers::One(..) => 1,
            Watchers::Many(many) => many.watches.len(),
        }
    }

    pub(super) fn is_many(&self) -> bool {
        matches!(self, Watchers::Many(_))
    }

    /// The watchers in any mode.
    pub(super) fn ids(&self) -> Vec<WatcherId> {
        match self {
            Watchers::None => Vec::new(),
            Watchers::One(one, _) => vec![*one],
            Watchers::Many(many) => many.watches.keys().copied().collect(),
        }
    }

    /// The recipients of a change of this path. The watches that fire once end; `ended` gets those
    /// of which no mode is left.
    pub(super) fn fire(&mut self, mut ended: impl FnMut(WatcherId, Watch)) -> Option<Recipients> {
        let mut goes_on = |watcher: WatcherId, watch: &mut Watch| {
            watch.modes = watch.modes.without(Modes::STANDARD);
            if watch.modes.is_empty() {
                ended(watcher, *watch);
            }
            !watch.modes.is_empty()
        };
        let (recipients, is_watched) = match self {
            Watchers::None => return None,
            Watchers::One(one, watch) => (Recipients::One(*one), goes_on(*one, watch)),
            Watchers::Many(many) => {
                let all = many.all.get_or_insert_with(|| many.watches.keys().copied().collect());
                let all = all.clone();
                if std::mem::take(&mut many.has_standard) {
                    let watches = std::mem::take(&mut many.watches).into_iter();
                    many.watches = watches
                        .filter_map(|(id, mut watch)| {
                            goes_on(id, &mut watch).then_some((id, watch))
                        })
                        .collect();
                    many.all = None;
                }
                (Recipients::Many(all), !many.watches.is_empty())
            }
        };
        if !is_watched {
            *self = Watchers::None;
        }
        Some(recipients)
    }

    /// The recipients of a change below this path.
    pub(super) fn recursive(&mut self) -> Option<Recipients> {
        let is_recursive = |watch: &Watch| watch.modes.has(Modes::RECURSIVE);
        match self {
            Watchers::None => None,
            Watchers::One(one, watch) => is_recursive(watch).then_some(Recipients::One(*one)),
            Watchers::Many(many) => {
                let watchers = many.recursive.get_or_insert_with(|| {
                    let recursive = many.watches.iter().filter(|(_, watch)| is_recursive(watch));
                    recursive.map(|(watcher, _)| *watcher).collect()
                });
                (!watchers.is_empty()).then(|| Recipients::Many(watchers.clone()))
            }
        }
    }
}
