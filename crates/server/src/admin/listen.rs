use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use axum::http::HeaderValue;
use axum::http::header::STRICT_TRANSPORT_SECURITY;
use axum::middleware::map_response;
use axum::response::Response;
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::sync::{Semaphore, oneshot};
use tracing::{debug, error, warn};

use super::dispatch::{Admin, Caller, metrics_router, router};
use super::ports::{self, Port};
use super::speech::{Line, Speech};
use crate::inspector::Inspector;
use crate::metrics::Counter;
use crate::shared::Shared;

/// Callers at the same time; others wait to be accepted.
const CONNECTIONS_MAX: usize = 64;
/// Commands that run at the same time; others wait.
const COMMANDS_MAX: usize = 4;
/// How long the thread of a command waits for the next one.
const COMMAND_THREAD_IDLE: Duration = Duration::from_secs(5);
/// How long to wait when the process has no descriptors left.
const ACCEPT_AGAIN: Duration = Duration::from_millis(100);

/// The HTTP listeners of a server. Dropping it closes them.
#[derive(Debug, Default)]
pub(crate) struct AdminServer {
    /// Where commands are answered, if anywhere.
    pub(crate) address: Option<SocketAddr>,
    /// Where the Prometheus provider answers, the plain port first.
    pub(crate) metrics_addresses: Vec<SocketAddr>,
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl AdminServer {
    /// Starts what the configuration asks for. Nothing here keeps clients from being served: what
    /// cannot be had is said in the log.
    pub(crate) fn start(shared: &Arc<Shared>) -> Self {
        let (admin, metrics) = (ports::admin(&shared.config), ports::metrics(&shared.config));
        let address = admin.as_ref().map(|port| port.listener.address);
        let metrics_addresses: Vec<SocketAddr> =
            metrics.iter().map(|port| port.listener.address).collect();
        if address.is_none() && metrics.is_empty() {
            return AdminServer::default();
        }
        let state = Arc::new(Admin::new(Inspector { shared: shared.clone() }));
        let (stop, stopped) = oneshot::channel();
        let shared = shared.clone();
        let body = move || {
            let admin = admin.map(|port| (port, router(state.clone())));
            let metrics = metrics.into_iter().map(|port| (port, metrics_router(state.clone())));
            if let Err(error) = run(&shared, admin.into_iter().chain(metrics), stopped) {
                error!("the admin server cannot run: {error}");
            }
        };
        match thread::Builder::new().name("admin".to_owned()).spawn(body) {
            Ok(thread) => AdminServer { address, metrics_addresses, running: Some((stop, thread)) },
            Err(error) => {
                error!("no admin server: the system refused a thread: {error}");
                AdminServer::default()
            }
        }
    }
}

impl Drop for AdminServer {
    fn drop(&mut self) {
        let Some((stop, thread)) = self.running.take() else { return };
        drop(stop);
        if thread.join().is_err() {
            warn!("the admin thread had panicked");
        }
    }
}

/// Serves until `stopped` is dropped.
fn run(
    shared: &Arc<Shared>,
    ports: impl Iterator<Item = (Port, Router)>,
    stopped: oneshot::Receiver<()>,
) -> std::io::Result<()> {
    let runtime = Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(COMMANDS_MAX)
        .thread_keep_alive(COMMAND_THREAD_IDLE)
        .thread_name("admin-command")
        .build()?;
    let result = runtime.block_on(async {
        for (port, router) in ports {
            let listener = TcpListener::from_std(port.listener.socket)?;
            let door = Door { shared: shared.clone(), speech: port.speech, router };
            tokio::spawn(accept(listener, door));
        }
        // Nothing is ever sent.
        let _ = stopped.await;
        Ok(())
    });
    // A command may still wait for a thread that has ended already.
    runtime.shutdown_background();
    result
}

/// What a caller meets at a port.
#[derive(Clone)]
struct Door {
    shared: Arc<Shared>,
    speech: Speech,
    router: Router,
}

async fn accept(listener: TcpListener, door: Door) {
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        let Ok(place) = places.clone().acquire_owned().await else { return };
        match listener.accept().await {
            Ok((socket, caller)) => {
                let door = door.clone();
                tokio::spawn(async move {
                    door.open(socket, caller).await;
                    drop(place);
                });
            }
            Err(error) => {
                debug!("the admin server cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_AGAIN).await;
            }
        }
    }
}

impl Door {
    async fn open(self, socket: TcpStream, caller: SocketAddr) {
        match self.speech.begin(socket).await {
            Ok(line) => self.serve(line, caller).await,
            // A TCP probe connects and closes.
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                debug!("{caller} closed its connection to the admin server: {error}");
            }
            Err(error) => {
                net::log_refused_handshake("HTTPS port", caller, &net::handshake_failure(&error));
            }
        }
    }

    async fn serve(self, line: Line, caller: SocketAddr) {
        let (address, certificates) = (caller.ip().to_canonical(), line.certificates.into());
        let mut router = self.router.layer(Extension(Caller { address, certificates }));
        match (&self.speech, line.is_secure) {
            (_, true) => router = router.layer(map_response(stay_secure)),
            (Speech::Either(_), false) => {
                self.shared.metrics.count(Counter::InsecureAdminCount, 1);
            }
            _ => {}
        }
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new());
        // From the end of an answer to the next question.
        let idle = u64::try_from(self.shared.config.admin.idle_timeout_ms).ok();
        let idle = idle.filter(|idle_ms| *idle_ms > 0).map(Duration::from_millis);
        http.header_read_timeout(idle);
        let service = TowerToHyperService::new(router);
        if let Err(error) = http.serve_connection(TokioIo::new(line.stream), service).await {
            debug!("the admin server lost {caller}: {error}");
        }
    }
}

/// Has a browser come back with HTTPS for a day, as Java does.
async fn stay_secure(mut response: Response) -> Response {
    let day = HeaderValue::from_static("max-age=86400; includeSubDomains");
    response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, day);
    response
}
