use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ServerId;
use thiserror::Error;

use super::{
    MalformedEscape, Member, Membership, MembershipError, Properties, Quorum, ReadOptions, Role,
};
use crate::ConfigText;
use crate::quorum::{self, Group, Verifier};

/// One version of the server list with its quorums. Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Configuration(Arc<Parts>);

#[derive(Debug, PartialEq, Eq)]
struct Parts {
    list: Membership,
    text: ConfigText,
    verifier: Verifier,
}

/// Why a text cannot be parsed as a configuration.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Unreadable {
    /// It is no properties file.
    #[error(transparent)]
    Syntax(#[from] MalformedEscape),
    /// Its list has a flaw.
    #[error(transparent)]
    List(#[from] MembershipError),
    /// It has no quorums.
    #[error(transparent)]
    Quorum(#[from] quorum::Error),
}

impl Configuration {
    /// The quorums of a list.
    ///
    /// # Errors
    /// When there is no voter, or groups and weights do not fit.
    pub fn new(mut list: Membership) -> Result<Self, quorum::Error> {
        // One list has one form, whichever way it was written.
        for member in list.members.values_mut() {
            for client in member.client.iter_mut().chain(&mut member.secure_client) {
                client.host.take_if(|host| host == "0.0.0.0");
            }
        }
        let (text, verifier) = (ConfigText::new(&list.to_text()), verifier(&list)?);
        Ok(Configuration(Arc::new(Parts { list, text, verifier })))
    }

    /// Parses the text from another server or a transaction (`QuorumPeer.configFromString`).
    ///
    /// # Errors
    /// [`Unreadable`].
    pub fn read(text: &ConfigText) -> Result<Self, Unreadable> {
        let entries = Properties::parse(text.as_str().as_bytes())?;
        // Its author has already checked whether several addresses are allowed.
        let options = ReadOptions { several_addresses: true, oracle: None };
        Ok(Configuration::new(Membership::read(&entries, &options)?)?)
    }

    /// The same servers under another version.
    pub fn with_version(&self, version: i64) -> Self {
        self.with_list(Membership { version, ..self.0.list.clone() })
    }

    /// This list with each wildcard host replaced by the host that `known` has for that server.
    /// A server that writes `0.0.0.0` for itself hands that line to all others when it leads.
    pub(super) fn with_known_hosts(&self, known: &Configuration) -> Self {
        let mut list = self.0.list.clone();
        for member in list.members.values_mut() {
            let Some(known) = known.member(member.id) else { continue };
            for (at, address) in member.addresses.iter_mut().enumerate() {
                let mut hosts = known.addresses.get(at).into_iter().chain(&known.addresses);
                if address.is_placeholder()
                    && let Some(known) = hosts.find(|known| !known.is_placeholder())
                {
                    address.host.clone_from(&known.host);
                }
            }
        }
        if list == self.0.list { self.clone() } else { self.with_list(list) }
    }

    /// `list` must have the same voters and quorums.
    fn with_list(&self, list: Membership) -> Self {
        let (text, verifier) = (ConfigText::new(&list.to_text()), self.0.verifier.clone());
        Configuration(Arc::new(Parts { list, text, verifier }))
    }

    /// The zxid of the change that made it; 0 for a configuration from a file that was never
    /// committed.
    pub fn version(&self) -> i64 {
        self.0.list.version
    }

    /// The list.
    pub fn list(&self) -> &Membership {
        &self.0.list
    }

    /// The text that is sent to other servers.
    pub fn text(&self) -> &ConfigText {
        &self.0.text
    }

    /// Its quorum rule.
    pub fn verifier(&self) -> &Verifier {
        &self.0.verifier
    }

    /// Whether nothing but the version differs.
    pub fn has_same_servers(&self, other: &Configuration) -> bool {
        let (mine, theirs) = (&self.0.list, &other.0.list);
        mine.members == theirs.members && mine.quorum == theirs.quorum
    }

    /// Whether `server` only observes. One that is not in the list follows without a vote, as a
    /// joining server has to.
    pub fn is_observer(&self, server: ServerId) -> bool {
        self.member(server).is_some_and(|member| member.role == Role::Observer)
    }

    /// Whether `server` votes in both, and learners find it where they found it before.
    pub fn keeps_leader(&self, server: ServerId, next: &Configuration) -> bool {
        let place = |configuration: &Configuration| -> Option<BTreeSet<(String, u16)>> {
            let member = configuration.member(server)?;
            let is_voter = member.role == Role::Participant;
            let addresses = member.addresses.iter().map(|a| (a.host.clone(), a.quorum_port));
            is_voter.then(|| addresses.collect())
        };
        place(self).is_some() && place(self) == place(&next.with_known_hosts(self))
    }

    fn member(&self, server: ServerId) -> Option<&Member> {
        self.0.list.members.get(&server)
    }
}

fn verifier(list: &Membership) -> Result<Verifier, quorum::Error> {
    let voters: Vec<ServerId> = list.voters().map(|member| member.id).collect();
    let Quorum::Hierarchical { groups, weights } = &list.quorum else {
        return Verifier::majority(voters);
    };
    let mut members: BTreeMap<i64, Vec<ServerId>> = BTreeMap::new();
    for (server, group) in groups {
        members.entry(*group).or_default().push(*server);
    }
    let groups: Vec<_> = members.into_iter().map(|(id, members)| Group { id, members }).collect();
    let weights: Vec<_> = weights.iter().map(|(server, weight)| (*server, *weight)).collect();
    Verifier::hierarchical(voters, &groups, &weights)
}
