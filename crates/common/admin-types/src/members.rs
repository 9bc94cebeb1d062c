//! The answer of `GET /members`: the servers of an ensemble, and what each is doing.
//!
//! Commands read it from servers of every release, so a new field needs a default.

use std::collections::BTreeMap;

use net::Srvr;
use proto::Zxid;
use serde::{Deserialize, Serialize};

/// An ensemble as one of its servers sees it.
#[derive(Debug, Clone, Default, Deserialize, Serialize)]
pub struct List {
    /// The server that has answered.
    pub server: i64,
    pub standalone: bool,
    pub leader: Option<i64>,
    /// Whether a quorum is counted by groups and weights, or with an oracle.
    #[serde(default)]
    pub has_special_quorum: bool,
    pub reconfig_enabled: bool,
    /// Whether a stored list overrides the one in this server's configuration files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_outdated_files: bool,
    pub config_version: String,
    pub tick_time: i64,
    pub init_limit: i64,
    pub sync_limit: i64,
    /// Whether a leader transfer or a reconfiguration is in progress.
    #[serde(default)]
    pub is_changing: bool,
    /// The lines `group.N` and `weight.N` of the server list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    pub members: Vec<Member>,
    /// The lists of those members that run with another one, as during a rolling change, by member.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub other_lists: BTreeMap<i64, Roster>,
    /// The voters that serve, but do not tell their lists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untold_lists: Vec<i64>,
    /// The servers that this list lacks, and that are the leader's synchronized followers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unlisted_followers: Vec<i64>,
    /// Only another member is told this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<Standing>,
}

#[derive(Debug, Clone, Default, Deserialize, Serialize)]
pub struct Member {
    pub id: i64,
    /// Its line in the server list.
    pub address: Option<String>,
    pub voter: bool,
    pub role: Role,
    /// The last transaction that the server has applied.
    #[serde(default, with = "hex_zxid")]
    pub zxid: Option<Zxid>,
    /// How many transactions the server is behind the one that is furthest ahead.
    pub lag: Option<u64>,
    pub version: Option<String>,
    /// Why the server could not be asked.
    pub problem: Option<String>,
    /// It has answered on neither its client port nor its election port. A firewall may be the cause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_silent: bool,
    #[serde(default)]
    pub health: Health,
    /// Why it is not healthy.
    #[serde(default)]
    pub reason: Option<String>,
    /// See [`Standing::wait_reason`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_reason: Option<String>,
    /// How often it has synced its log, if neither it nor its leader watches its disk. Only a rise of
    /// this number shows that the disk works.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_syncs: Option<u64>,
}

/// Whether a member can be relied on while another one is stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    /// It is ready. If it is a follower, the leader also has its recent acknowledgements.
    Healthy,
    Unhealthy,
    /// It or its leader does not tell.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A server list without its addresses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct Roster {
    pub voters: Vec<i64>,
    pub observers: Vec<i64>,
    /// The lines `group.N` and `weight.N`.
    pub groups: Vec<String>,
}

impl Roster {
    /// Picks the lines of a server list from `lines`, such as the answer to `conf`.
    pub fn parse<'a>(lines: impl IntoIterator<Item = &'a str>) -> Self {
        let mut roster = Roster::default();
        for line in lines {
            let server = line.strip_prefix("server.").and_then(|rest| rest.split_once('='));
            if let Some((Ok(id), address)) = server.map(|(id, address)| (id.parse(), address)) {
                let is_observer = address.split([':', ';']).skip(3).any(|part| part == "observer");
                if is_observer { &mut roster.observers } else { &mut roster.voters }.push(id);
            } else if line.starts_with("group.") || line.starts_with("weight.") {
                roster.groups.push(line.to_owned());
            }
        }
        roster.voters.sort_unstable();
        roster.observers.sort_unstable();
        roster.groups.sort_unstable();
        roster
    }

    pub fn has(&self, id: i64) -> bool {
        self.voters.contains(&id) || self.observers.contains(&id)
    }
}

/// What an Oxkeeper server says about itself, and about the members that it hears.
///
/// It is a line of the answer to `srvr` if [`Standing::ARGUMENT`] follows that word. So it needs no
/// port or permission that `srvr` does not need.
#[derive(Debug, Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Standing {
    /// Its `myid`; 0 if it is standalone.
    pub id: i64,
    pub role: Role,
    #[serde(with = "hex_zxid")]
    pub zxid: Option<Zxid>,
    pub version: Option<String>,
    /// Whether it was started as an observer.
    pub is_observer: bool,
    /// The established leader with which it is in contact, which may be itself.
    pub leader: Option<i64>,
    pub epoch: u32,
    /// Why it is not ready.
    pub fault: Option<String>,
    /// Why it finds no leader, if the voters' data is the cause, and what ends the wait.
    pub wait_reason: Option<String>,
    pub roster: Roster,
    /// Its learners that are synchronized and alive, and owe no acknowledgement.
    pub acknowledging: Vec<i64>,
    /// Those of them that have come as followers.
    pub followers: Vec<i64>,
    /// Whether it leads a transfer or a reconfiguration.
    pub is_changing: bool,
}

impl Standing {
    /// It has the place of the mask of `stmk`, and asks for the counters too.
    pub const ARGUMENT: &[u8; 8] = b"counters";
    const LABEL: &str = "Standing: ";

    /// Finds the line in an answer.
    pub fn parse(answer: &str) -> Option<Self> {
        serde_json::from_str(Srvr(answer).field(Self::LABEL)?).ok()
    }

    /// The added line of `srvr`.
    pub fn line(&self) -> String {
        format!("{}{}\n", Self::LABEL, serde_json::json!(self))
    }
}

/// What a server is doing at the moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Leader,
    Follower,
    Observer,
    Standalone,
    /// The server runs, but has no leader or is still synchronizing.
    Looking,
    /// The server does not answer.
    Unreachable,
    /// The server cannot be asked, for example because its client port is not listed.
    #[default]
    Unknown,
    /// A role that a later release has added.
    #[serde(untagged)]
    Other(String),
}

impl List {
    /// Derives the `lag` of each member from the zxids of all.
    pub fn compute_lag(&mut self) {
        let Some(newest) = self.members.iter().filter_map(|member| member.zxid).max() else {
            return;
        };
        for member in &mut self.members {
            let Some(own) = member.zxid else { continue };
            // Earlier epochs are complete on every server that serves.
            let applied = if own.epoch() == newest.epoch() { own.counter() } else { 0 };
            member.lag = Some(u64::from(newest.counter() - applied));
        }
    }

    /// `config_version` as a number; 0 for a list that no leader has confirmed.
    pub fn version(&self) -> u64 {
        u64::from_str_radix(self.config_version.trim_start_matches("0x"), 16).unwrap_or(0)
    }

    pub fn member(&self, id: i64) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }
}

impl Member {
    /// Whether it takes part in the ensemble, and nothing is known against its health.
    pub fn is_up(&self) -> bool {
        self.role.has_leader() && self.health != Health::Unhealthy && !self.is_silent
    }

    pub fn is_healthy(&self) -> bool {
        self.health == Health::Healthy
    }

    /// Host, quorum port and election port.
    pub fn peer_address(&self) -> &str {
        let peer = self.address.as_deref().unwrap_or_default().split(';').next();
        peer.and_then(|peer| peer.rsplit_once(':')).map_or("", |(address, _role)| address)
    }
}

impl Role {
    /// The role that an answer to `srvr` states.
    pub fn of(answer: &Srvr<'_>) -> Self {
        match answer.mode() {
            Some("leader") => Role::Leader,
            Some("follower") => Role::Follower,
            Some("observer") => Role::Observer,
            Some("standalone") => Role::Standalone,
            Some("read-only") => Role::Looking,
            _ if answer.0.contains("not currently serving") => Role::Looking,
            _ => Role::Unknown,
        }
    }

    /// The role as JSON and tables spell it.
    pub fn name(&self) -> &str {
        match self {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
            Role::Standalone => "standalone",
            Role::Looking => "looking",
            Role::Unreachable => "unreachable",
            Role::Unknown => "unknown",
            Role::Other(name) => name,
        }
    }

    /// Whether the server leads, or is synchronized with a leader.
    pub fn has_leader(&self) -> bool {
        matches!(self, Role::Leader | Role::Follower | Role::Observer)
    }
}

/// A zxid as a hex string, or null.
mod hex_zxid {
    use proto::Zxid;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<S: Serializer>(zxid: &Option<Zxid>, to: S) -> Result<S::Ok, S::Error> {
        zxid.map(|zxid| zxid.to_string()).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Zxid>, D::Error> {
        let Some(text) = Option::<String>::deserialize(from)? else { return Ok(None) };
        // Unlike `Zxid::parse`, this accepts a negative zxid: one member must not spoil the list.
        let bits = u64::from_str_radix(text.trim_start_matches("0x"), 16).map_err(Error::custom)?;
        Ok(Some(Zxid(bits.cast_signed())))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_member_of_any_release_is_passed_on_unchanged() {
        for (role, zxid, is_up) in [
            ("leader", Some("0x100000002"), true),
            ("unknown", None, false),
            ("witness", Some("0xffffffffffffffff"), false),
        ] {
            let sent = json!({
                "id": 1, "address": null, "voter": true, "role": role, "zxid": zxid, "lag": null,
                "version": null, "problem": null, "health": "unknown", "reason": null,
            });
            let member: Member = serde_json::from_value(sent.clone()).unwrap();
            assert_eq!(member.role.name(), role);
            assert_eq!(member.is_up(), is_up);
            assert_eq!(json!(member), sent);
        }
    }
}
