//! `version-2/oxkeeper.members`: the server list as a part of the data.
//!
//! ```text
//! format=1
//! known=<SHA-1>    one line for each list that this server has had, whatever its version
//! [committed]
//! <server lines and version>
//! [pending]        only while a list is proposed
//! <server lines and version>
//! sha1=<SHA-1 of all that precedes this line>
//! ```

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use membership::{Membership, Properties, ReadOptions};
use sha1::{Digest, Sha1};

use crate::escape_non_ascii;

const HEADER: &str = "format=1\n";
const COMMITTED: &str = "[committed]\n";
const PENDING: &str = "[pending]\n";

/// What a member with `reconfigEnabled` keeps of the server list in its data directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredList {
    pub(crate) committed: Membership,
    pub(crate) pending: Option<Membership>,
    /// Fingerprints of all lists since the operator last wrote a new one. They tell outdated
    /// configuration files from edited ones.
    known: BTreeSet<String>,
}

impl StoredList {
    pub(crate) fn new(committed: Membership, pending: Option<Membership>) -> Self {
        StoredList { known: [fingerprint(&committed)].into(), committed, pending }
    }

    /// The file's place in `dataDir`.
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("version-2/oxkeeper.members")
    }

    /// Replaces both lists. Once written, a higher version wins over the configuration files.
    pub fn advance(&mut self, committed: Membership, pending: Option<Membership>) {
        self.known.insert(fingerprint(&committed));
        self.committed = committed;
        self.pending = pending;
    }

    /// Whether `list` has the committed servers, or is an older list that this server has had.
    pub(crate) fn descends_from(&self, list: &Membership) -> bool {
        if list.version < self.committed.version {
            return self.known.contains(&fingerprint(list));
        }
        self.has_servers_of(list)
    }

    pub(crate) fn has_servers_of(&self, list: &Membership) -> bool {
        fingerprint(list) == fingerprint(&self.committed)
    }

    /// Replaces the file atomically and durably. The caller holds the lock of `data_dir`.
    ///
    /// # Errors
    /// Those of the file system. The call can be repeated.
    pub fn write(&self, data_dir: &Path) -> io::Result<()> {
        let path = Self::path(data_dir);
        let temporary = path.with_extension("members.tmp");
        let mut file = File::create(&temporary)?;
        file.write_all(self.encode().as_bytes())?;
        file.sync_all()?;
        drop(file);
        fs::rename(temporary, path)?;
        // Windows cannot open a directory.
        if cfg!(unix) { File::open(data_dir.join("version-2"))?.sync_all() } else { Ok(()) }
    }

    /// `None` if there is no file, or the data around it was wiped. The error is a reason.
    pub(crate) fn read(data_dir: &Path, oracle: Option<PathBuf>) -> Result<Option<Self>, String> {
        let path = Self::path(data_dir);
        if !path.exists() || is_wiped(data_dir) {
            return Ok(None);
        }
        let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
        Self::decode(&text, &ReadOptions { several_addresses: true, oracle }).map(Some)
    }

    fn encode(&self) -> String {
        let lines = |list: &Membership| escape_non_ascii(&list.to_text().replace('\\', "\\\\"));
        let mut text = HEADER.to_owned();
        text.extend(self.known.iter().map(|known| format!("known={known}\n")));
        text += &format!("{COMMITTED}{}\n", lines(&self.committed));
        text.extend(self.pending.iter().map(|list| format!("{PENDING}{}\n", lines(list))));
        format!("{text}sha1={}\n", sha1(&text))
    }

    fn decode(text: &str, options: &ReadOptions) -> Result<Self, String> {
        let checked = text.rsplit_once("sha1=").filter(|(body, sum)| sha1(body) == sum.trim_end());
        let (body, _) = checked.ok_or("it was edited or damaged")?;
        let parts = body.strip_prefix(HEADER).and_then(|body| body.split_once(COMMITTED));
        let (known, lists) = parts.ok_or("it has the format of a later release")?;
        let mut lists = lists.split(PENDING).map(|text| {
            let entries = Properties::parse(text.as_bytes()).map_err(|error| error.to_string())?;
            Membership::read(&entries, options).map_err(|error| error.to_string())
        });
        let known = known.lines().filter_map(|line| line.strip_prefix("known="));
        Ok(StoredList {
            committed: lists.next().ok_or("it has no list")??,
            pending: lists.next().transpose()?,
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

fn sha1(text: &str) -> String {
    Sha1::digest(text).iter().map(|byte| format!("{byte:02x}")).collect()
}
