//! A part of a multi that fails it if a node is no longer the one that a client has read.
//!
//! A version cannot tell a node from a later one of the same name, and does not count changes of the
//! ACL. A guard is written as the check of a child that does not exist, with a version that no node
//! has. So it passes through a chroot and through Java's followers, and a leader that does not know
//! guards answers NONODE and changes nothing.

use crate::{Stat, Zxid};

/// The version in the check that stands for a guard.
pub const VERSION: i32 = -2;

const NAME_PREFIX: &str = "oxkeeper-unchanged-";

/// The most that a guard adds to the path of its node.
pub const NAME_BYTES_MAX: usize = "/".len() + NAME_PREFIX.len() + 16 + 2 * (1 + 8);

/// What a node must still have. A missing node passes, so that the write behind the guard reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Guard {
    /// It differs after a write of the value, and in a node that was created again.
    pub mzxid: Zxid,
    pub counters: Option<Counters>,
}

/// The changes that leave a node's `mzxid` as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Counters {
    pub aversion: i32,
    /// See [`Stat::sequence_counter`].
    pub sequence: i32,
}

impl Guard {
    /// Requires the same node with the same value.
    pub fn of_value(mzxid: Zxid) -> Self {
        Guard { mzxid, counters: None }
    }

    /// For a node that is to be moved. It also requires the same ACL, that no child was created,
    /// and the permission to delete the node.
    pub fn of_whole(stat: &Stat) -> Self {
        let counters = Counters { aversion: stat.aversion, sequence: stat.sequence_counter() };
        Guard { mzxid: stat.mzxid, counters: Some(counters) }
    }

    /// Whether a node with this stat passes.
    pub fn admits(self, stat: &Stat) -> bool {
        self == Self::of_value(stat.mzxid) || self == Self::of_whole(stat)
    }

    /// The path of the check that guards `node`.
    pub fn path(self, node: &str) -> String {
        let path = format!("{}/{NAME_PREFIX}{:x}", node.trim_end_matches('/'), self.mzxid.0);
        match self.counters {
            Some(Counters { aversion, sequence }) => format!("{path}-{aversion:x}-{sequence:x}"),
            None => path,
        }
    }

    /// The node and the guard that the path of a check with [`VERSION`] stands for.
    pub fn parse(path: &str) -> Option<(&str, Self)> {
        let (node, name) = path.rsplit_once('/')?;
        let counter = |hex: &str| u32::from_str_radix(hex, 16).ok().map(u32::cast_signed);
        let fields = Vec::from_iter(name.strip_prefix(NAME_PREFIX)?.splitn(3, '-'));
        let counters = match fields[1..] {
            [] => None,
            [aversion, sequence] => {
                Some(Counters { aversion: counter(aversion)?, sequence: counter(sequence)? })
            }
            _ => return None,
        };
        let mzxid = Zxid(u64::from_str_radix(fields[0], 16).ok()?.cast_signed());
        Some((if node.is_empty() { "/" } else { node }, Guard { mzxid, counters }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_is_read_as_it_was_written() {
        let extreme = Stat { mzxid: Zxid(-1), aversion: -1, cversion: -2, ..Stat::default() };
        for guard in [Guard::of_value(Zxid(0)), Guard::of_whole(&extreme)] {
            for node in ["/", "/a", "/a/oxkeeper-unchanged-1"] {
                let path = guard.path(node);
                assert_eq!(Guard::parse(&path), Some((node, guard)));
                assert!(crate::path::is_valid(&path) && path.len() <= node.len() + NAME_BYTES_MAX);
            }
        }
        for fields in ["", "x", "1-2", "1-2-3-4", "1--2", "1/a"] {
            assert_eq!(Guard::parse(&format!("/a/{NAME_PREFIX}{fields}")), None, "{fields}");
        }
    }
}
