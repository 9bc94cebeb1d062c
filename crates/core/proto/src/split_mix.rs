//! The seeded generator behind the simulator, the crash tests and a client's choice of server.

/// Advances `state` and returns the next number of SplitMix64. It is predictable, so not for secrets.
///
/// The sequence must not change: recorded seeds replay failures through it.
#[inline]
pub fn split_mix64(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
