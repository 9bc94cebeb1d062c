//! Accepts connections, and serves HTTP on them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use admin_types::routes::CLIENT_PORT_PREFIX;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{STRICT_TRANSPORT_SECURITY, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::{Next, from_fn, map_request, map_response};
use axum::response::Response;
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use server::control::{AdminCounter, Entrance, Handover, Security, ServerHandle, descriptors_max};
use server::memory_limit;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tracing::debug;

use super::adopted::adopt;
use super::connections::{Connection, Connections};
use super::half_close::HalfClose;
use super::read_timeout::ReadTimeout;
use super::transport::{Stream, Transport};
use super::write_timeout::WriteTimeout;
use crate::context::{Admin, Caller};
use crate::members::forward::Addressee;
use crate::router::handover_router;

/// The bounds of [`connections_max`].
const CONNECTIONS_MAX: usize = 256;
const CONNECTIONS_MIN: usize = 32;
/// The limit of a request's head and of a connection's buffers. A target has at most 64 KiB.
pub(crate) const BUFFER_MAX_BYTES: usize = 80 << 10;
/// The timeout of a body, if `admin.idleTimeout` is off.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// A client that reads nothing of a response for this long is disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(300);
/// The backoff after `accept` fails, usually for lack of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The transport and routes of one port.
#[derive(Clone)]
pub(super) struct Endpoint {
    pub(super) server: Arc<ServerHandle>,
    pub(super) transport: Transport,
    pub(super) router: Router,
}

/// The limit of a port's connections, apart from streams and administrators' requests. They get a
/// sixteenth of the file descriptors, and their buffers a twenty-fifth of the memory limit.
fn connections_max(server: &ServerHandle) -> usize {
    let by_descriptors = usize::try_from(descriptors_max()).map_or(usize::MAX, |max| max / 16);
    let by_memory =
        memory_limit(server.config()).map_or(usize::MAX, |limit| limit / 25 / BUFFER_MAX_BYTES);
    by_descriptors.min(by_memory).clamp(CONNECTIONS_MIN, CONNECTIONS_MAX)
}

pub(super) async fn accept(listener: TcpListener, endpoint: Endpoint) {
    let connections = Connections::new(connections_max(&endpoint.server));
    loop {
        match listener.accept().await {
            Ok((socket, caller)) => {
                let open = |connection| endpoint.clone().open(socket, caller, connection);
                spawn_connection(&connections, caller, open);
            }
            Err(error) => {
                debug!("AdminServer cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// Serves the connections of the client ports and of other members. Each kind has its own limit, so
/// that strangers cannot displace a member.
pub(super) async fn adopt_all(mut handovers: mpsc::Receiver<Handover>, admin: Arc<Admin>) {
    let server = admin.server.clone();
    let of_clients = Connections::new(connections_max(&server));
    let of_members = Connections::new(connections_max(&server));
    let endpoint = Endpoint { server, transport: Transport::Plain, router: handover_router(admin) };
    while let Some(handover) = handovers.recv().await {
        let connections =
            if handover.entrance == Entrance::Member { &of_members } else { &of_clients };
        let caller = handover.caller.address;
        spawn_connection(connections, caller, |connection| {
            endpoint.clone().adopt(handover, connection)
        });
    }
}

/// Serves a connection until it ends, or has to make room for another.
fn spawn_connection<F: Future<Output = ()> + Send + 'static>(
    connections: &Connections,
    caller: SocketAddr,
    serve: impl FnOnce(Connection) -> F,
) {
    let (connection, displaced) = connections.add(caller.ip().to_canonical());
    let serving = serve(connection.clone());
    tokio::spawn(async move {
        tokio::select! {
            () = serving => {}
            _ = displaced => {}
        }
        connection.remove();
    });
}

impl Endpoint {
    async fn adopt(self, handover: Handover, connection: Connection) {
        let Handover { entrance, caller, socket, tls, received, permit: _permit } = handover;
        let Ok(own) = socket.local_addr() else { return };
        // Each request gets the identity of its address anyway.
        let proved = caller.ids.iter().filter(|id| id.scheme() != "ip").cloned().collect();
        let caller = Caller {
            address: caller.address.ip().to_canonical(),
            port: caller.address.port(),
            own,
            is_endless: Arc::default(),
            entrance,
            security: caller.security,
            connection,
            certificates: Arc::default(),
            presented_ids: Arc::new(Ok(proved).into()),
        };
        match adopt(socket, tls, received) {
            Ok(stream) => self.serve(stream, caller).await,
            Err(error) => debug!("AdminServer connection from {} failed: {error}", caller.address),
        }
    }

    async fn open(self, socket: TcpStream, caller: SocketAddr, connection: Connection) {
        let Ok(own) = socket.local_addr() else { return };
        // Without these options a stream is only slower, or an idle one outlives its client.
        let _ = socket.set_nodelay(true);
        let _ = rustix::net::sockopt::set_socket_keepalive(&socket, true);
        match self.transport.begin(socket).await {
            Ok(conn) => {
                let caller = Caller {
                    address: caller.ip().to_canonical(),
                    port: caller.port(),
                    own,
                    is_endless: Arc::default(),
                    entrance: Entrance::HttpPort,
                    security: Security::new(conn.is_secure, !conn.certificates.is_empty()),
                    connection,
                    certificates: conn.certificates.into(),
                    presented_ids: Arc::default(),
                };
                self.serve(conn.stream, caller).await;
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

    async fn serve(self, stream: Box<dyn Stream>, caller: Caller) {
        // The idle timeout applies before a request's head is complete, and within its body.
        let idle = u64::try_from(self.server.config().admin.idle_timeout_ms).ok();
        let idle = idle.filter(|idle_ms| *idle_ms > 0).map(Duration::from_millis);
        let Caller { address, entrance, security, .. } = caller;
        let stream = HalfClose::new(stream, caller.is_endless.clone());
        let begin_request = move |Extension(caller): Extension<Caller>, mut request: Request| async move {
            caller.is_endless.store(false, Relaxed);
            // One request a round, so that a connection that pipelines delays no other.
            tokio::task::yield_now().await;
            remove_prefixes(&mut request, entrance);
            request.map(|body| Body::new(ReadTimeout::new(body, idle.unwrap_or(BODY_TIMEOUT))))
        };
        // A layer of the router itself would copy every route for each connection.
        let router = Router::new().fallback_service(self.router);
        let router = router.layer(from_fn(challenge)).layer(map_request(begin_request));
        let mut router = router.layer(Extension(caller));
        match (&self.transport, security != Security::Plain) {
            (Transport::Secure(_) | Transport::Either(_), true) => {
                router = router.layer(map_response(add_hsts))
            }
            (Transport::Either(_), false) => {
                self.server.count(AdminCounter::InsecureAdmin);
            }
            _ => {}
        }
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(idle).max_buf_size(BUFFER_MAX_BYTES);
        http.half_close(true);
        let service = TowerToHyperService::new(router);
        let stream = TokioIo::new(WriteTimeout::new(stream, WRITE_TIMEOUT));
        if let Err(error) = http.serve_connection(stream, service).await {
            debug!("AdminServer connection from {address} failed: {error}");
        }
    }
}

/// Leaves the route in the request's target, and notes the member that it names.
fn remove_prefixes(request: &mut Request, entrance: Entrance) {
    let uri = request.uri().clone();
    let whole = uri.path_and_query().map_or("", |target| target.as_str());
    let mut target = whole;
    if entrance == Entrance::ClientPort {
        target = target.strip_prefix(CLIENT_PORT_PREFIX).unwrap_or(target);
    }
    if let Some((addressee, route)) = Addressee::split(target) {
        request.extensions_mut().insert(addressee);
        target = route;
    }
    if target != whole
        && let Ok(uri) = target.parse()
    {
        *request.uri_mut() = uri;
    }
}

/// Adds the challenge that a 401 must have: some clients send their password only after it. The console
/// gets one that does not make the browser open its own dialog.
async fn challenge(request: Request, next: Next) -> Response {
    let challenge = if request.headers().contains_key("x-requested-with") {
        r#"Bearer realm="Oxkeeper""#
    } else {
        r#"Basic realm="Oxkeeper", charset="UTF-8""#
    };
    let mut response = next.run(request).await;
    if response.status() == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
    }
    response
}

/// Adds Java's HSTS header, valid for one day.
async fn add_hsts(mut response: Response) -> Response {
    let day = HeaderValue::from_static("max-age=86400; includeSubDomains");
    response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, day);
    response
}
