//! Tries recovery from a server's files, without changing them.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use proto::path::QUOTA;
use proto::{AclList, EphemeralRules, SessionId, Txn, TxnRecord, Zxid};
use storage::snapshot::{SnapshotNode, SnapshotTail};
use storage::vfs::{OverlayVfs, Vfs};
use storage::{DataDirs, Recovered, RecoveryError, RecoveryOptions, RecoverySink, recover};
use tree::quota::{STATS_NAME, StatsTrack, stats_path};
use tree::{DataTree, Loader, Options, Watches};

use super::contents::Contents;
use crate::system::{current_uid, owner_and_mode};

/// The number of nodes or transactions between deadline checks.
const CLOCK_EVERY: u64 = 4096;

/// The result of recovering from the files.
#[derive(Debug)]
pub enum History {
    /// The directories do not exist yet; a new server creates them.
    None,
    /// The server would start, with this tree.
    Recovered(Recovered, Box<Contents>),
    /// The server would refuse to start.
    Refused(RecoveryError),
    /// Recovery was skipped or cut short, for this reason.
    Unknown(String),
}

/// Only then is a refusal to read its files also the server's.
fn is_own(dir: &Path) -> bool {
    dir.metadata().is_ok_and(|meta| owner_and_mode(&meta).0 == current_uid())
}

impl History {
    /// Recovers as a server does, without changing a file.
    pub(super) fn recover(dirs: &DataDirs, until: Instant) -> Self {
        let vfs: Arc<dyn Vfs> = Arc::new(OverlayVfs::default());
        let options = RecoveryOptions::default();
        let mut replay = Replay::new(until);
        match recover(&vfs, dirs, &options, &mut replay) {
            _ if replay.is_late => {
                History::Unknown("the replay did not finish in time; raise --seconds".to_owned())
            }
            Ok(recovered) => {
                let contents = Contents::of(replay.tree, &replay.sessions, replay.quota_drifts);
                History::Recovered(recovered, Box::new(contents))
            }
            Err(RecoveryError::Storage(storage::Error::Io { source, .. }))
                if source.kind() == ErrorKind::PermissionDenied && !is_own(&dirs.snap_dir()) =>
            {
                History::Unknown(
                    "this account may not read the files; run this as root or as their owner"
                        .to_owned(),
                )
            }
            Err(error) => History::Refused(error),
        }
    }

    /// The snapshot that a server would load.
    pub(crate) fn snapshot_zxid(&self) -> Option<Zxid> {
        match self {
            History::Recovered(recovered, _) => recovered.snapshot_zxid,
            _ => None,
        }
    }

    /// The recovered tree.
    pub fn contents(&self) -> Option<&Contents> {
        match self {
            History::Recovered(_, contents) => Some(contents),
            _ => None,
        }
    }
}

/// A quota whose recorded usage differs from the actual one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuotaDrift {
    /// The limited path.
    pub path: String,
    /// The number of nodes the server had counted.
    pub counted: i64,
    /// How many there are.
    pub real: i64,
}

struct Replay {
    until: Instant,
    is_late: bool,
    steps: u64,
    options: Options,
    loader: Option<(Zxid, Loader)>,
    tree: DataTree,
    sessions: BTreeSet<SessionId>,
    /// The quota usage recorded in the snapshot.
    counted: Vec<(String, i64)>,
    quota_drifts: Vec<QuotaDrift>,
    watches: Watches,
}

impl Replay {
    fn new(until: Instant) -> Self {
        // Whether extended types are on is not in the files. If they are off, an owner that looks
        // like a time to live is a session of server 255.
        let ephemeral = EphemeralRules { extended_types: true, emulate_353: false };
        let options = Options { hash_seed: 0, digest: true, ephemeral };
        Replay {
            until,
            is_late: false,
            steps: 0,
            options,
            loader: None,
            tree: DataTree::new(options),
            sessions: BTreeSet::new(),
            counted: Vec::new(),
            quota_drifts: Vec::new(),
            watches: Watches::new(),
        }
    }

    /// Loading recounts the usage. The recorded count may be off by the number of changes made
    /// while the fuzzy snapshot was written.
    fn find_quota_drifts(&mut self, changes_meanwhile: i64) {
        for (path, counted) in std::mem::take(&mut self.counted) {
            let stats = self.tree.find(&stats_path(&path)).map(|id| self.tree.node(id));
            let stats = stats.and_then(|node| StatsTrack::parse(node.data().bytes()?).ok());
            let real = stats.map_or(counted, |stats| stats.count());
            if (counted - real).abs() > changes_meanwhile {
                self.quota_drifts.push(QuotaDrift { path, counted, real });
            }
        }
    }
}

impl RecoverySink for Replay {
    fn begin_snapshot(
        &mut self,
        zxid: Zxid,
        sessions: &[(SessionId, i32)],
        acls: &[(i64, AclList)],
    ) -> Result<(), String> {
        self.loader = Some((zxid, Loader::new(self.options, acls)));
        self.sessions = sessions.iter().map(|(id, _)| *id).collect();
        self.counted.clear();
        self.quota_drifts.clear();
        Ok(())
    }

    fn node(&mut self, node: SnapshotNode<'_>) -> Result<(), String> {
        let Some((_, loader)) = &mut self.loader else {
            return Err("a node came before its snapshot".to_owned());
        };
        if let Some(path) = counted_path(&node.path)
            && let Some(stats) = node.data.bytes().and_then(|text| StatsTrack::parse(text).ok())
        {
            self.counted.push((path.to_owned(), stats.count()));
        }
        let path = if node.path == "/" { "" } else { &*node.path };
        loader.node(path, node.data, node.acl_key, node.stat).map_err(|error| error.to_string())
    }

    fn end_snapshot(&mut self, tail: &SnapshotTail) -> Result<(), String> {
        let Some((zxid, loader)) = self.loader.take() else {
            return Err("an end came before its snapshot".to_owned());
        };
        self.tree = loader.finish(zxid, tail.digest).map_err(|error| error.to_string())?;
        // Without the last-zxid section that number is unknown.
        let changes = tail.last_zxid.map_or(i64::MAX, |last| (last.0 - zxid.0).max(0));
        self.find_quota_drifts(changes);
        Ok(())
    }

    fn txn(&mut self, record: TxnRecord, _len_bytes: usize) {
        match &record.txn {
            Txn::CreateSession { .. } => {
                self.sessions.insert(record.header.client_id);
            }
            Txn::CloseSession { .. } => {
                self.sessions.remove(&record.header.client_id);
            }
            _ => {}
        }
        let watches = &mut self.watches;
        let mut events = Vec::new();
        self.tree.apply(&record.header, &record.txn, record.digest, watches, &mut events);
    }

    fn is_cancelled(&mut self) -> bool {
        self.steps += 1;
        self.is_late |= self.steps.is_multiple_of(CLOCK_EVERY) && Instant::now() > self.until;
        self.is_late
    }
}

/// The path whose usage a quota stats node records.
fn counted_path(path: &str) -> Option<&str> {
    path.strip_prefix(QUOTA)?.strip_suffix(STATS_NAME)?.strip_suffix('/')
}
