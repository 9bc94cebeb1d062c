//! The periodic sweep for containers and TTL nodes that the server deletes itself.

use std::collections::VecDeque;

use proto::{EphemeralType, StatPersisted};
use tree::{DataTree, NodeRef, SweepCursor};

use crate::{Now, Settings};

/// How many nodes a sweep looks at before it lets requests run.
const SWEEP_STEP_NODES: usize = 2048;

/// Finds empty containers and expired TTL nodes (`ContainerManager`).
///
/// Every `container_check_ms` it sweeps them in steps and gives the candidates out one by one, at
/// most `container_max_per_minute`.
#[derive(Debug)]
pub(crate) struct ContainerManager {
    next_check_ms: i64,
    next_delete_ms: i64,
    candidates: VecDeque<String>,
    sweep: Option<Sweep>,
}

/// Where an unfinished sweep goes on, and when.
#[derive(Debug, Clone, Copy)]
struct Sweep {
    cursor: SweepCursor,
    due_ms: i64,
}

impl ContainerManager {
    pub(crate) fn new(settings: &Settings, now_ms: i64) -> Self {
        ContainerManager {
            next_check_ms: now_ms + settings.container_check_ms.max(1),
            next_delete_ms: now_ms,
            candidates: VecDeque::new(),
            sweep: None,
        }
    }

    /// When to call [`ContainerManager::poll`] next.
    pub(crate) fn next_ms(&self) -> i64 {
        if !self.candidates.is_empty() {
            return self.next_delete_ms;
        }
        self.sweep.map_or(self.next_check_ms, |sweep| sweep.due_ms)
    }

    /// The next node to delete, if it is time for one.
    pub(crate) fn poll(
        &mut self,
        settings: &Settings,
        now: Now,
        tree: &DataTree,
    ) -> Option<String> {
        if self.candidates.is_empty() && now.monotonic_ms >= self.next_ms() {
            self.step(settings, now, tree);
        }
        if now.monotonic_ms < self.next_delete_ms {
            return None;
        }
        let path = self.candidates.pop_front()?;
        let interval_ms = 60_000 / settings.container_max_per_minute.max(1);
        self.next_delete_ms = now.monotonic_ms + interval_ms;
        Some(path)
    }

    fn step(&mut self, settings: &Settings, now: Now, tree: &DataTree) {
        if self.sweep.is_none() {
            self.next_check_ms = now.monotonic_ms + settings.container_check_ms.max(1);
        }
        let mut cursor = self.sweep.map(|sweep| sweep.cursor).unwrap_or_default();
        for (id, next) in tree.sweep(cursor).take(SWEEP_STEP_NODES) {
            if is_candidate(settings, now.wall_ms, tree.node(id)) {
                self.candidates.push_back(tree.path(id));
            }
            cursor = next;
        }
        let has_more = tree.sweep(cursor).next().is_some();
        self.sweep = has_more.then_some(Sweep { cursor, due_ms: now.monotonic_ms + 1 });
    }
}

fn is_candidate(settings: &Settings, wall_ms: i64, node: NodeRef<'_>) -> bool {
    let idle_ms = |stat: &StatPersisted| wall_ms - stat.mtime_ms;
    let unused = |stat: &StatPersisted| {
        let never_used_ms = settings.container_never_used_ms;
        // A container that never had a child may just have been created.
        stat.cversion != 0 || (never_used_ms != 0 && idle_ms(stat) > never_used_ms)
    };
    let expired = |stat: &StatPersisted| match settings.ephemeral.classify(stat.ephemeral_owner) {
        Ok(EphemeralType::Ttl(ttl_ms)) => ttl_ms != 0 && idle_ms(stat) > ttl_ms,
        _ => false,
    };
    let is_container = node.ephemeral_type() == EphemeralType::Container;
    let stat = node.persisted();
    node.child_count() == 0 && if is_container { unused(&stat) } else { expired(&stat) }
}
