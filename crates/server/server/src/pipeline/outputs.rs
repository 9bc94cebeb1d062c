//! Passes the peer's outputs on to the log thread, the I/O threads and the other servers.

use std::sync::{Arc, mpsc};

use peer::{Notice, Output, Peer, take_with_capacity};
use proto::Zxid;
use queues::Mailbox;
use zab::ServerState;
use zab::leader::{Item, LearnerId};
use zab::member::Notice::Removed;
use zab::wire::FromLearner;

use super::messages::LogMessage;
use super::sinks::{ClientSink, QuorumSink};
use super::snapshot_thread::SnapshotThread;
use crate::observe::events::log_event;
use crate::observe::notices;
use crate::shared::Shared;
use crate::status::State;

/// About how many items a busy leader sends a learner at once.
const USUAL_ITEMS: usize = 32;

/// Dispatches what the peer emits, batched by receiver.
pub(crate) struct Outputs {
    log: Arc<Mailbox<LogMessage>>,
    snapshots: SnapshotThread,
    pub(super) clients: Arc<dyn ClientSink>,
    /// `None` for a standalone server.
    quorum: Option<Arc<dyn QuorumSink>>,
    to_learners: Vec<(LearnerId, Vec<Item>)>,
    to_leader: Vec<FromLearner>,
    /// I/O threads with new messages.
    to_wake: Vec<u16>,
}

impl Outputs {
    pub(crate) fn new(
        log: Arc<Mailbox<LogMessage>>,
        snapshots: SnapshotThread,
        clients: Arc<dyn ClientSink>,
        quorum: Option<Arc<dyn QuorumSink>>,
    ) -> Self {
        Outputs {
            log,
            snapshots,
            clients,
            quorum,
            to_learners: Vec::new(),
            to_leader: Vec::new(),
            to_wake: Vec::new(),
        }
    }

    /// Queues all of the peer's output. Wake-ups and socket writes wait for [`Outputs::flush`], except
    /// that a vote or a change of role first sends the packets before it.
    pub(super) fn dispatch(&mut self, peer: &mut Peer, shared: &Shared) {
        while let Some(output) = peer.poll_output() {
            if self.quorum.is_some() {
                shared.metrics.member_output(&output, &shared.clock);
            }
            match output {
                Output::Append(batch) => {
                    shared.metrics.proposed(&batch, &shared.clock);
                    shared.history.logged(batch.records());
                    self.log.push(LogMessage::Append(batch));
                }
                Output::ToIo { io, batch } => {
                    self.clients.push(io, batch, shared.metrics.pipeline.round(&shared.clock));
                    self.to_wake.push(io);
                }
                Output::Snapshot(snapshot) => {
                    let (done, is_logged) = mpsc::channel();
                    self.log.push(LogMessage::Roll(done));
                    self.snapshots.begin(snapshot, is_logged);
                }
                Output::Notice(notice) => {
                    notices::report(&notice, &shared.metrics, &shared.events, &shared.status);
                    if let Notice::Member(Removed) = notice {
                        self.clients.shed_all();
                    }
                }
                Output::ToLearner(learner, item) => self.queue_for_learner(learner, item),
                Output::ToLeader(packet) => self.to_leader.push(packet),
                Output::Disk(command) => {
                    shared.history.forget_logged();
                    let snapshot =
                        command.replaces_tree().then(|| self.snapshots.cancel()).flatten();
                    self.log.push(LogMessage::Execute(command, snapshot));
                }
                Output::PersistView(view) => {
                    shared.status.begin_writing_view();
                    self.log.push(LogMessage::PersistView(Box::new(view)));
                }
                Output::Checkpoint { committed } => {
                    self.log.push(LogMessage::Checkpoint { committed });
                }
                Output::Serve(state) => self.serve(state, peer, shared),
                Output::RefuseNewClients => shared.status.set_state(State::Electing),
                Output::CloseClients => {
                    shared.status.set_state(State::Electing);
                    self.clients.disconnect_all();
                }
                other => self.control(other),
            }
        }
    }

    /// Wakes the I/O threads and sends to the other servers. Call it without the tree's lock, so
    /// that readers wait for no system call.
    pub(super) fn flush(&mut self) {
        self.to_wake.drain(..).for_each(|io| self.clients.wake(io));
        self.send_to_servers();
    }

    /// The log thread writes what it has; a running snapshot is cancelled.
    pub(super) fn finish(mut self, committed: Zxid) {
        self.log.push(LogMessage::Stop { committed });
        self.snapshots.stop();
    }

    fn serve(&self, state: ServerState, peer: &Peer, shared: &Shared) {
        if state == ServerState::Looking {
            // Tools wait for the start of this message.
            log_event!(
                shared.events,
                Role,
                Info,
                "Read-only server started: there is no leader, serving reads only"
            );
        } else if self.quorum.is_some() {
            let config = peer.member().map(|member| member.config().as_str());
            shared.metrics.config_written(config.map_or(0, str::len));
        }
        shared.status.serve(state);
    }

    fn queue_for_learner(&mut self, learner: LearnerId, item: Item) {
        match self.to_learners.iter_mut().find(|(to, _)| *to == learner) {
            Some((_, items)) => items.push(item),
            None => {
                let mut items = Vec::with_capacity(USUAL_ITEMS);
                items.push(item);
                self.to_learners.push((learner, items));
            }
        }
    }

    fn send_to_servers(&mut self) {
        let Some(quorum) = &self.quorum else { return };
        for (learner, items) in self.to_learners.drain(..) {
            quorum.send_to_learner(learner, items);
        }
        if !self.to_leader.is_empty() {
            quorum.send_to_leader(take_with_capacity(&mut self.to_leader));
        }
    }

    /// Passes on a vote or a change of role, after the packets that were emitted before it.
    fn control(&mut self, output: Output) {
        self.send_to_servers();
        if let Some(quorum) = &self.quorum {
            quorum.control(output);
        }
    }
}
