//! What a caller may do besides reading and writing nodes.

use std::fmt;

/// What an administrator may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Capability {
    /// See the load, sessions and the doctor's findings.
    Observe,
    /// Change limits, members, the leader and the log level, and shed connections.
    Operate,
    /// Download all data, whatever its ACLs.
    Backup,
    /// Replace the tree, or bring back deleted nodes.
    Restore,
    /// Read and change users and roles. It leads to all others, so it takes all others.
    Administer,
}

impl Capability {
    /// Those that a role can have, in the order of their bits in the document.
    pub const GRANTABLE: [Capability; 4] =
        [Capability::Observe, Capability::Operate, Capability::Backup, Capability::Restore];

    pub fn name(self) -> &'static str {
        match self {
            Capability::Observe => "observe",
            Capability::Operate => "operate",
            Capability::Backup => "backup",
            Capability::Restore => "restore",
            Capability::Administer => "administer",
        }
    }

    /// The bits that a user needs for it.
    pub(crate) fn bits(self) -> u8 {
        Capability::GRANTABLE.iter().position(|it| *it == self).map_or(0b1111, |bit| 1 << bit)
    }
}

impl fmt::Display for Capability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
