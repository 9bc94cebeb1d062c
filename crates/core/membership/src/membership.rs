//! The whole server list: members and quorum rule.

use std::collections::BTreeMap;
use std::path::PathBuf;

use proto::ServerId;
use thiserror::Error;

use super::java_string::{split, trim};
use super::{Entry, Member, Properties, Role, server_line};

/// Which sets of servers may decide.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Quorum {
    /// More than half of the voters.
    Majority {
        /// File that decides between two voters.
        oracle: Option<PathBuf>,
    },
    /// More than half of the groups, in each more than half of its weight.
    Hierarchical {
        /// Group of each server.
        groups: BTreeMap<ServerId, i64>,
        /// Votes of each server that is in a group.
        weights: BTreeMap<ServerId, i64>,
    },
}

/// A version of the server list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    /// All members by number.
    pub members: BTreeMap<ServerId, Member>,
    /// The quorum rule.
    pub quorum: Quorum,
    /// Zxid of the change that made this list.
    pub version: i64,
}

impl Membership {
    /// Members with a vote.
    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|member| member.role == Role::Participant)
    }

    /// Members without a vote.
    pub fn observers(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|member| member.role == Role::Observer)
    }

    /// The list as servers send it to each other and to clients (`QuorumMaj.toString`,
    /// `QuorumHierarchical.toString`).
    pub fn to_text(&self) -> String {
        let mut lines = self.to_lines();
        lines.push(format!("version={:x}", self.version));
        lines.join("\n")
    }

    /// The `server`, `group` and `weight` lines, as a configuration file has them.
    pub fn to_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for member in self.members.values() {
            lines.push(format!("server.{}={member}", member.id));
        }
        if let Quorum::Hierarchical { groups, weights } = &self.quorum {
            let mut by_group: BTreeMap<i64, Vec<String>> = BTreeMap::new();
            for (server, group) in groups {
                by_group.entry(*group).or_default().push(server.to_string());
            }
            for (group, servers) in by_group {
                lines.push(format!("group.{group}={}", servers.join(":")));
            }
            for (server, weight) in weights {
                lines.push(format!("weight.{server}={weight}"));
            }
        }
        lines
    }
}

/// What is wrong with a server list.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum MembershipError {
    /// An entry is invalid.
    #[error("{}={}: {reason}", .entry.key, .entry.value)]
    Entry {
        /// The entry.
        entry: Entry,
        /// Java's error message.
        reason: String,
        /// Whether a number is malformed. Java returns a different error code for that.
        is_number: bool,
    },
    /// The entries do not fit together.
    #[error("{0}")]
    Whole(String),
}

/// How a list is read.
#[derive(Debug, Clone, Default)]
pub struct ReadOptions {
    /// Whether a server may have several addresses (`multiAddress.enabled`).
    pub several_addresses: bool,
    /// The oracle of two voters; with it groups do not count.
    pub oracle: Option<PathBuf>,
}

impl Membership {
    /// Reads the list from these entries; other keys are ignored.
    ///
    /// # Errors
    /// [`MembershipError`], the first that Java would find.
    pub fn read(entries: &Properties, options: &ReadOptions) -> Result<Self, MembershipError> {
        let mut members = BTreeMap::new();
        let mut version = 0;
        for entry in entries.iter() {
            if let Some(id) = entry.key.strip_prefix("server.") {
                let id = ServerId(number(entry, id, "server")?);
                let member = server_line::parse(id, &entry.value, options.several_addresses)
                    .map_err(|reason| refuse(entry, reason))?;
                members.insert(id, member);
            } else if entry.key == "version" {
                version = i64::from_str_radix(&entry.value, 16)
                    .map_err(|_| no_number(entry, "must be a hexadecimal number".to_owned()))?;
            }
        }
        let quorum = match &options.oracle {
            None if is_hierarchical(entries) => read_groups(entries, &members)?,
            oracle => Quorum::Majority { oracle: oracle.clone() },
        };
        Ok(Membership { members, quorum, version })
    }
}

fn is_hierarchical(entries: &Properties) -> bool {
    entries.iter().any(|entry| {
        let key = trim(&entry.key);
        key.starts_with("group") || key.starts_with("weight")
    })
}

fn read_groups(
    entries: &Properties,
    members: &BTreeMap<ServerId, Member>,
) -> Result<Quorum, MembershipError> {
    let mut groups = BTreeMap::new();
    let mut weights = BTreeMap::new();
    for entry in entries.iter() {
        if entry.key.starts_with("group") {
            let group = number(entry, after_dot(&entry.key), "group")?;
            for server in split(&entry.value, ':') {
                let id = ServerId(number(entry, server, "server")?);
                if groups.insert(id, group).is_some() {
                    // The missing blank is Java's.
                    return Err(refuse(entry, format!("Server {id}is in multiple groups")));
                }
            }
        } else if entry.key.starts_with("weight") {
            let id = ServerId(number(entry, after_dot(&entry.key), "server")?);
            weights.insert(id, number(entry, &entry.value, "weight")?);
        }
    }
    check_groups(members, &groups, &mut weights)?;
    Ok(Quorum::Hierarchical { groups, weights })
}

fn check_groups(
    members: &BTreeMap<ServerId, Member>,
    groups: &BTreeMap<ServerId, i64>,
    weights: &mut BTreeMap<ServerId, i64>,
) -> Result<(), MembershipError> {
    for member in members.values().filter(|member| member.role == Role::Participant) {
        if !groups.contains_key(&member.id) {
            return Err(MembershipError::Whole(format!(
                "Server {}is not in a group. Every voter must be in a line group.N",
                member.id
            )));
        }
        weights.entry(member.id).or_insert(1);
    }
    match groups.keys().find(|id| !weights.contains_key(id)) {
        Some(id) => Err(MembershipError::Whole(format!(
            "Server {id} is in a group, but it is no voter and has no line weight.{id}"
        ))),
        None => Ok(()),
    }
}

/// Java takes what follows the first dot, or everything without one.
fn after_dot(key: &str) -> &str {
    key.split_once('.').map_or(key, |(_, after)| after)
}

fn number(entry: &Entry, text: &str, what: &str) -> Result<i64, MembershipError> {
    text.parse()
        .map_err(|_| no_number(entry, format!("\"{text}\" must be the decimal number of a {what}")))
}

fn no_number(entry: &Entry, reason: String) -> MembershipError {
    MembershipError::Entry { entry: entry.clone(), reason, is_number: true }
}

fn refuse(entry: &Entry, reason: String) -> MembershipError {
    MembershipError::Entry { entry: entry.clone(), reason, is_number: false }
}
