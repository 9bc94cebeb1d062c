//! The settings of `PrometheusMetricsProvider`: its ports, and what its page has.

use thiserror::Error;

use crate::{Metrics, MetricsProvider};

/// Where and what Prometheus scrapes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prometheus {
    /// The host name or address that the provider's ports bind.
    pub host: String,
    /// The provider's own ports, HTTP first. Empty with another provider.
    pub ports: Vec<MetricsPort>,
    /// Whether the page has the metrics of the process (`exportJvmInfo`).
    pub with_process: bool,
}

/// One port of the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricsPort {
    /// An invalid number leaves this port closed, and does not stop the server.
    pub number: Result<u16, InvalidPort>,
    /// What the port accepts.
    pub protocol: HttpProtocol,
}

/// What an HTTP port accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HttpProtocol {
    /// Only HTTP.
    Plain,
    /// Only HTTPS.
    Secure,
    /// HTTP and HTTPS.
    Either,
}

/// The text of a setting that should be a port.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0} is not a valid port")]
pub struct InvalidPort(pub String);

impl Prometheus {
    pub(crate) fn read(metrics: &Metrics) -> Self {
        let text = |name| metrics.settings.get(name).map(|text| text.trim());
        Prometheus {
            host: text("httpHost").unwrap_or("0.0.0.0").to_owned(),
            ports: ports(metrics),
            with_process: text("exportJvmInfo").is_none_or(crate::values::lenient_bool),
        }
    }
}

fn ports(metrics: &Metrics) -> Vec<MetricsPort> {
    if metrics.provider != MetricsProvider::Prometheus {
        return Vec::new();
    }
    let port = |text: &str, protocol| MetricsPort {
        number: text.parse().map_err(|_| InvalidPort(text.to_owned())),
        protocol,
    };
    match (metrics.port("httpPort"), metrics.port("httpsPort")) {
        // With no port configured, Java 3.9 uses 7000 and 3.10 does not start.
        (http, None) => vec![port(http.unwrap_or("7000"), HttpProtocol::Plain)],
        (None, Some(https)) => vec![port(https, HttpProtocol::Secure)],
        (Some(http), Some(https)) if http == https && http != "0" => {
            vec![port(https, HttpProtocol::Either)]
        }
        (Some(http), Some(https)) => {
            vec![port(http, HttpProtocol::Plain), port(https, HttpProtocol::Secure)]
        }
    }
}
