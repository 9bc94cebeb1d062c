//! Builds the quorum TLS configuration from `ssl.quorum.*`.

use std::net::IpAddr;
use std::sync::Arc;
use std::{io, thread};

use config::Config;
use quorum_net::{MemberHosts, QuorumKeys, QuorumTls};
use tls::rustls::pki_types::CertificateDer;
use tls::{Error, Family, QuorumHostCheck, Reloadable, Resolver, Settings};
use tracing::warn;

use crate::clients::tls::reload;
use crate::shared::Shared;

/// `None` if quorum connections are plaintext only.
pub(super) fn quorum_tls(
    config: &Config,
    hosts: &Arc<MemberHosts>,
) -> Result<Option<Arc<QuorumTls>>, Error> {
    let wanted = &config.ensemble.tls;
    if !wanted.needs_keys() {
        return Ok(None);
    }
    let settings = settings(config)?;
    let mut tls = QuorumTls::new(load(&settings, Dns(hosts.clone()))?.keys);
    tls.connects_with_tls = wanted.enabled;
    tls.accepts_plaintext = wanted.port_unification;
    tls.detection_timeout = settings.detection_timeout;
    Ok(Some(Arc::new(tls)))
}

/// Ties the keys to the running server: to its metrics, and with
/// `sslQuorumReloadCertFiles` to the files.
pub(super) fn watch_keys(
    shared: &Shared,
    tls: Option<&Arc<QuorumTls>>,
    hosts: &Arc<MemberHosts>,
) -> io::Result<()> {
    let Some(tls) = tls.cloned() else { return Ok(()) };
    let settings = settings(&shared.config).map_err(io::Error::other)?;
    let dns = Dns(hosts.clone());
    let stores = Reloadable::new(settings.files(), move || load(&settings, dns.clone()));
    let stores = Arc::new(stores.map_err(io::Error::other)?);
    tls.set_keys(stores.current().keys.clone());
    warn_of_own_certificate(&shared.config, stores.current(), Dns(hosts.clone()))?;
    shared.metrics.certificates.register("quorum", stores.clone(), |stores| stores.expiry_s);
    if !shared.config.ensemble.tls.reload_cert_files {
        return Ok(());
    }
    let status = shared.status.clone();
    let work = move || {
        status.repeat_until_stopped(reload::CHECK_INTERVAL, || {
            reload::refresh("quorum", &stores, |stores| tls.set_keys(stores.keys.clone()));
        });
    };
    thread::Builder::new().name("quorum key watch".to_owned()).spawn(work).map(drop)
}

/// Applies the check of the other servers, since only their logs show a refusal. It has its own
/// thread, so that a slow DNS server does not delay the start.
fn warn_of_own_certificate(config: &Config, stores: Arc<Stores>, dns: Dns) -> io::Result<()> {
    let Some(own) = config.ensemble.own_member().cloned() else { return Ok(()) };
    let work = move || {
        for host in own.addresses.iter().map(|address| &address.host) {
            // With 0.0.0.0, only the others' lists have this server's host.
            let address = dns.addresses(host).into_iter().find(|address| !address.is_unspecified());
            let Some(address) = address else { continue };
            let refusal = |own| stores.check.check_server(own, host, address, &dns).err();
            let refusals: Option<Vec<_>> = stores.certificates.iter().map(refusal).collect();
            if let Some(mismatch) = refusals.iter().flatten().next() {
                warn!("The other servers will refuse this one, server {}: {mismatch}", own.id);
            }
        }
    };
    thread::Builder::new().name("own certificate".to_owned()).spawn(work).map(drop)
}

fn settings(config: &Config) -> Result<Settings, Error> {
    Settings::read(Family::Servers, |name| config.tls_setting(name))
}

struct Stores {
    keys: QuorumKeys,
    expiry_s: i64,
    certificates: Vec<CertificateDer<'static>>,
    check: QuorumHostCheck,
}

fn load(settings: &Settings, dns: Dns) -> Result<Stores, Error> {
    let accepting = tls::server_keys(settings)?;
    let check = QuorumHostCheck::new(settings, &accepting.certificates);
    let of_peers = check.clone();
    let host_check = move |certificate: &CertificateDer<'_>, host: Option<&str>, address| {
        let checked = match host {
            Some(host) => of_peers.check_server(certificate, host, address, &dns),
            None => of_peers.check_caller(certificate, address, &dns),
        };
        checked.map_err(|mismatch| mismatch.to_string())
    };
    // `host_check` does this: it needs the peer's address, which the handshake does not know.
    let mut settings = settings.clone();
    settings.checks_server_names = false;
    let keys = QuorumKeys {
        connecting: tls::fixed_client_config(&settings)?,
        accepting: accepting.config,
        host_check: Arc::new(host_check),
    };
    Ok(Stores { keys, expiry_s: accepting.expiry_s, certificates: accepting.certificates, check })
}

/// The system's resolver, and the server list.
#[derive(Clone)]
struct Dns(Arc<MemberHosts>);

impl Resolver for Dns {
    fn addresses(&self, host: &str) -> Vec<IpAddr> {
        let addresses = net::resolve(host, 0, &|| true).map(|found| found.addresses);
        addresses.into_iter().flatten().map(|address| address.ip()).collect()
    }

    fn server_hosts(&self) -> Vec<String> {
        self.0.names()
    }
}
