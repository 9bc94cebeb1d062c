//! The admin thread and its ports.

use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use axum::Router;
use server::AdminPorts;
use server::control::ServerHandle;
use tokio::net::TcpListener;
use tokio::runtime::Builder;
use tokio::sync::{mpsc, oneshot};
use tracing::{error, warn};

use super::endpoint::{Endpoint, accept, adopt_all};
use super::ports::{self, Port};
use crate::api;
use crate::authorization::routes::Routes;
use crate::context::Admin;
use crate::jmx::Exporter;
use crate::members::outage;
use crate::router::{jmx_router, metrics_router, router};

/// How many connections of client ports and members may wait for this thread.
const HANDOVERS_MAX: usize = 128;
/// The size of the thread pool: more than the slots of [`Admin`] admit together, so that no kind of
/// work waits for another.
const COMMAND_THREADS_MAX: usize = 32;
/// The idle timeout of a command thread.
const COMMAND_THREAD_IDLE: Duration = Duration::from_secs(5);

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
        if let Some(address) = address {
            server.announce_admin_port(address.port());
        }
        let state = Arc::new(Admin::new(server.clone()));
        let (sender, handovers) = mpsc::channel(HANDOVERS_MAX);
        // A connection that finds the queue full is closed.
        server.accept_handovers(Box::new(move |handover| drop(sender.try_send(handover))));
        let (stop, stopped) = oneshot::channel();
        let server = server.clone();
        let body = move || {
            let admin = admin.map(|port| (port, router(state.clone(), client_routes)));
            let metrics = metrics.into_iter().map(|port| (port, metrics_router(state.clone())));
            let exporters = exporters
                .into_iter()
                .map(|(port, exporter)| (port, jmx_router(state.clone(), exporter)));
            let ports = admin.into_iter().chain(metrics).chain(exporters);
            if let Err(error) = run(&server, ports, adopt_all(handovers, state.clone()), stopped) {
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
    adopting: impl Future<Output = ()> + Send + 'static,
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
        tokio::spawn(adopting);
        tokio::spawn(outage::watch(server.clone()));
        // The sender is only ever dropped.
        let _ = stopped.await;
        Ok(())
    });
    // A command may still be waiting for a thread that has exited.
    runtime.shutdown_background();
    result
}
