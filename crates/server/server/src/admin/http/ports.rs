//! Opens the configured HTTP ports. Failures are logged and do not stop the server.

use config::{Config, MetricsProvider};
use jmx_exporter::Agent;
use net::{ListenError, Listener};
use tls::{ClientAuth, Family, Settings};
use tracing::{error, info, warn};

use super::transport::{HttpsKeys, Transport};

/// An open port.
pub(super) struct Port {
    pub(super) listener: Listener,
    pub(super) transport: Transport,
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
    let (address, port, url) = (&admin.address, admin.port, &admin.command_url);
    match listen(address, &port.to_string()) {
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
    let mut settings = Settings::read_for_admin(|name| config.properties.value(name))?;
    settings.client_auth = if admin.need_client_auth { ClientAuth::Need } else { ClientAuth::None };
    let secure = HttpsKeys::load("admin", settings)?;
    Ok(if admin.force_https { Transport::Secure(secure) } else { Transport::Either(secure) })
}

/// Opens the ports of `PrometheusMetricsProvider`: HTTP, HTTPS, both, or one unified port.
pub(super) fn metrics(config: &Config) -> Vec<Port> {
    if config.metrics.provider != MetricsProvider::Prometheus {
        return Vec::new();
    }
    let https = config.metrics.port("httpsPort");
    // With no port configured, Java 3.9 uses this one and 3.10 does not start.
    let default = if https.is_none() { Some("7000") } else { None };
    let http = config.metrics.port("httpPort").or(default);
    let is_one = http == https && http != Some("0");
    let secure = https.map(|port| {
        let transport = metrics_transport(config);
        (
            port,
            "httpsPort",
            transport.map(if is_one { Transport::Either } else { Transport::Secure }),
        )
    });
    let plain = http.filter(|_| !is_one).map(|port| (port, "httpPort", Ok(Transport::Plain)));
    let host = config.metrics.settings.get("httpHost").map_or("0.0.0.0", |host| host.trim());
    let ports = plain.into_iter().chain(secure);
    ports.filter_map(|(port, name, transport)| metrics_port(host, port, name, transport)).collect()
}

fn metrics_transport(config: &Config) -> Result<HttpsKeys, tls::Error> {
    HttpsKeys::load("metrics", Settings::read(Family::Metrics, |name| config.tls_setting(name))?)
}

fn metrics_port(
    host: &str,
    port: &str,
    name: &str,
    transport: Result<Transport, tls::Error>,
) -> Option<Port> {
    let transport = transport.map_err(|error| error.to_string());
    match transport.and_then(|transport| Ok(Port { listener: listen(host, port)?, transport })) {
        Ok(opened) => {
            let (port, kind) = (opened.listener.address.port(), opened.transport.name());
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
    let listener = listen(host, &port.to_string()).inspect_err(|error| {
        error!("The port of the JMX exporter stays closed: {error}. Correct -javaagent");
    });
    let listener = listener.ok()?;
    info!("Serving the metrics of the JMX exporter on {}", listener.address);
    Some(Port { listener, transport: Transport::Plain })
}

fn listen(host: &str, port: &str) -> Result<Listener, String> {
    let port = port.parse::<u16>().map_err(|_| format!("{port} is not a valid port"))?;
    net::listen(Some(host), port, None).map_err(|error| match error {
        // The error's own text advises on clientPort, which does not apply here.
        ListenError::Taken { port, owner } => {
            format!("port {port} is taken by {}", owner.as_deref().unwrap_or("another process"))
        }
        error => error.to_string(),
    })
}
