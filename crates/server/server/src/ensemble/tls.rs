//! Builds the quorum TLS configuration from `ssl.quorum.*`.

use std::net::IpAddr;
use std::sync::Arc;
use std::{io, thread};

use config::Config;
use quorum_net::{MemberHosts, QuorumKeys, QuorumTls};
use tls::rustls::pki_types::CertificateDer;
use tls::{Error, Family, OwnHostCheck, QuorumHostCheck, Resolver, ServerKeys, Settings, Use};
use tracing::{error, warn};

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
    let keys = ServerKeys::for_quorum(&settings)?;
    let mut tls = QuorumTls::new(quorum_keys(&settings, &keys, Dns(hosts.clone()))?);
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
    let own_host = own_host_check(&shared.config, settings.clone(), dns.clone());
    let stores = ServerKeys::reloadable_for_quorum(settings.clone(), own_host.clone());
    let stores = Arc::new(stores.map_err(io::Error::other)?);
    warn_of_own_certificate(&shared.config, &settings, stores.current(), own_host)?;
    let apply = move |keys: &ServerKeys| match quorum_keys(&settings, keys, dns.clone()) {
        Ok(keys) => tls.set_keys(keys),
        Err(error) => error!("Cannot use the TLS stores of the quorum port: {error}"),
    };
    apply(&stores.current());
    shared.metrics.certificates.register("quorum", stores.clone(), |stores| stores.expiry_s);
    if !shared.config.ensemble.tls.reload_cert_files {
        return Ok(());
    }
    let status = shared.status.clone();
    let events = shared.events.clone();
    let work = move || {
        status.repeat_until_stopped(reload::CHECK_INTERVAL, || {
            reload::refresh_with_event("quorum", &stores, &events, &apply);
        });
    };
    thread::Builder::new().name("quorum key watch".to_owned()).spawn(work).map(drop)
}

/// Applies the checks of the other servers, since only their logs show a refusal. That of the host
/// has its own thread, so that a slow DNS server does not delay the start.
fn warn_of_own_certificate(
    config: &Config,
    settings: &Settings,
    keys: Arc<ServerKeys>,
    own_host: Arc<OwnHostCheck>,
) -> io::Result<()> {
    let Some(id) = config.ensemble.my_id else { return Ok(()) };
    if let Some(refusal) = tls::quorum_refusal(settings, &keys) {
        warn!("The other servers will refuse this one, server {id}: {refusal}");
    }
    let work = move || {
        if let Some(Err(mismatch)) = own_host(&keys, Use::Server) {
            warn!("The other servers will refuse this one, server {id}: {mismatch}");
        }
    };
    thread::Builder::new().name("own certificate".to_owned()).spawn(work).map(drop)
}

/// Each host of this server's line needs a certificate that passes.
fn own_host_check(config: &Config, settings: Settings, dns: Dns) -> Arc<OwnHostCheck> {
    let own = config.ensemble.own_member().map(|own| own.addresses.clone()).unwrap_or_default();
    Arc::new(move |keys, usage| {
        let check = peer_check(&settings, keys);
        let presented = match usage {
            Use::Server => &keys.certificates,
            Use::Client => &keys.client_certificates,
        };
        let of_host = |host: &str| {
            // With 0.0.0.0, only the others' lists have this server's host.
            let address =
                dns.addresses(host).into_iter().find(|address| !address.is_unspecified())?;
            let results = presented.iter().map(|own| match usage {
                Use::Server => check.check_server(own, host, address, &dns),
                Use::Client => check.check_caller(own, address, &dns),
            });
            results.reduce(Result::or)
        };
        own.iter().filter_map(|address| of_host(&address.host)).reduce(Result::and)
    })
}

/// A shared certificate is the one for accepting, or the one for connecting.
fn peer_check(settings: &Settings, keys: &ServerKeys) -> QuorumHostCheck {
    QuorumHostCheck::new(settings, &[&keys.certificates[..], &keys.client_certificates].concat())
}

fn settings(config: &Config) -> Result<Settings, Error> {
    Settings::read(Family::Servers, |name| config.tls_setting(name))
}

fn quorum_keys(settings: &Settings, keys: &ServerKeys, dns: Dns) -> Result<QuorumKeys, Error> {
    let of_peers = peer_check(settings, keys);
    let host_check = move |certificate: &CertificateDer<'_>, host: Option<&str>, address| {
        let checked = match host {
            Some(host) => of_peers.check_server(certificate, host, address, &dns),
            None => of_peers.check_caller(certificate, address, &dns),
        };
        checked.map_err(|mismatch| mismatch.to_string())
    };
    Ok(QuorumKeys {
        connecting: keys.connecting(settings)?,
        accepting: keys.config.clone(),
        host_check: Arc::new(host_check),
    })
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
