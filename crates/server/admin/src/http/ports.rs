//! Opens the configured HTTP ports. Failures are logged and do not stop the server.

use config::{Config, HttpProtocol, InvalidPort, MetricsPort};
use net::{ListenError, Listener};
use thiserror::Error;
use tls::{ClientAuth, Family, Settings};
use tracing::{error, info, warn};

use super::transport::{HttpsKeys, Transport};
use crate::jmx::exporter::Agent;

/// An open port.
pub(super) struct Port {
    pub(super) listener: Listener,
    pub(super) transport: Transport,
}

/// Why an HTTP port stays closed.
#[derive(Debug, Error)]
enum OpenError {
    #[error(transparent)]
    Number(#[from] InvalidPort),
    #[error(transparent)]
    Tls(#[from] tls::Error),
    #[error("port {port} is taken by {}", .owner.as_deref().unwrap_or("another process"))]
    Taken { port: u16, owner: Option<String> },
    #[error(transparent)]
    Listen(ListenError),
}

/// Opens the admin port.
pub(super) fn admin(config: &Config) -> Option<Port> {
    let admin = &config.admin;
    if !admin.enabled {
        return None;
    }
    let transport = match admin_transport(config) {
        Ok(transport) => transport,
        Err(error) => {
            error!(
                "AdminServer not started: cannot set up HTTPS: {error}. Clients are served \
                 without it"
            );
            return None;
        }
    };
    let address = &admin.address;
    let port = admin.port;
    let url = &admin.command_url;
    let number = u16::try_from(port).map_err(|_| OpenError::Number(InvalidPort(port.to_string())));
    match number.and_then(|number| listen(address, number)) {
        Ok(listener) => {
            let port = listener.address.port();
            info!("Started AdminServer on address {address}, port {port} and command URL {url}");
            Some(Port { listener, transport })
        }
        Err(error) => {
            warn!(
                "Problem starting AdminServer on address {address}, port {port} and command URL \
                 {url}: {error}. Clients are served without it; choose another admin.serverPort, \
                 or set admin.enableServer=false"
            );
            None
        }
    }
}

/// As in Java, HTTPS uses the quorum key store.
fn admin_transport(config: &Config) -> Result<Transport, tls::Error> {
    let admin = &config.admin;
    if !admin.has_https() {
        return Ok(Transport::Plain);
    }
    let mut settings = Settings::read_for_admin(|name| config.tls_setting(name))?;
    settings.client_auth = if admin.need_client_auth { ClientAuth::Need } else { ClientAuth::None };
    let secure = HttpsKeys::load("admin", settings)?;
    Ok(if admin.force_https { Transport::Secure(secure) } else { Transport::Either(secure) })
}

/// Opens the ports of `PrometheusMetricsProvider`: HTTP, HTTPS, both, or one unified port.
pub(super) fn metrics(config: &Config) -> Vec<Port> {
    let transport = |port: &MetricsPort| match port.protocol {
        HttpProtocol::Plain => Ok(Transport::Plain),
        HttpProtocol::Secure => metrics_keys(config).map(Transport::Secure),
        HttpProtocol::Either => metrics_keys(config).map(Transport::Either),
    };
    let prometheus = &config.prometheus;
    let transports: Vec<_> = prometheus.ports.iter().map(transport).collect();
    let ports = prometheus.ports.iter().zip(transports);
    ports.filter_map(|(port, transport)| metrics_port(&prometheus.host, port, transport)).collect()
}

fn metrics_keys(config: &Config) -> Result<HttpsKeys, tls::Error> {
    HttpsKeys::load("metrics", Settings::read(Family::Metrics, |name| config.tls_setting(name))?)
}

fn metrics_port(
    host: &str,
    port: &MetricsPort,
    transport: Result<Transport, tls::Error>,
) -> Option<Port> {
    let name = if port.protocol == HttpProtocol::Plain { "httpPort" } else { "httpsPort" };
    let open = |transport| Ok(Port { listener: listen(host, port.number.clone()?)?, transport });
    match transport.map_err(OpenError::Tls).and_then(open) {
        Ok(opened) => {
            let port = opened.listener.address.port();
            let kind = opened.transport.name();
            info!("Starting /metrics {kind} endpoint at host: {host}, port: {port}");
            Some(opened)
        }
        Err(error) => {
            error!(
                "Cannot start /metrics server: {error}. Clients are served without it; correct \
                 that, or choose another metricsProvider.{name}"
            );
            None
        }
    }
}

/// Opens the port that `-javaagent` names.
pub(super) fn jmx_exporter(Agent { host, port, .. }: &Agent) -> Option<Port> {
    let listener = listen(host, *port).inspect_err(|error| {
        error!("The port of the JMX exporter stays closed: {error}. Correct -javaagent");
    });
    let listener = listener.ok()?;
    info!("Serving the metrics of the JMX exporter on {}", listener.address);
    Some(Port { listener, transport: Transport::Plain })
}

fn listen(host: &str, port: u16) -> Result<Listener, OpenError> {
    net::listen(Some(host), port, None).map_err(|error| match error {
        // The error's own text advises on clientPort, which does not apply here.
        ListenError::Taken { port, owner } => OpenError::Taken { port, owner },
        error => OpenError::Listen(error),
    })
}
