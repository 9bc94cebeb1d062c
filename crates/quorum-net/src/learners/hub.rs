use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tracing::warn;
use zab::leader::LearnerId;

use super::learner::{Learner, serve};
use super::writer::write;
use super::{HistorySource, LearnerEvent, LearnerPortSettings};
use crate::accept::accept;
use crate::crew::Crew;
use crate::inbound::{Inbound, packet_max_bytes};
use crate::places::{Place, Places};
use crate::quit::Quit;
use crate::sasl::Porch;
use crate::stream::{Patience, Stream};
use net::Listener;
use net::LogRateLimiter;

/// How many learners may be connected. Each has two threads.
const LEARNERS_MAX: usize = 1000;

/// The last number given to a learner, of all ports: none is used again.
static LAST_LEARNER: AtomicU64 = AtomicU64::new(0);

/// What all threads of a learner port share.
pub(super) struct Hub {
    pub(super) settings: LearnerPortSettings,
    pub(super) history: Arc<dyn HistorySource>,
    events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    learners: Mutex<BTreeMap<LearnerId, Arc<Learner>>>,
    crew: Crew,
    quit: Quit,
    complaints: LogRateLimiter,
    /// For connections that have not sent a packet yet.
    places: Places,
}

impl Hub {
    pub(super) fn new(
        settings: LearnerPortSettings,
        history: Arc<dyn HistorySource>,
        events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let (learners, complaints) = (Mutex::default(), LogRateLimiter::default());
        let (crew, quit) = (Crew::default(), Quit::new()?);
        let places = Places::default();
        Ok(Hub { settings, history, events, learners, crew, quit, complaints, places })
    }

    /// Serves all that connect to `listener`.
    pub(super) fn listen(hub: &Arc<Self>, listener: Listener) -> io::Result<()> {
        let acceptor = hub.clone();
        hub.crew.spawn(format!("learners {}", listener.address), move || {
            accept(&listener, &acceptor.quit, |socket, from| {
                if let Err(error) = Self::receive(&acceptor, socket, from) {
                    acceptor.complain(from, &error);
                }
            });
        })
    }

    /// Takes a connection on a thread of its own: agreeing on TLS takes two.
    fn receive(hub: &Arc<Self>, socket: TcpStream, from: SocketAddr) -> io::Result<()> {
        let place = hub.places.take(&socket, from.ip())?;
        let server = hub.clone();
        hub.crew.spawn(format!("from learner {from}"), move || {
            if let Err(error) = Self::serve(&server, socket, from, place) {
                server.complain(from, &error);
            }
        })
    }

    fn serve(hub: &Arc<Self>, socket: TcpStream, from: SocketAddr, place: Place) -> io::Result<()> {
        let settings = &hub.settings;
        let is_wanted = || !hub.quit.is_said();
        let patience = Patience { time: settings.silence_max, is_wanted: &is_wanted };
        let (keep_alive, tls) = (settings.keep_alive, settings.tls.as_deref());
        let Stream { reading, mut writing } = Stream::accepted(socket, keep_alive, tls, &patience)?;
        let mut inbound = Inbound::new(reading, packet_max_bytes(settings.limits));
        if let Some(sasl) = &settings.sasl {
            let (inbound, writing, patience) = (&mut inbound, &mut writing, &patience);
            sasl.admit(Porch { inbound, writing, patience }).map_err(io::Error::other)?;
        }
        inbound.stream().set_patience(Some(settings.silence_max))?;
        let id = LearnerId(LAST_LEARNER.fetch_add(1, Relaxed) + 1);
        let learner = Arc::new(Learner::new(id, writing, settings));
        hub.add(&learner)?;
        hub.tell(LearnerEvent::Connected(id, from));
        let (writer, written) = (hub.clone(), learner.clone());
        let spawned =
            hub.crew.spawn(format!("to learner {}", id.0), move || write(&writer, &written));
        if let Err(error) = spawned {
            learner.close(format!("there is no thread for it ({error})"));
        }
        serve(hub, &learner, inbound, place);
        hub.remove(&learner);
        Ok(())
    }

    fn complain(&self, from: SocketAddr, error: &io::Error) {
        if !self.quit.is_said() && self.complaints.is_news("no learner", from.ip()) {
            warn!("a learner at {from} cannot be served: {error}");
        }
    }

    pub(super) fn tell(&self, event: LearnerEvent) {
        if !self.quit.is_said() {
            (self.events)(event);
        }
    }

    pub(super) fn learner(&self, id: LearnerId) -> Option<Arc<Learner>> {
        self.lock().get(&id).cloned()
    }

    pub(super) fn stop(&self) {
        self.quit.say();
        for learner in self.lock().values() {
            learner.close("this server leads no more".to_owned());
        }
        self.crew.join();
    }

    fn add(&self, learner: &Arc<Learner>) -> io::Result<()> {
        let mut learners = self.lock();
        // Under the lock, so that whoever says it finds all learners that there will be.
        if self.quit.is_said() {
            return Err(io::Error::other("this server leads no more"));
        }
        if learners.len() >= LEARNERS_MAX {
            return Err(io::Error::other(format!("{LEARNERS_MAX} learners are connected already")));
        }
        learners.insert(learner.id, learner.clone());
        Ok(())
    }

    fn remove(&self, learner: &Learner) {
        self.lock().remove(&learner.id);
        self.tell(LearnerEvent::Disconnected(learner.id, learner.end()));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<LearnerId, Arc<Learner>>> {
        self.learners.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Hub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hub").field("settings", &self.settings).finish_non_exhaustive()
    }
}
