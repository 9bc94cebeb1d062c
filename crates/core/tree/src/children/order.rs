//! The order of children in pages and in the list of a large node.
//!
//! Children are ordered by czxid. Those of one multi share a czxid, and a page may end among them.
//! A count of children to skip would be wrong once one of them is deleted, so each has a position
//! that depends only on its name. It is therefore the same on every server and after a restart.
//!
//! Invariant: positions are visible to clients in cursors, so their formula never changes.

use proto::Zxid;

use crate::node::Node;

/// Positions begin here; a smaller offset in a cursor is a count.
pub(super) const POSITION_MIN: u32 = 1 << 20;
const NUMBER_DIGITS: usize = 9;
const NUMBER_END: u32 = 10_u32.pow(NUMBER_DIGITS as u32);

const _: () = assert!(POSITION_MIN + 2 * NUMBER_END < i32::MAX as u32);

/// Where a child is among its siblings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) czxid: Zxid,
    pub(super) position: u32,
    /// More bits of the hash, so that chosen names cannot easily have equal keys.
    pub(super) tie_break: u32,
}

impl Key {
    pub(super) const MIN: Key = Key::first_at(Zxid(i64::MIN), 0);

    /// The position is a hash of the name plus the number that it ends with, so that sequential
    /// nodes keep their order.
    pub(super) fn of(node: &Node) -> Self {
        let name = node.name();
        let digits = name.iter().rev().take(NUMBER_DIGITS).take_while(|b| b.is_ascii_digit());
        let (stem, digits) = name.split_at(name.len() - digits.count());
        let number = digits.iter().fold(0, |number, digit| number * 10 + u32::from(digit - b'0'));
        let hash = fnv1a(stem).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let position = POSITION_MIN + (hash >> 32) as u32 % NUMBER_END + number;
        Key { czxid: node.czxid, position, tie_break: hash as u32 ^ digits.len() as u32 }
    }

    /// The smallest key with this czxid and position.
    pub(super) const fn first_at(czxid: Zxid, position: u32) -> Self {
        Key { czxid, position, tie_break: 0 }
    }
}

fn fnv1a(bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, step)
}
