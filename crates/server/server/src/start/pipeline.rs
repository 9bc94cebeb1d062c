//! Loads the data and starts the threads of the write path.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use peer::{Input, Peer, Restored};
use persistence::{Disk, Files, Opened};
use queues::Mailbox;
use tracing::info;

use super::error::StartError;
use super::system::{join, random_seed, spawn};
use crate::clients::Clients;
use crate::ensemble::{History, Links, Topology, ViewStore};
use crate::epoch_clock;
use crate::failure::{FailureSink, guarded};
use crate::observe::events::log_event;
use crate::pipeline::{
    Core, CoreHandle, LogMessage, LogThread, Outputs, QuorumSink, SnapshotThread, WriteView,
    recovery,
};
use crate::settings;
use crate::shared::Shared;
use crate::status::State;

/// The running threads.
pub(super) struct Pipeline {
    core: CoreHandle,
    core_thread: JoinHandle<()>,
    log_thread: JoinHandle<()>,
    /// The connections to other servers, and their thread; `None` for a standalone server.
    links: Option<(Arc<Links>, JoinHandle<()>)>,
}

impl Pipeline {
    /// Stops the threads. The other servers are disconnected first, so that they can elect a leader
    /// at once.
    pub(super) fn stop(self) {
        if let Some((links, thread)) = self.links {
            links.stop();
            join(thread);
        }
        self.core.stop();
        join(self.core_thread);
        join(self.log_thread);
    }
}

pub(super) struct PipelineBuilder {
    pub(super) shared: Arc<Shared>,
    pub(super) core: CoreHandle,
    pub(super) clients: Arc<Clients>,
    pub(super) files: Files,
    pub(super) seed: u64,
    pub(super) failures: FailureSink,
}

impl PipelineBuilder {
    /// Loads the data and starts the threads. `topology` is `None` for a standalone server.
    pub(super) fn start(self, topology: Option<Topology>) -> Result<Pipeline, StartError> {
        let started = Instant::now();
        let config = &self.shared.config;
        let Opened { loaded, disk, recovered, restored_epoch } = match topology {
            None => self.files.open_standalone()?,
            Some(_) => self.files.open_member(recovery::member_options(config))?,
        };
        let restored = recovery::share(&self.shared, loaded, started.elapsed());
        self.shared.memory.update_tree(&self.shared.tree());
        if restored_epoch.is_some() {
            log_event!(
                self.shared.events,
                Repair,
                Warning,
                "This server starts on data that was restored from a backup"
            );
        }
        let fresh_epoch = restored_epoch.map(epoch_clock::fresh_epoch);
        match topology {
            None => self.start_standalone(restored, disk, fresh_epoch),
            Some(topology) => {
                let mut ensemble = topology.peer(config, recovered, random_seed()?);
                ensemble.member.fresh_epoch = fresh_epoch.unwrap_or_default();
                self.start_member(restored, disk, ensemble, topology)
            }
        }
    }

    fn start_standalone(
        &self,
        restored: Restored,
        mut disk: Disk,
        fresh_epoch: Option<zab::Epoch>,
    ) -> Result<Pipeline, StartError> {
        let io_threads = self.clients.io_threads();
        let mut peer = recovery::standalone_peer(&self.shared, io_threads, restored, self.seed);
        if let Some(epoch) = fresh_epoch {
            disk.begin_epoch(epoch)?;
            peer.begin_epoch(epoch);
        }
        let pipeline = self.spawn(peer, Arc::default(), disk, None, None)?;
        self.shared.status.set_state(State::Serving);
        Ok(pipeline)
    }

    fn start_member(
        &self,
        restored: Restored,
        disk: Disk,
        ensemble: peer::EnsembleSettings,
        topology: Topology,
    ) -> Result<Pipeline, StartError> {
        let shared = &self.shared;
        let mut views = ViewStore::open(&shared.config, ensemble.view.as_ref());
        let io_threads = self.clients.io_threads();
        let settings = settings::peer(&shared.config, io_threads, shared.limits, self.seed);
        let settings = peer::Settings { server: topology.me, ..settings };
        let rules = shared.rules.clone();
        let session = recovery::first_session(topology.me);
        let peer =
            Peer::in_ensemble(settings, ensemble, rules, restored, session, shared.clock.now());
        let log = Arc::new(Mailbox::default());
        let history = Arc::new(History {
            core: self.core.clone(),
            files: Files { vfs: Arc::new(shared.disk.readers.clone()), ..self.files.clone() },
            log_thread: log.clone(),
            shared: shared.clone(),
        });
        info!("LOOKING for a leader");
        shared.status.set_state(State::Electing);
        shared.metrics.looking(&shared.clock);
        let clients = self.clients.clone();
        let failures = self.failures.clone();
        let links = Links::start(shared.clone(), clients, topology, history, failures)
            .map_err(|source| StartError::System { what: "the election port", source })?;
        let write_view =
            Box::new(move |view: &_| views.iter_mut().try_for_each(|views| views.write(view)));
        let pipeline = self.spawn(peer, log, disk, Some(write_view), Some(Arc::new(links)))?;
        self.core.post(Input::Drained);
        Ok(pipeline)
    }

    fn spawn(
        &self,
        peer: Peer,
        inbox: Arc<Mailbox<LogMessage>>,
        disk: Disk,
        write_view: Option<WriteView>,
        links: Option<Arc<Links>>,
    ) -> Result<Pipeline, StartError> {
        let PipelineBuilder { shared, core, failures, .. } = self;
        let to_core = core.clone();
        let to_core = Arc::new(move |input| to_core.post(input));
        let snapshots = SnapshotThread::new(shared.clone(), self.files.clone(), to_core);
        let quorum = links.clone().map(|links| links as Arc<dyn QuorumSink>);
        let outputs = Outputs::new(inbox.clone(), snapshots, self.clients.clone(), quorum);
        core.open(Core::new(peer, shared.clone(), outputs));
        // Before any request, so that the snapshot of the start does not split the first log.
        core.run(0, Input::SnapshotWanted);
        let log =
            LogThread::new(shared.clone(), inbox, disk, core.clone(), write_view, failures.clone());
        let log_thread = spawn("log", guarded("log", failures, move || log.run()))?;
        let owner = core.clone();
        let core_thread = spawn("core", guarded("core", failures, move || owner.run_thread()))?;
        let spawn_links = |links: Arc<Links>| {
            let runner = links.clone();
            spawn("links", guarded("links", failures, move || runner.run()))
                .map(|thread| (links, thread))
        };
        let links = links.map(spawn_links).transpose()?;
        Ok(Pipeline { core: core.clone(), core_thread, log_thread, links })
    }
}
