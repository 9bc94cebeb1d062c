//! Expected versions that fail a write if a node is no longer the one that a client has read.
//!
//! A version cannot tell a node from a later one of the same name. A guard stands in its place: a
//! checksum of fields of the stat, as a negative number. So it passes through a chroot and through
//! Java's followers, and a leader that does not know guards answers BADVERSION and changes nothing.

use crate::{Stat, Zxid};

/// A check with this version passes on any path, if the leader knows guards.
pub const PROBE: i32 = i32::MIN + 0x6f78;

/// Requires the same node with the same value.
pub fn of_value(mzxid: Zxid) -> i32 {
    of_fields(&[mzxid.0])
}

/// Requires the same node with the same ACL.
pub fn of_acl(czxid: Zxid, aversion: i32) -> i32 {
    of_fields(&[czxid.0, aversion.into()])
}

/// Requires the same node with the same value and ACL, in which no child was created. A check with
/// it also requires the permission to delete the node, so that a move can ask for that in advance.
pub fn of_whole(stat: &Stat) -> i32 {
    of_fields(&[stat.mzxid.0, stat.aversion.into(), stat.sequence_counter().into()])
}

/// Whether `expected` is a guard that a node with this stat passes.
pub fn admits(expected: i32, stat: &Stat) -> bool {
    [of_value(stat.mzxid), of_acl(stat.czxid, stat.aversion), of_whole(stat)].contains(&expected)
}

fn of_fields(fields: &[i64]) -> i32 {
    let mut hasher = crc32fast::Hasher::new();
    fields.iter().for_each(|field| hasher.update(&field.to_be_bytes()));
    // The version -1 would match every node.
    (hasher.finalize().cast_signed() | i32::MIN).min(-2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_notices_its_own_fields_only() {
        let seen = Stat { czxid: Zxid(5), mzxid: Zxid(7), ..Stat::default() };
        let guards = [of_value(seen.mzxid), of_acl(seen.czxid, seen.aversion), of_whole(&seen)];
        for (now, passes) in [
            (seen, [true, true, true]),
            (Stat { mzxid: Zxid(8), ..seen }, [false, true, false]),
            (Stat { aversion: 1, ..seen }, [true, false, false]),
            (Stat { cversion: 2, ..seen }, [true, true, false]),
            (Stat { czxid: Zxid::new(1, 5), mzxid: Zxid::new(1, 7), ..seen }, [false; 3]),
        ] {
            assert_eq!(guards.map(|guard| admits(guard, &now)), passes, "{now:?}");
        }
    }

    #[test]
    fn a_guard_is_what_the_manual_says() {
        // The CRC-32 of eight zero bytes is 0x6522df69.
        assert_eq!(of_value(Zxid::ZERO).cast_unsigned(), 0xe522_df69);
    }
}
