//! Builds the quorum TLS configuration from `ssl.quorum.*`.

use std::net::IpAddr;
use std::sync::Arc;
use std::{io, thread};

use config::Config;
use quorum_net::{QuorumKeys, QuorumTls};
use tls::{ClientHostnameCheck, Error, Family, Settings, client_config, server_config};

use crate::clients::tls_reload;
use crate::shared::Shared;

/// `None` if quorum connections are plaintext only.
pub(super) fn quorum_tls(config: &Config) -> Result<Option<Arc<QuorumTls>>, Error> {
    let wanted = &config.ensemble.tls;
    if !wanted.enabled && !wanted.port_unification {
        return Ok(None);
    }
    let settings = settings(config)?;
    let mut tls = QuorumTls::new(keys(&settings)?);
    tls.connects_with_tls = wanted.enabled;
    tls.accepts_plaintext = wanted.port_unification;
    tls.detection_timeout = settings.detection_timeout;
    let names = settings.client_hostname_check;
    if names != ClientHostnameCheck::Any {
        tls.caller_check = Some(Box::new(move |own, address| names.allow(own, address, look_up)));
    }
    Ok(Some(Arc::new(tls)))
}

/// The addresses of a host; empty if it cannot be resolved.
fn look_up(host: &str) -> Vec<IpAddr> {
    let addresses = net::resolve(host, 0, &|| true).map(|found| found.addresses);
    addresses.into_iter().flatten().map(|address| address.ip()).collect()
}

fn settings(config: &Config) -> Result<Settings, Error> {
    Settings::read(Family::Servers, |name| config.properties.value(name))
}

fn keys(settings: &Settings) -> Result<QuorumKeys, Error> {
    Ok(QuorumKeys { connecting: client_config(settings)?, accepting: server_config(settings)? })
}

/// Reloads the stores whenever their files change (`sslQuorumReloadCertFiles`).
pub(super) fn watch_keys(shared: &Shared, tls: Option<&Arc<QuorumTls>>) -> io::Result<()> {
    let config = &shared.config;
    let Some(tls) = tls.filter(|_| config.ensemble.tls.reload_cert_files).cloned() else {
        return Ok(());
    };
    let settings = settings(config).map_err(io::Error::other)?;
    let status = shared.status.clone();
    let work = move || {
        tls_reload::watch(&status, &settings, |settings| {
            tls.set_keys(keys(settings)?);
            Ok(())
        });
    };
    // The thread exits when the server stops.
    thread::Builder::new().name("quorum key watch".to_owned()).spawn(work).map(drop)
}
