//! The memory limit.

use proto::ServerId;

use super::World;
use crate::Report;
use crate::rng::Rng;

/// Its sixteenth has room for the sessions of all clients, and for those that they left behind.
const LIMIT_BYTES: usize = 128 << 10;
/// The driver holds the rest, so that few writes fill the tree.
const TREE_BYTES: usize = 32 << 10;
pub(super) const RESERVED_BYTES: usize = LIMIT_BYTES - TREE_BYTES;
/// A sixteenth of the limit each for first changes and temporary nodes, and half of that for ACLs.
const TREE_MAX_BYTES: usize = TREE_BYTES + LIMIT_BYTES / 32 * 5;

/// The seeds below this find the planted bugs, and run without a limit.
const PLANTED_SEEDS: u64 = 60;

/// As [`super::run`], but clients fill the tree, and the servers' limit is on or off.
pub fn run_filling_memory(seed: u64, is_setting_on: bool) -> Report {
    let mut world = World::new(seed, false);
    world.knobs.fills_memory = true;
    world.knobs.memory_limit_bytes = is_setting_on.then_some(LIMIT_BYTES);
    world.run()
}

/// From a random stream of its own, so that the other draws do not change.
pub(super) fn draw_limit(seed: u64) -> Option<usize> {
    let is_limited = seed >= PLANTED_SEEDS && Rng::new(seed.rotate_left(16)).chance(150);
    is_limited.then_some(LIMIT_BYTES)
}

impl World {
    pub(super) fn check_memory(&mut self, id: ServerId) {
        let Some(server) = &self.machines[&id].server else { return };
        let bytes = server.tree.memory_max_bytes();
        if self.knobs.fills_memory && bytes > TREE_MAX_BYTES {
            let what = format!("the tree of server {id} has {bytes} of {TREE_MAX_BYTES} bytes");
            self.violated("B1 bounded memory", what);
        }
    }
}
