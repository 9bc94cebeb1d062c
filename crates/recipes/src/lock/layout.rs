//! The names of lock nodes, as Curator and kazoo write them.

use oxkeeper_client::CreateMode;
use uuid::Uuid;

/// Whose node names a lock or election uses.
///
/// These recipes respect both kinds of names, but Curator and kazoo each see only their own. So a
/// contender refuses a path on which they use another kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Compat {
    /// `_c_<uuid>-lock-<sequence>` and its relatives, below container nodes.
    #[default]
    Curator,
    /// `<uuid>__lock__<sequence>` and `<uuid>__rlock__<sequence>`, below persistent nodes.
    Kazoo,
}

/// What a contender asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockKind {
    /// A mutex. kazoo uses the same name for write locks and elections.
    Exclusive,
    /// The shared side of a read-write lock.
    Read,
    /// The exclusive side of a read-write lock.
    Write,
    /// Leadership.
    Leader,
    /// One permit of a semaphore.
    Permit,
}

/// The children of a semaphore's node: the mutex that its waiters queue for, and the permits.
pub(super) const SEMAPHORE_QUEUE: &str = "locks";
pub(super) const SEMAPHORE_PERMITS: &str = "leases";

/// What precedes the sequence number in Curator's names.
const fn curator_marker(kind: LockKind) -> &'static str {
    match kind {
        LockKind::Exclusive => "lock-",
        LockKind::Read => "__READ__",
        LockKind::Write => "__WRIT__",
        LockKind::Leader => "latch-",
        LockKind::Permit => "lease-",
    }
}

const KAZOO_EXCLUSIVE: &str = "__lock__";
const KAZOO_READ: &str = "__rlock__";

/// The start of the UUID in the names of these recipes, which respect every kind of name.
const OWN_ID_START: u32 = 0x0c5e_e9e2;

/// The names that one class of Curator, or kazoo, respects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Family {
    Kazoo,
    CuratorReadWrite,
    Curator(LockKind),
}

impl Compat {
    /// A unique name for a new contender, without the sequence number.
    pub(super) fn unique_prefix(self, kind: LockKind) -> String {
        let random = Uuid::new_v4();
        let (_, second, third, rest) = random.as_fields();
        let id = Uuid::from_fields(OWN_ID_START, second, third, rest);
        match (self, kind) {
            (Compat::Curator, _) => format!("_c_{id}-{}", curator_marker(kind)),
            (Compat::Kazoo, LockKind::Read) => format!("{}{KAZOO_READ}", id.simple()),
            (Compat::Kazoo, _) => format!("{}{KAZOO_EXCLUSIVE}", id.simple()),
        }
    }

    /// kazoo creates the lock's node once and fails if it has disappeared since.
    pub(super) fn parent_mode(self) -> CreateMode {
        match self {
            Compat::Curator => CreateMode::Container,
            Compat::Kazoo => CreateMode::Persistent,
        }
    }
}

/// The first of `names` whose program ignores the contender `own`, so that both could hold the lock.
pub(super) fn first_ignoring<'a>(own: &str, names: &'a [String]) -> Option<Entry<'a>> {
    let own = Entry::parse(own)?;
    names.iter().filter_map(|name| Entry::parse(name)).find(|other| other.ignores(&own))
}

/// The parsed name of a contender's node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry<'a> {
    pub name: &'a str,
    pub kind: LockKind,
    pub sequence: i32,
}

impl LockKind {
    /// What the node with this name asks for; `None` if it belongs to no known recipe.
    pub fn of_node(name: &str) -> Option<Self> {
        Entry::parse(name).map(|entry| entry.kind)
    }
}

impl<'a> Entry<'a> {
    /// `None` for a node that belongs to no known recipe.
    pub fn parse(name: &'a str) -> Option<Self> {
        use LockKind::{Exclusive, Leader, Permit, Read, Write};
        let curator = [Exclusive, Read, Write, Leader, Permit].map(|k| (curator_marker(k), k));
        let kazoo = [(KAZOO_EXCLUSIVE, Exclusive), (KAZOO_READ, Read)];
        // Servers print `%010d`, which takes 11 characters for the lowest numbers.
        [10, 11].into_iter().find_map(|width| {
            let (stem, number) = name.split_at_checked(name.len().checked_sub(width)?)?;
            let (_, kind) = curator.iter().chain(&kazoo).find(|(end, _)| stem.ends_with(end))?;
            Some(Entry { name, kind: *kind, sequence: number.parse().ok()? })
        })
    }

    /// Once the parent's counter has overflowed, numbers are negative or repeat.
    pub fn has_overflowed(&self) -> bool {
        !(0..i32::MAX).contains(&self.sequence)
    }

    /// Whether this contender's program would take the lock without regard to `other`.
    pub fn ignores(&self, other: &Entry<'_>) -> bool {
        let id = self.name.strip_prefix("_c_").unwrap_or(self.name);
        !id.starts_with(&format!("{OWN_ID_START:08x}")) && self.family() != other.family()
    }

    /// Says whose name this is, and how to contend with it.
    pub fn advice(&self) -> &'static str {
        match self.family() {
            Family::Kazoo => "kazoo; use its names (--compat kazoo)",
            Family::CuratorReadWrite => {
                "a read-write lock of Curator; use that (lock --write or --shared)"
            }
            Family::Curator(LockKind::Leader) => {
                "a LeaderLatch of Curator; use an election (elect)"
            }
            Family::Curator(LockKind::Permit) => {
                "a semaphore of Curator; use that (lock --permits)"
            }
            Family::Curator(_) => "a mutex of Curator; use that (lock without options)",
        }
    }

    fn family(&self) -> Family {
        match self.kind {
            _ if [KAZOO_EXCLUSIVE, KAZOO_READ].iter().any(|it| self.name.contains(it)) => {
                Family::Kazoo
            }
            LockKind::Read | LockKind::Write => Family::CuratorReadWrite,
            kind => Family::Curator(kind),
        }
    }

    pub fn conflicts_with(&self, other: &Entry<'_>) -> bool {
        self.kind != LockKind::Read || other.kind != LockKind::Read
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_curator_and_kazoo_are_parsed() {
        for (name, expected) in [
            ("_c_1f-lock-0000000007", Some((LockKind::Exclusive, 7))),
            ("_c_1f-__READ__0000000008", Some((LockKind::Read, 8))),
            ("_c_1f-__WRIT__2147483647", Some((LockKind::Write, i32::MAX))),
            ("_c_1f-latch--2147483648", Some((LockKind::Leader, i32::MIN))),
            ("_c_1f-lease--000000001", Some((LockKind::Permit, -1))),
            ("1f__lock__0000000001", Some((LockKind::Exclusive, 1))),
            ("1f__rlock__0000000002", Some((LockKind::Read, 2))),
            ("notes", None),
            ("item-0000000001", None),
            ("lock-1", None),
            ("lock-000000000x", None),
            ("ééééééé", None),
        ] {
            let parsed = Entry::parse(name).map(|entry| (entry.kind, entry.sequence));
            assert_eq!(parsed, expected, "{name}");
        }
    }
}
