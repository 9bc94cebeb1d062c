//! A running server: the real member, driven as `crates/core/peer` drives it.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::integrity::Integrity;
use zab::leader::{self, Item, LearnerId};
use zab::member::{Digests, Input, Member, Notice, Output, Settings};
use zab::wire::FromLeader;
use zab::{Timeline, learner};

use super::disk::{Disk, Files, Loaded};
use super::properties::Observed;
use super::tree::{Entry, Tree};
use crate::network::{Id, Network};

/// What the servers share.
#[derive(Clone, Default)]
pub struct Environment {
    pub now_ms: i64,
    pub network: Network,
    /// The last snapshot that was sent to each learner.
    snapshots: BTreeMap<Id, Tree>,
    pub observed: Observed,
}

#[derive(Clone)]
enum DiskJob {
    Command(DiskCommand),
    Snapshot(Tree),
    Drain,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Waiting,
    Synchronized,
    Serving,
}

#[derive(Clone)]
pub struct Server {
    id: Id,
    pub member: Member,
    pub disk: Disk,
    pub tree: Tree,
    /// Whether it has logged that its tree differs from another.
    pub has_reported: bool,
    /// Whether it has logged that it stays out of another ensemble.
    pub stays_out: bool,
    pub wants_snapshot: bool,
    /// Java exchanges no digests.
    is_java: bool,
    phase: Phase,
    timeline: Timeline,
    committed: Zxid,
    unapplied: VecDeque<Entry>,
    /// A leader's history that is not installed yet.
    incoming: Option<Files>,
    jobs: VecDeque<DiskJob>,
}

impl Server {
    pub fn start(id: Id, mut disk: Disk, settings: Settings, is_java: bool) -> Server {
        let Loaded { tree, timeline, contradicts_snapshot, .. } = disk.open();
        let mut member = Member::dynamic(ServerId(id), settings, disk.view.clone());
        if contradicts_snapshot && disk.state.integrity == Integrity::Intact {
            member.handle(0, Input::FailedCheck, &timeline);
        }
        Server {
            id,
            member,
            committed: timeline.snapshot().0.max(disk.state.position.committed),
            disk,
            tree,
            has_reported: tree.differs,
            stays_out: false,
            wants_snapshot: true,
            is_java,
            phase: Phase::Waiting,
            timeline,
            unapplied: VecDeque::new(),
            incoming: None,
            jobs: [DiskJob::Drain].into(),
        }
    }

    pub fn serves(&self) -> bool {
        self.phase == Phase::Serving
    }

    pub fn has_disk_job(&self) -> bool {
        !self.jobs.is_empty()
    }

    pub fn disk_job_count(&self) -> usize {
        self.jobs.len()
    }

    pub fn checkpoint(&mut self) {
        self.disk.checkpoint(self.committed);
    }

    pub fn purge(&mut self) {
        self.disk.files.purge();
        let files = &self.disk.files;
        self.timeline.forget_before(files.log.first().map_or(files.last().next(), Entry::zxid));
    }

    pub fn handle(&mut self, input: Input, env: &mut Environment) {
        match input {
            Input::Notification { .. }
            | Input::Drained(_)
            | Input::FailedCheck
            | Input::Timeout => self.report_digests(env),
            Input::Learner(learner::Input::SnapshotReceived { .. }) => {
                self.incoming = Some(Files::of(env.snapshots[&self.id]));
            }
            _ => {}
        }
        self.member.handle(env.now_ms, input, &self.timeline);
        self.advance(env);
    }

    pub fn advance(&mut self, env: &mut Environment) {
        self.drain_outputs(env);
        while let Some(entry) = self.unapplied.pop_front_if(|it| it.zxid() <= self.committed) {
            self.tree.apply(&entry);
            self.has_reported |= self.tree.differs;
        }
        if self.tree.differs && !self.member.knows_of_mismatch() {
            self.report_digests(env);
            self.drain_outputs(env);
        }
        if self.phase == Phase::Synchronized && !self.member.is_verifying() {
            self.phase = Phase::Serving;
        }
        if self.serves() && std::mem::take(&mut self.wants_snapshot) {
            self.jobs.push_back(DiskJob::Snapshot(self.tree));
        }
    }

    fn report_digests(&mut self, env: &Environment) {
        if self.is_java {
            return;
        }
        let Tree { zxid, digest, differs, .. } = self.tree;
        let recent = (zxid > Zxid::ZERO).then_some((zxid, digest)).into_iter().collect();
        let is_unused = self.tree.values == 0 && self.unapplied.iter().all(|it| it.value == 0);
        let unused_upto = is_unused.then(|| self.timeline.last());
        let digests = Digests { recent, differs, unused_upto, ..Digests::default() };
        self.member.handle(env.now_ms, Input::Digests(digests), &self.timeline);
    }

    fn drain_outputs(&mut self, env: &mut Environment) {
        while let Some(output) = self.member.poll_output() {
            match output {
                Output::Notify { to, notification } => {
                    env.network.notify(self.id, to.0, notification)
                }
                Output::Lead => env.network.listen(self.id),
                Output::Follow { leader, backoff_ms } => {
                    env.network.follow(self.id, leader.0, env.now_ms + backoff_ms);
                }
                Output::Disk(command) => self.submit(command),
                Output::Leader(output) => self.on_leader_output(output, env),
                Output::Learner(output) => self.on_learner_output(output, env),
                Output::Drain => {
                    self.phase = Phase::Waiting;
                    env.network.end_role(self.id);
                    self.jobs.push_back(DiskJob::Drain);
                }
                Output::Notice(Notice::DigestUnresolved) => self.has_reported = true,
                Output::Notice(Notice::StaysOut { .. }) => self.stays_out = true,
                _ => {}
            }
        }
    }

    fn on_leader_output(&mut self, output: leader::Output, env: &mut Environment) {
        match output {
            leader::Output::ToLearner(link, item) => self.send(link, item, env),
            leader::Output::Close(link, _) => env.network.close(link),
            leader::Output::Established { epoch } => {
                self.phase = Phase::Synchronized;
                env.observed.epochs.push(epoch);
            }
            leader::Output::Commit { upto } => {
                self.committed = self.committed.max(upto);
                for entry in self.unapplied.iter().filter(|entry| entry.zxid() <= upto) {
                    env.observed.acknowledged |= entry.value;
                }
            }
            _ => {}
        }
    }

    fn on_learner_output(&mut self, output: learner::Output, env: &mut Environment) {
        match output {
            learner::Output::ToLeader(packet) => env.network.send_to_leader(self.id, packet),
            learner::Output::Commit { upto } => self.committed = self.committed.max(upto),
            learner::Output::Serve => self.phase = Phase::Synchronized,
            learner::Output::Pinged { zxid } => {
                let pong = learner::Input::Pong { zxid, touched: Vec::new().into() };
                self.member.handle(env.now_ms, Input::Learner(pong), &self.timeline);
            }
            _ => {}
        }
    }

    fn send(&self, link: LearnerId, item: Item, env: &mut Environment) {
        match item {
            Item::Packet(packet) => env.network.send_packet(link, packet),
            Item::Entries { after, ends, .. } => {
                let is_wanted = |it: &&Entry| after < it.zxid() && Some(&it.zxid()) <= ends.last();
                // What the disk does not have yet is sent from memory.
                let unwritten = self.unwritten();
                let entries = self.disk.files.log.iter().chain(&unwritten).filter(is_wanted);
                env.network.send_entries(link, entries.map(|entry| entry.txn.clone()));
            }
            Item::Tree(_) => unreachable!("the model has no tree in memory"),
            Item::Snapshot { zxid } => {
                let Some(learner) = env.network.learner_of(link) else { return };
                let snapshot = self.disk.files.snapshots.iter().find(|it| it.zxid == zxid);
                let snapshot = *snapshot.expect("the leader has the snapshot");
                env.snapshots.insert(learner, snapshot);
                env.observed.snapshot_sent(self.id, learner, snapshot);
                env.network.send_packet(link, FromLeader::Snap { zxid });
                env.network.send_to_learner(
                    link,
                    learner::Input::SnapshotReceived { digest: snapshot.values },
                );
            }
        }
    }

    fn submit(&mut self, command: DiskCommand) {
        if let DiskCommand::Append(txn) = &command {
            let entry = Entry::read(txn.clone());
            if let Some(incoming) = &mut self.incoming {
                return incoming.log.push(entry);
            }
            self.note_appended(entry);
        }
        self.jobs.push_back(DiskJob::Command(command));
    }

    fn note_appended(&mut self, entry: Entry) {
        self.timeline.append(entry.zxid(), 1, entry.hash);
        self.unapplied.push_back(entry);
    }

    /// The entries that wait for the disk.
    fn unwritten(&self) -> Vec<Entry> {
        let appended = |job: &DiskJob| match job {
            DiskJob::Command(DiskCommand::Append(txn)) => Some(Entry::read(txn.clone())),
            _ => None,
        };
        self.jobs.iter().filter_map(appended).collect()
    }

    pub fn run_disk_job(&mut self, env: &mut Environment) {
        match self.jobs.pop_front().expect("a job waits") {
            DiskJob::Command(command) => {
                if let Some(durable) = self.execute(command, env) {
                    self.handle(Input::Durable(durable), env);
                }
            }
            DiskJob::Snapshot(tree) if tree.load().differs => {
                self.has_reported = true;
                self.handle(Input::FailedCheck, env);
            }
            DiskJob::Snapshot(tree) => {
                self.disk.files.add_snapshot(tree);
                self.timeline.snapshot_written(tree.zxid, 1);
                self.timeline.set_snapshot_digest(tree.zxid, tree.digest);
            }
            DiskJob::Drain => {
                self.incoming = None;
                let mut recovered = self.disk.state;
                recovered.position.last = self.timeline.last();
                recovered.position.committed = self.committed.min(self.timeline.last());
                self.handle(Input::Drained(recovered), env);
            }
        }
    }

    fn execute(&mut self, command: DiskCommand, env: &mut Environment) -> Option<Durable> {
        Some(match command {
            DiskCommand::PersistAcceptedEpoch(it) => self.disk.persist(Durable::AcceptedEpoch(it)),
            DiskCommand::PersistCurrentEpoch(it) => self.disk.persist(Durable::CurrentEpoch(it)),
            DiskCommand::PersistEnsembleId(it) => self.disk.persist(Durable::EnsembleId(it)),
            DiskCommand::Trial => Durable::Trial,
            DiskCommand::MarkOpposed => self.disk.persist(Durable::Opposed),
            DiskCommand::PersistDispute(zxid) => self.disk.persist(Durable::Dispute(zxid)),
            DiskCommand::ConfirmCopy => self.disk.persist(Durable::CopyConfirmed),
            DiskCommand::BeginRepair(reason) => {
                env.observed.repair_begun(self.id, reason.cause);
                self.disk.persist(Durable::RepairBegun(reason))
            }
            DiskCommand::PersistView(view) => {
                self.disk.view = view;
                return None;
            }
            DiskCommand::Append(txn) => {
                assert!(self.disk.files.last() < txn.zxid, "the log grows at its end");
                self.disk.files.log.push(Entry::read(txn));
                Durable::Log { upto: self.disk.files.last() }
            }
            DiskCommand::Truncate { to } => {
                self.disk.truncate(to);
                self.timeline.truncate(to);
                self.committed = self.committed.min(to);
                self.unapplied.retain(|entry| entry.zxid() <= to);
                if self.tree.zxid > to {
                    self.reload(to);
                }
                self.unwritten().into_iter().for_each(|entry| self.note_appended(entry));
                Durable::Truncated { to }
            }
            DiskCommand::InstallSnapshot { zxid, upto, origin } => {
                let incoming = self.incoming.take().expect("a snapshot was received");
                env.observed.has_installed_bad_snapshot |= incoming.snapshot().load().differs;
                self.disk.install(incoming, origin);
                self.committed = zxid;
                self.reload(self.member.learner().map_or(upto, |(it, _)| it.committed()));
                Durable::Snapshot { upto }
            }
        })
    }

    fn reload(&mut self, upto: Zxid) {
        let loaded = self.disk.files.load(upto);
        self.tree = loaded.tree;
        self.timeline = loaded.timeline;
        self.unapplied = loaded.undecided.into();
        self.has_reported = self.tree.differs;
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Server { member, phase, tree, has_reported, disk, .. } = self;
        write!(f, "{:?} {phase:?} {tree:?} trusted={} ", member.state(), member.is_trusted())?;
        write!(f, "reported={has_reported} disputed={}\n     {disk:?}", member.is_disputed())
    }
}
