//! What clients and logs show after a step.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use testkit::ensemble::MyId;

/// The names of nodes that clients have created.
pub type Writes = BTreeSet<String>;

/// Where Oxkeeper may refuse although Java serves. No procedure reaches the limits on memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exception {
    UnsureVoter,
    OtherEnsemble,
    DamagedData,
}

impl Exception {
    pub const ALL: [Self; 3] = [Self::UnsureVoter, Self::OtherEnsemble, Self::DamagedData];

    /// How the log names it.
    pub fn phrase(self) -> &'static str {
        match self {
            Self::UnsureVoter => "Waiting for server",
            Self::OtherEnsemble => "stays out of another ensemble",
            Self::DamagedData => "accept-data-loss",
        }
    }
}

/// What has become of the client that a server had before the step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Connection {
    Kept,
    Closed,
}

/// One server that was started.
#[derive(Debug, Default, Clone)]
pub struct Seen {
    pub has_exited: bool,
    pub is_leader: bool,
    /// What a client reads after a `sync`; `None` if the server does not serve.
    pub tree: Option<Writes>,
    pub connection: Option<Connection>,
    /// What it has logged since it started or last served.
    pub named: Vec<Exception>,
}

#[derive(Debug, Default, Clone)]
pub struct Observation {
    pub servers: BTreeMap<MyId, Seen>,
    /// All writes that were acknowledged up to here.
    pub acknowledged: Writes,
}

impl Observation {
    pub fn is_up(&self, id: MyId) -> bool {
        self.servers.get(&id).is_some_and(|seen| !seen.has_exited)
    }

    pub fn tree(&self, id: MyId) -> Option<&Writes> {
        self.servers.get(&id)?.tree.as_ref()
    }

    pub fn serves(&self, id: MyId) -> bool {
        self.tree(id).is_some()
    }

    /// Of the servers that serve.
    pub fn trees(&self) -> impl Iterator<Item = (MyId, &Writes)> {
        self.servers.keys().filter_map(|id| Some((*id, self.tree(*id)?)))
    }

    pub fn connection(&self, id: MyId) -> Option<Connection> {
        self.servers.get(&id)?.connection
    }

    pub fn names(&self, id: MyId, exception: Exception) -> bool {
        self.servers.get(&id).is_some_and(|seen| seen.named.contains(&exception))
    }

    pub fn leader(&self) -> Option<MyId> {
        self.servers.iter().find(|(_, seen)| seen.is_leader).map(|(id, _)| *id)
    }
}

impl Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (id, seen) in &self.servers {
            let role = if seen.is_leader { "leads with" } else { "serves" };
            match &seen.tree {
                Some(tree) => write!(f, " [{id} {role} {}", tree.len())?,
                None if seen.has_exited => write!(f, " [{id} has exited")?,
                None => write!(f, " [{id} does not serve")?,
            }
            if seen.connection == Some(Connection::Closed) {
                f.write_str(", closed its client")?;
            }
            seen.named.iter().try_for_each(|it| write!(f, ", \"{}\"", it.phrase()))?;
            f.write_str("]")?;
        }
        Ok(())
    }
}
