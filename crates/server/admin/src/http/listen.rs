//! The admin thread and its HTTP accept loops.

use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::HeaderValue;
use axum::http::header::STRICT_TRANSPORT_SECURITY;
use axum::middleware::{map_request, map_response};
use axum::response::Response;
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use server::control::{AdminCounter, Origin, ServerHandle, descriptors_max};
use server::{AdminPorts, memory_limit};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tracing::{debug, error, warn};

use super::connections::{Connection, Connections};
use super::ports::{self, Port};
use super::read_timeout::ReadTimeout;
use super::transport::{HttpConn, Transport};
use super::write_timeout::WriteTimeout;
use crate::api;
use crate::authorization::routes::Routes;
use crate::context::{Admin, Caller};
use crate::jmx::Exporter;
use crate::router::{jmx_router, metrics_router, router};

/// The bounds of [`connections_max`].
const CONNECTIONS_MAX: usize = 256;
const CONNECTIONS_MIN: usize = 32;
/// The limit of a request's head and of a connection's buffers. A target has at most 64 KiB.
const BUFFER_MAX_BYTES: usize = 80 << 10;
/// The timeout of a body, if `admin.idleTimeout` is off.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// A client that reads nothing of a response for this long is disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(300);
/// The size of the thread pool: more than the slots of [`Admin`] admit together, so that no kind of
/// work waits for another.
const COMMAND_THREADS_MAX: usize = 32;
/// The idle timeout of a command thread.
const COMMAND_THREAD_IDLE: Duration = Duration::from_secs(5);
/// The backoff after `accept` fails, usually for lack of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The HTTP listeners of a server. Dropping it closes them.
#[derive(Debug, Default)]
pub struct AdminServer {
    /// The address of the admin port, if it is open.
    address: Option<SocketAddr>,
    /// The addresses of the Prometheus provider, the HTTP port first.
    metrics_addresses: Vec<SocketAddr>,
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl AdminServer {
    /// Starts the configured listeners. Failures are logged and do not stop the server.
    pub fn start(server: &Arc<ServerHandle>) -> Self {
        Self::start_with(server, api::routes())
    }

    /// As [`AdminServer::start`], but without the routes below `/api/` that act as a client.
    pub fn start_without_client_routes(server: &Arc<ServerHandle>) -> Self {
        Self::start_with(server, Routes::default())
    }

    fn start_with(server: &Arc<ServerHandle>, client_routes: Routes) -> Self {
        let admin = ports::admin(server.config());
        let metrics = ports::metrics(server.config());
        for port in admin.iter().chain(&metrics) {
            port.transport.report_expiry(server);
        }
        let address = admin.as_ref().map(|port| port.listener.address);
        let metrics_addresses: Vec<SocketAddr> =
            metrics.iter().map(|port| port.listener.address).collect();
        let open =
            |exporter: Arc<Exporter>| Some((ports::jmx_exporter(&exporter.agent)?, exporter));
        let exporters: Vec<_> =
            Exporter::all(server.config()).into_iter().filter_map(open).collect();
        if address.is_none() && metrics.is_empty() && exporters.is_empty() {
            return AdminServer::default();
        }
        if let Some(address) = address {
            server.announce_admin_port(address.port());
        }
        let state = Arc::new(Admin::new(server.clone()));
        let (stop, stopped) = oneshot::channel();
        let server = server.clone();
        let body = move || {
            let admin = admin.map(|port| (port, router(state.clone(), client_routes)));
            let metrics = metrics.into_iter().map(|port| (port, metrics_router(state.clone())));
            let exporters = exporters
                .into_iter()
                .map(|(port, exporter)| (port, jmx_router(state.clone(), exporter)));
            if let Err(error) =
                run(&server, admin.into_iter().chain(metrics).chain(exporters), stopped)
            {
                error!("AdminServer failed: {error}");
            }
        };
        match thread::Builder::new().name("admin".to_owned()).spawn(body) {
            Ok(thread) => AdminServer { address, metrics_addresses, running: Some((stop, thread)) },
            Err(error) => {
                error!("AdminServer not started: cannot create its thread: {error}");
                AdminServer::default()
            }
        }
    }
}

impl AdminPorts for AdminServer {
    fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    fn metrics_addresses(&self) -> &[SocketAddr] {
        &self.metrics_addresses
    }
}

impl Drop for AdminServer {
    fn drop(&mut self) {
        let Some((stop, thread)) = self.running.take() else { return };
        drop(stop);
        if thread.join().is_err() {
            warn!("The admin thread panicked");
        }
    }
}

/// Serves until `stopped` is dropped.
fn run(
    server: &Arc<ServerHandle>,
    ports: impl Iterator<Item = (Port, Router)>,
    stopped: oneshot::Receiver<()>,
) -> std::io::Result<()> {
    let runtime = Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(COMMAND_THREADS_MAX)
        .thread_keep_alive(COMMAND_THREAD_IDLE)
        .thread_name("admin-command")
        .build()?;
    let result = runtime.block_on(async {
        for (port, router) in ports {
            let listener = TcpListener::from_std(port.listener.socket)?;
            let endpoint = Endpoint { server: server.clone(), transport: port.transport, router };
            tokio::spawn(accept(listener, endpoint));
        }
        // The sender is only ever dropped.
        let _ = stopped.await;
        Ok(())
    });
    // A command may still be waiting for a thread that has exited.
    runtime.shutdown_background();
    result
}

/// The transport and routes of one port.
#[derive(Clone)]
struct Endpoint {
    server: Arc<ServerHandle>,
    transport: Transport,
    router: Router,
}

/// The limit of a port's connections, apart from streams and administrators' requests. They get a
/// sixteenth of the file descriptors, and their buffers a twenty-fifth of the memory limit.
fn connections_max(server: &ServerHandle) -> usize {
    let by_descriptors = usize::try_from(descriptors_max()).map_or(usize::MAX, |max| max / 16);
    let by_memory =
        memory_limit(server.config()).map_or(usize::MAX, |limit| limit / 25 / BUFFER_MAX_BYTES);
    by_descriptors.min(by_memory).clamp(CONNECTIONS_MIN, CONNECTIONS_MAX)
}

async fn accept(listener: TcpListener, endpoint: Endpoint) {
    let connections = Connections::new(connections_max(&endpoint.server));
    loop {
        match listener.accept().await {
            Ok((socket, caller)) => {
                let (connection, displaced) = connections.add(caller.ip().to_canonical());
                let endpoint = endpoint.clone();
                tokio::spawn(async move {
                    tokio::select! {
                        () = endpoint.open(socket, caller, connection.clone()) => {}
                        _ = displaced => {}
                    }
                    connection.remove();
                });
            }
            Err(error) => {
                debug!("AdminServer cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

impl Endpoint {
    async fn open(self, socket: TcpStream, caller: SocketAddr, connection: Connection) {
        let own = socket.local_addr();
        let origin = own.map_or(Origin::Remote, |own| Origin::of(caller, own));
        // Without these options a stream is only slower, or an idle one outlives its client.
        let _ = socket.set_nodelay(true);
        let _ = rustix::net::sockopt::set_socket_keepalive(&socket, true);
        match self.transport.begin(socket).await {
            Ok(mut conn) => {
                let caller = Caller {
                    address: caller.ip().to_canonical(),
                    port: caller.port(),
                    origin,
                    connection,
                    certificates: std::mem::take(&mut conn.certificates).into(),
                    presented_ids: Arc::default(),
                };
                self.serve(conn, caller).await;
            }
            // A TCP probe connects and closes.
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                debug!("{caller} closed its connection to the admin server: {error}");
            }
            Err(error) => {
                net::log_refused_handshake("HTTPS port", caller, &net::handshake_failure(&error));
            }
        }
    }

    async fn serve(self, conn: HttpConn, caller: Caller) {
        // The idle timeout applies before a request's head is complete, and within its body.
        let idle = u64::try_from(self.server.config().admin.idle_timeout_ms).ok();
        let idle = idle.filter(|idle_ms| *idle_ms > 0).map(Duration::from_millis);
        let begin_request = move |request: Request| async move {
            // One request a round, so that a connection that pipelines delays no other.
            tokio::task::yield_now().await;
            request.map(|body| Body::new(ReadTimeout::new(body, idle.unwrap_or(BODY_TIMEOUT))))
        };
        let address = caller.address;
        // A layer of the router itself would copy every route for each connection.
        let router = Router::new().fallback_service(self.router);
        let mut router = router.layer(map_request(begin_request)).layer(Extension(caller));
        match (&self.transport, conn.is_secure) {
            (_, true) => router = router.layer(map_response(add_hsts)),
            (Transport::Either(_), false) => {
                self.server.count(AdminCounter::InsecureAdmin);
            }
            _ => {}
        }
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(idle).max_buf_size(BUFFER_MAX_BYTES);
        let service = TowerToHyperService::new(router);
        let stream = TokioIo::new(WriteTimeout::new(conn.stream, WRITE_TIMEOUT));
        if let Err(error) = http.serve_connection(stream, service).await {
            debug!("AdminServer connection from {address} failed: {error}");
        }
    }
}

/// Adds Java's HSTS header, valid for one day.
async fn add_hsts(mut response: Response) -> Response {
    let day = HeaderValue::from_static("max-age=86400; includeSubDomains");
    response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, day);
    response
}
