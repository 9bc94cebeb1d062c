//! `version-2/oxkeeper.members`: the server list as a part of the data.
//!
//! ```text
//! format=1
//! known=<SHA-1>    for each list that this server has had: of its lines, its voters and their ids
//! [committed]
//! <server lines and version>
//! [pending]        only while a list is proposed
//! <server lines and version>
//! [former]         only after `member recover`
//! <lines of the servers that it has removed>
//! sha1=<SHA-1 of all that precedes this line>
//! ```

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use atomic_file::Readers;
use bounded::Limit;
use membership::{Member, Membership, Properties, Quorum, ReadOptions};
use sha1::{Digest, Sha1};

use crate::{Ensemble, escape_non_ascii};

const HEADER: &str = "format=1\n";
const COMMITTED: &str = "[committed]\n";
const PENDING: &str = "[pending]\n";
const FORMER: &str = "[former]\n";

/// What a member keeps of the server list in its data directory, with `reconfigEnabled` or after
/// `member recover`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredList {
    pub(crate) committed: Membership,
    pub(crate) pending: Option<Membership>,
    /// Fingerprints of all lists since the operator last wrote a new one. They tell outdated
    /// configuration files from edited ones.
    known: BTreeSet<String>,
    /// Set once a recovery has changed the list: the servers that have not been added again.
    former: Option<Membership>,
}

impl StoredList {
    pub(crate) fn new(committed: Membership, pending: Option<Membership>) -> Self {
        StoredList { known: fingerprints(&committed).into(), committed, pending, former: None }
    }

    /// What to store when a recovery gives `ensemble` this list.
    pub fn recovered(ensemble: &Ensemble, list: Membership) -> Self {
        let old = &ensemble.membership;
        let mut stored =
            ensemble.stored_list.clone().unwrap_or_else(|| Self::new(old.clone(), None));
        stored.note_recovery(&list);
        stored.advance(list, None);
        stored
    }

    /// Makes the next [`StoredList::advance`] to `list` keep the removed servers as former members.
    pub fn note_recovery(&mut self, list: &Membership) {
        if !self.has_servers_of(list) {
            let known = self.former_members().chain(self.committed.members.values());
            let members = known.map(|member| (member.id, member.clone())).collect();
            let quorum = Quorum::Majority { oracle: None };
            self.former = Some(Membership { members, quorum, version: 0 });
        }
    }

    /// The servers that a recovery has removed.
    pub fn former_members(&self) -> impl Iterator<Item = &Member> {
        self.former.iter().flat_map(|former| former.members.values())
    }

    pub(crate) fn is_recovered(&self) -> bool {
        self.former.is_some()
    }

    /// Starts anew with a list that the operator has written.
    pub(crate) fn replaced_by(mut self, list: Membership, pending: Option<Membership>) -> Self {
        self.known.clear();
        self.advance(list, pending);
        self.former.take_if(|former| former.members.is_empty());
        self
    }

    /// The file's place in `dataDir`.
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("version-2/oxkeeper.members")
    }

    /// Replaces both lists. Once written, a higher version wins over the configuration files.
    pub fn advance(&mut self, committed: Membership, pending: Option<Membership>) {
        self.known.extend(fingerprints(&committed));
        if let Some(former) = &mut self.former {
            former.members.retain(|id, _| !committed.members.contains_key(id));
        }
        self.committed = committed;
        self.pending = pending;
    }

    /// Whether `list` has the committed servers, or is an older list that this server has had.
    pub(crate) fn descends_from(&self, list: &Membership) -> bool {
        if self.is_newer_than(list) {
            return self.known.contains(&fingerprint(list));
        }
        self.has_servers_of(list)
    }

    /// Whether `list` has voters that a change has replaced, or is about to replace.
    pub(crate) fn replaces_voters_of(&self, list: &Membership) -> bool {
        self.replaces(list, voters_fingerprint)
    }

    /// The same by ids and weights. Data that was copied to another ensemble shares no address.
    pub(crate) fn replaces_voter_ids_of(&self, list: &Membership) -> bool {
        let stored: BTreeSet<_> = self.lists().flat_map(voter_addresses).collect();
        self.replaces(list, voter_ids_fingerprint)
            && voter_addresses(list).any(|address| stored.contains(&address))
    }

    fn replaces(&self, list: &Membership, fingerprint: fn(&Membership) -> String) -> bool {
        let voters = fingerprint(list);
        self.is_newer_than(list)
            && self.known.contains(&voters)
            && self.lists().any(|list| fingerprint(list) != voters)
    }

    fn lists(&self) -> impl Iterator<Item = &Membership> {
        self.pending.iter().chain([&self.committed])
    }

    fn is_newer_than(&self, list: &Membership) -> bool {
        // A static list keeps its version in a recovery.
        list.version < self.committed.version || self.is_recovered()
    }

    pub(crate) fn has_servers_of(&self, list: &Membership) -> bool {
        fingerprint(list) == fingerprint(&self.committed)
    }

    /// Replaces the file atomically and durably. The caller holds the lock of `data_dir`.
    ///
    /// # Errors
    /// Those of the file system. The call can be repeated.
    pub fn write(&self, data_dir: &Path) -> io::Result<()> {
        atomic_file::replace(&Self::path(data_dir), self.encode().as_bytes(), Readers::Usual)
            .map(drop)
    }

    /// `None` if there is no file, or the data around it was wiped. The error is a reason.
    pub(crate) fn read(data_dir: &Path, oracle: Option<PathBuf>) -> Result<Option<Self>, String> {
        let path = Self::path(data_dir);
        if !path.exists() || is_wiped(data_dir) {
            return Ok(None);
        }
        let text =
            bounded::read_to_string(path, Limit::Config).map_err(|error| error.to_string())?;
        Self::decode(&text, &ReadOptions { several_addresses: true, oracle }).map(Some)
    }

    fn encode(&self) -> String {
        let lines = |list: &Membership| escape_non_ascii(&list.to_text().replace('\\', "\\\\"));
        let mut text = HEADER.to_owned();
        text.extend(self.known.iter().map(|known| format!("known={known}\n")));
        text += &format!("{COMMITTED}{}\n", lines(&self.committed));
        text.extend(self.pending.iter().map(|list| format!("{PENDING}{}\n", lines(list))));
        text.extend(self.former.iter().map(|list| format!("{FORMER}{}\n", lines(list))));
        format!("{text}sha1={}\n", sha1(&text))
    }

    fn decode(text: &str, options: &ReadOptions) -> Result<Self, String> {
        let checked = text.rsplit_once("sha1=").filter(|(body, sum)| sha1(body) == sum.trim_end());
        let (body, _) = checked.ok_or("it was edited or damaged")?;
        let parts = body.strip_prefix(HEADER).and_then(|body| body.split_once(COMMITTED));
        let (known, lists) = parts.ok_or("it has the format of a later release")?;
        let read = |text: &str| {
            let entries = Properties::parse(text.as_bytes()).map_err(|error| error.to_string())?;
            Membership::read(&entries, options).map_err(|error| error.to_string())
        };
        let mut sections = lists.split(FORMER);
        let mut lists = sections.next().unwrap_or_default().split(PENDING).map(read);
        let known = known.lines().filter_map(|line| line.strip_prefix("known="));
        Ok(StoredList {
            committed: lists.next().ok_or("it has no list")??,
            pending: lists.next().transpose()?,
            former: sections.next().map(read).transpose()?,
            known: known.map(str::to_owned).collect(),
        })
    }
}

/// A script that was written for Java may delete only the files that it knows. A repair, which
/// moves them to `set-aside`, is no wipe.
fn is_wiped(data_dir: &Path) -> bool {
    let is_data = |name: &str| {
        name.starts_with("snapshot.") || name.ends_with("Epoch") || name == "set-aside"
    };
    fs::read_dir(data_dir.join("version-2")).is_ok_and(|entries| {
        !entries.flatten().any(|entry| is_data(&entry.file_name().to_string_lossy()))
    })
}

fn fingerprint(list: &Membership) -> String {
    sha1(&Membership { version: 0, ..list.clone() }.to_text())
}

/// Covers only what decides who forms a quorum.
fn voters_fingerprint(list: &Membership) -> String {
    let voters = list
        .voters()
        .map(|voter| (voter.id, Member { client: None, secure_client: None, ..voter.clone() }));
    let voters = Membership { members: voters.collect(), quorum: list.quorum.clone(), version: 0 };
    sha1(&format!("voters\n{}", voters.to_text()))
}

fn voter_ids_fingerprint(list: &Membership) -> String {
    let ids: Vec<_> = list.voters().map(|voter| voter.id.to_string()).collect();
    let weights = Membership { members: [].into(), quorum: list.quorum.clone(), version: 0 };
    sha1(&format!("ids={}\n{}", ids.join(","), weights.to_text()))
}

fn fingerprints(list: &Membership) -> [String; 3] {
    [fingerprint(list), voters_fingerprint(list), voter_ids_fingerprint(list)]
}

/// Without wildcards, which any ensemble may have.
fn voter_addresses(list: &Membership) -> impl Iterator<Item = (String, u16)> {
    let addresses =
        list.voters().flat_map(|voter| &voter.addresses).filter(|it| !it.is_placeholder());
    addresses.flat_map(|it| {
        [it.quorum_port, it.election_port].map(|port| (it.host.to_lowercase(), port))
    })
}

fn sha1(text: &str) -> String {
    hex::encode(Sha1::digest(text))
}
