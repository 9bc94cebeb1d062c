//! TLS between this server and the others, from the settings `ssl.quorum.*`.

use std::net::IpAddr;
use std::sync::Arc;
use std::{io, thread};

use config::Config;
use quorum_net::{QuorumKeys, QuorumTls};
use tls::{CallerNames, Error, Family, Settings, client_config, server_config};

use crate::clients::tls_reload;
use crate::shared::Shared;

/// `None` where all speak plain text.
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
    let names = settings.caller_names;
    if names != CallerNames::Any {
        tls.caller_check = Some(Box::new(move |own, address| names.allow(own, address, look_up)));
    }
    Ok(Some(Arc::new(tls)))
}

/// The addresses of a host, none when nobody knows it.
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

/// With `sslQuorumReloadCertFiles`, takes new keys as soon as their files change.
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
    // It ends with the server.
    thread::Builder::new().name("quorum key watch".to_owned()).spawn(work).map(drop)
}
