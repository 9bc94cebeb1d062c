/// The one source of randomness (splitmix64). Everything a run does follows from its seed.
#[derive(Debug, Clone)]
pub(crate) struct Rng {
    state: u64,
    is_fixed: bool,
}

impl Rng {
    pub(crate) fn new(seed: u64) -> Self {
        let state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ 0x5851_f42d_4c95_7f2d;
        Rng { state, is_fixed: false }
    }

    /// No randomness: everything takes its mean time, and nothing unlikely or likely happens.
    pub(crate) fn fixed() -> Self {
        Rng { state: 0, is_fixed: true }
    }

    pub(crate) fn next(&mut self) -> u64 {
        if self.is_fixed {
            return 0;
        }
        proto::split_mix64(&mut self.state)
    }

    /// A number from `low` to `high`, both included.
    pub(crate) fn between(&mut self, low: i64, high: i64) -> i64 {
        if self.is_fixed {
            return low + (high - low) / 2;
        }
        let span = (high - low + 1) as u64;
        low + (self.next() % span) as i64
    }

    /// An index below `len`, which must not be 0.
    pub(crate) fn index(&mut self, len: usize) -> usize {
        (self.next() % len as u64) as usize
    }

    /// True in `per_mille` of 1000 cases.
    pub(crate) fn chance(&mut self, per_mille: i64) -> bool {
        !self.is_fixed && self.between(0, 999) < per_mille
    }

    pub(crate) fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }
}
