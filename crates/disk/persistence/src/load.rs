use peer::Restored;
use proto::Zxid;
use storage::{Note, Recovered, RecoveryError, recover};
use tracing::{info, warn};
use tree::DataTree;
use zab::Timeline;

use crate::Files;
use crate::rebuild::Rebuild;

/// How much of the history goes into the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// All of it.
    Everything,
    /// All of it. The version of the tree at this zxid, which is committed, is kept too.
    KeepingVersion(Zxid),
    /// Only the committed part; the rest is returned unapplied.
    UpTo(Zxid),
}

/// What was read.
pub struct Loaded {
    /// The tree.
    pub tree: DataTree,
    /// What else the peer has to know.
    pub restored: Restored,
    /// Where the history ends, -1 when it may be missing, and how it was found.
    pub recovered: Recovered,
}

impl Files {
    /// Reads what is on the disk, and repairs what a crash left there (see [`recover`]).
    ///
    /// # Errors
    /// When the files do not give a whole history.
    pub fn load(&self, scope: Scope) -> Result<Loaded, RecoveryError> {
        self.load_or_end(scope).map_err(|(error, _)| error)
    }

    /// As [`Files::load`]. An error comes with the last zxid that could be read.
    pub(crate) fn load_or_end(&self, scope: Scope) -> Result<Loaded, (RecoveryError, Zxid)> {
        let timeline = Timeline::new(Zxid::ZERO, 0, self.replay_limits);
        let mut rebuild = Rebuild::new(self.tree, scope, timeline);
        let mut recovered = Err(RecoveryError::Stopped);
        (self.feed)(&mut rebuild, &mut |sink| {
            recovered = recover(&self.vfs, &self.dirs, &self.recovery, sink);
        });
        let recovered = recovered.map_err(|error| (error, rebuild.timeline.last()))?;
        for note in &recovered.notes {
            match note {
                Note::IgnoredCopy { .. }
                | Note::IgnoredStray { .. }
                | Note::SkippedSnapshot { .. } => {
                    warn!("{}", note_text(note))
                }
                _ => info!("{}", note_text(note)),
            }
        }
        let mut last_zxid = recovered.last_zxid.max(Zxid::ZERO);
        if let Scope::UpTo(decided) = scope {
            last_zxid = last_zxid.min(decided);
        }
        let (zxid, _) = rebuild.timeline.snapshot();
        rebuild.timeline.snapshot_found(zxid, self.snapshot_bytes(zxid));
        let (mut tree, restored) = rebuild.finish(last_zxid);
        tree.set_last_processed(last_zxid);
        Ok(Loaded { tree, restored, recovered })
    }

    /// The empty state of a member whose files yield no tree.
    pub(crate) fn load_nothing(&self) -> Loaded {
        let timeline = Timeline::new(Zxid::ZERO, 0, self.replay_limits);
        let (tree, restored) =
            Rebuild::new(self.tree, Scope::Everything, timeline).finish(Zxid::ZERO);
        let recovered = Recovered {
            last_zxid: Zxid(-1),
            snapshot_zxid: None,
            txns_replayed: 0,
            notes: Vec::new(),
        };
        Loaded { tree, restored, recovered }
    }

    fn snapshot_bytes(&self, zxid: Zxid) -> u64 {
        let files = storage::snapshots(&*self.vfs, &self.dirs.snap_dir()).unwrap_or_default();
        files.iter().find(|file| file.zxid == zxid).map_or(0, |file| file.len)
    }
}

fn note_text(note: &Note) -> String {
    match note {
        Note::LoadedSnapshot { path, nodes } => {
            format!("Reading snapshot {}: {nodes} nodes", path.display())
        }
        Note::SkippedSnapshot { path, reason } => {
            format!("problem reading snap file {}, an older one is used: {reason}", path.display())
        }
        Note::CutTornTail { path, offset, len_before, kept } => {
            let kept =
                kept.as_ref().map(|copy| format!("; the rest is kept in {}", copy.display()));
            format!(
                "{} ended in the middle of a record that was never acknowledged: cut from \
                 {len_before} to {offset} bytes{}",
                path.display(),
                kept.unwrap_or_default()
            )
        }
        Note::RemovedUnfinishedLog { path } => {
            format!("removed {}: its creation was cut short", path.display())
        }
        Note::RemovedStaged { path } => {
            format!("removed {}: it was being written when the server stopped", path.display())
        }
        Note::SkippedRepeats { count } => format!(
            "skipped {count} transactions that Apache ZooKeeper has logged twice; no data is lost"
        ),
        Note::SortedLogs { dir } => format!(
            "sorted the transactions in {} that Apache ZooKeeper has logged out of order; no data \
             is lost",
            dir.display()
        ),
        Note::IgnoredStray { path } => format!(
            "ignoring {}: it has zxids after the snapshot, but does not fit the other \
             logs. Inspect it with `oxkeeper txnlog`, and move it away before a purge removes it",
            path.display()
        ),
        Note::IgnoredCopy { path } => format!(
            "ignoring {}: no server writes that name, so it is taken for a copy. Move it to another \
             directory: Apache ZooKeeper would read it, and purges and repairs remove it",
            path.display()
        ),
        Note::Initialized => "Initialize file found, an empty database will be assumed".to_owned(),
        Note::FinishedInstall => "the server had stopped while it took over the history of its \
                                  leader; that is complete now"
            .to_owned(),
        Note::SetAside { folder } => format!(
            "there is no data here, a damaged history was set aside in {}: this server does not \
             count in elections before it has the data of a leader",
            folder.display()
        ),
        Note::TrustedEmpty => "logs are used without a snapshot (snapshot.trust.empty)".to_owned(),
    }
}
