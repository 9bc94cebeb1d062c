//! Disk commands of the member, and their effect on the state of the peer.

use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use tree::DataTree;
use zab::disk::{DiskCommand, Durable, SnapshotOrigin};
use zab::history::RecordHash;
use zab::member;
use zab::wire::ProposedTxn;

use super::{NotKept, Role};
use crate::write::pending::Pending;
use crate::{Output, Peer, Restored, StorageCommand};

impl Peer {
    /// Forwards a command. Appends gather in the batch that the log gets anyway.
    pub(super) fn disk(&mut self, command: DiskCommand, tree: &DataTree) {
        let command = match command {
            DiskCommand::Append(txn) => return self.append(txn),
            DiskCommand::PersistAcceptedEpoch(epoch) => StorageCommand::AcceptedEpoch(epoch),
            DiskCommand::PersistCurrentEpoch(epoch) => StorageCommand::CurrentEpoch(epoch),
            DiskCommand::PersistEnsembleId(id) => StorageCommand::EnsembleId(id),
            DiskCommand::BeginRepair(reason) => StorageCommand::BeginRepair(reason),
            DiskCommand::Truncate { to } => self.truncate(to, tree),
            DiskCommand::InstallSnapshot { zxid, upto, origin } => self.install(zxid, upto, origin),
            DiskCommand::ConfirmCopy(by) => StorageCommand::ConfirmCopy(by),
            DiskCommand::PersistView(view) => {
                return self.emit_after_log(Output::PersistView(view));
            }
        };
        if command.replaces_tree() || matches!(command, StorageCommand::BeginRepair(_)) {
            self.close_kept_clients(NotKept::Snapshot);
        }
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.is_reloading |= command.replaces_tree();
        }
        self.emit_after_log(Output::Disk(command));
    }

    /// Emits an output after the pending log batch.
    pub(super) fn emit_after_log(&mut self, output: Output) {
        let Some(ensemble) = &mut self.ensemble else { return };
        if !self.log.is_empty() {
            ensemble.wants.push_back(Output::Append(self.log.take()));
        }
        ensemble.wants.push_back(output);
    }

    fn append(&mut self, txn: ProposedTxn) {
        let Some(ensemble) = &mut self.ensemble else { return };
        let ProposedTxn { zxid, record } = txn;
        let bytes = record.len();
        let header = TxnHeader::decode(&mut Reader::new(&record));
        let hash =
            RecordHash::of(&header.expect("a record was made or decoded before it is logged"));
        self.log.share(zxid, record);
        self.snapshots.logged(bytes);
        // A leader has its own proposals in the pipeline already.
        let received = match &mut ensemble.role {
            Role::Learning(learning) => learning.take_received(zxid),
            _ => None,
        };
        if let Some(staged) = &mut ensemble.staged {
            // What belongs to a snapshot that is not installed comes back with the reload.
            staged.append(zxid, bytes as u64, hash);
            return;
        }
        ensemble.timeline.append(zxid, bytes as u64, hash);
        if let Some(record) = received {
            self.pending.push_back(Pending::Txn { record, origin: None });
        }
    }

    fn truncate(&mut self, to: Zxid, tree: &DataTree) -> StorageCommand {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.timeline.truncate(to);
            ensemble.committed = ensemble.committed.min(to);
        }
        self.pending.retain(|pending| match pending {
            Pending::Txn { record, .. } => record.header.zxid <= to,
            _ => true,
        });
        StorageCommand::Truncate { to, reload: tree.last_processed() > to }
    }

    fn install(&mut self, zxid: Zxid, upto: Zxid, origin: SnapshotOrigin) -> StorageCommand {
        self.pending.clear();
        let mut committed = upto;
        if let Some(ensemble) = &mut self.ensemble {
            if let Some(staged) = ensemble.staged.take() {
                ensemble.timeline = staged;
            }
            ensemble.committed = zxid;
            ensemble.recovered.copy_of = origin.leader;
            committed = ensemble.member.learner().map_or(upto, |(l, _)| l.leader_committed());
        }
        StorageCommand::Install { zxid, upto, committed, origin }
    }

    /// The tree is another one now.
    pub(crate) fn reloaded(&mut self, restored: Restored) {
        self.sessions.forget_all();
        for (session, timeout_ms) in restored.sessions {
            self.sessions.restore(session, timeout_ms, self.now.monotonic_ms);
        }
        let Some(ensemble) = &mut self.ensemble else { return };
        ensemble.is_reloading = false;
        if let Some(timeline) = restored.timeline {
            let (zxid, bytes) = timeline.snapshot();
            ensemble.timeline.snapshot_found(zxid, bytes);
        }
        for record in restored.undecided.into_iter().rev() {
            self.pending.push_front(Pending::Txn { record, origin: None });
        }
    }

    /// The log is durable up to `upto`.
    pub(crate) fn log_durable(&mut self, upto: Zxid) {
        self.checkpoints.durable = upto;
        match self.ensemble {
            None => self.proposals.log_durable(upto),
            Some(_) => {
                self.note_durable(Durable::Log { upto });
                self.feed(member::Input::Durable(Durable::Log { upto }));
            }
        }
    }

    /// A snapshot is on the disk.
    pub(crate) fn snapshot_written(&mut self, zxid: Zxid, bytes: u64, digest: i64) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.timeline.snapshot_written(zxid, bytes);
            ensemble.timeline.set_snapshot_digest(zxid, digest);
        }
    }

    /// The log begins with `first` now.
    pub(crate) fn purged(&mut self, first: Zxid) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.timeline.forget_before(first);
        }
    }

    /// The log after `after` cannot be replayed for a learner.
    pub(crate) fn log_unreadable(&mut self, after: Zxid) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.timeline.found_unreadable(after);
        }
        self.replace_files_upto(after);
    }

    /// Learners are served from files, but the tree has everything: a snapshot is taken, unless
    /// there is one later than `zxid`.
    pub(crate) fn replace_files_upto(&mut self, zxid: Zxid) {
        if self.ensemble.as_ref().is_some_and(|ensemble| ensemble.timeline.snapshot().0 <= zxid) {
            self.snapshots.want_repair();
        }
    }

    /// Remembers what is on the disk now.
    pub(super) fn note_durable(&mut self, durable: Durable) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.recovered.note(durable);
            if let Durable::Log { upto }
            | Durable::Snapshot { upto }
            | Durable::Truncated { to: upto } = durable
            {
                ensemble.durable = upto;
            }
        }
    }
}
