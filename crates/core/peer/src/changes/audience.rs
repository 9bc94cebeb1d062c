//! Which of many replays a change concerns, so that one pass over the history serves them all.

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::SetWatches;
use proto::path::{parent_node, path_prefixes};

use super::{Change, ChangeKind, MissedEvents};

/// The numbers of replays by the paths that they watch.
#[derive(Debug, Default)]
pub struct Audience<'a> {
    by_path: HashMap<&'a str, Watchers, FixedState>,
    recursive: HashMap<&'a str, Vec<usize>, FixedState>,
    concerned: Vec<usize>,
}

#[derive(Debug, Default)]
struct Watchers {
    /// A replay follows the node's ACL even after its watch has fired.
    all: Vec<usize>,
    data: Vec<usize>,
    children: Vec<usize>,
}

impl<'a> Audience<'a> {
    /// `replays` has the setWatches requests of each, and numbers them from 0.
    pub fn new(replays: impl Iterator<Item = &'a [SetWatches<'a>]>) -> Self {
        let mut audience = Audience::default();
        replays.enumerate().for_each(|(number, batches)| audience.join(number, batches));
        audience
    }

    fn join(&mut self, number: usize, batches: &'a [SetWatches<'a>]) {
        for batch in batches {
            for (paths, on_data, on_children) in [
                (&batch.data, true, false),
                (&batch.exist, true, false),
                (&batch.child, false, true),
                (&batch.persistent, true, true),
            ] {
                for path in paths {
                    let watchers = self.by_path.entry(path).or_default();
                    watchers.all.push(number);
                    watchers.data.extend(on_data.then_some(number));
                    watchers.children.extend(on_children.then_some(number));
                }
            }
            for path in &batch.persistent_recursive {
                self.recursive.entry(path).or_default().push(number);
            }
        }
    }

    /// The replays that must get a change, each once. `replay` finds one by its number, so that
    /// watches which have fired can be forgotten.
    pub fn of<'b>(
        &mut self,
        change: &Change,
        replay: impl Fn(usize) -> &'b MissedEvents<'a>,
    ) -> &[usize]
    where
        'a: 'b,
    {
        let path = &*change.path;
        self.concerned.clear();
        if let Some(watchers) = self.by_path.get_mut(path) {
            if let ChangeKind::SetData { .. } = change.kind {
                watchers.data.retain(|number| replay(*number).watches_data(path));
                self.concerned.extend(&watchers.data);
            } else {
                self.concerned.extend(&watchers.all);
            }
        }
        if let ChangeKind::Create { .. } | ChangeKind::Delete(_) = change.kind {
            let parent = parent_node(path).unwrap_or("/");
            if let Some(watchers) = self.by_path.get_mut(parent) {
                watchers.children.retain(|number| replay(*number).watches_children(parent));
                self.concerned.extend(&watchers.children);
            }
        }
        if !self.recursive.is_empty() {
            self.concerned
                .extend(path_prefixes(path).filter_map(|top| self.recursive.get(top)).flatten());
        }
        self.concerned.sort_unstable();
        self.concerned.dedup();
        &self.concerned
    }
}
