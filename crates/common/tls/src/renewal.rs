//! Checks a server's own certificate as its peers will.
//!
//! Their settings are unknown, so this server's stand in for them. A renewal is therefore refused
//! only for a check that the certificate in use passes, and only while that one is valid.

use std::sync::Arc;

use rustls::pki_types::UnixTime;
use rustls::sign::CertifiedKey;
use tracing::warn;

use crate::certificate_names::CertificateNames;
use crate::pkix::{Certificate, Reason};
use crate::reload::Objection;
use crate::validity::now;
use crate::{ClientAuth, HostMismatch, Refusal, ServerKeys, Settings, Use, Validator, folder};

/// Verifies that the keys are for this member's host, when it accepts ([`Use::Server`]) or opens a
/// connection. `None` if it does not know its host. May block.
pub type OwnHostCheck = dyn Fn(&ServerKeys, Use) -> Option<Result<(), HostMismatch>> + Send + Sync;

/// Those who connect to a port.
pub(crate) struct Peers {
    settings: Settings,
    /// `None` if they are clients.
    own_host: Option<Arc<OwnHostCheck>>,
}

#[derive(Clone, Copy)]
enum Check {
    Usage(Use),
    Dates(Use),
    Trust(Use),
    CipherSuites,
    Host(Use),
}

/// Why servers with the same settings refuse these keys, apart from host names and expiry.
pub fn quorum_refusal(settings: &Settings, keys: &ServerKeys) -> Option<String> {
    let peers = Peers::servers(settings.clone(), Arc::new(|_, _| None));
    let own = keys.certificates.iter().chain(&keys.client_certificates);
    let mut own = own.filter_map(|der| Certificate::parse(der).ok());
    // The others may trust this very certificate, which its own trust store need not have.
    if own.any(|own| own.is_self_issued()) || !peers.is_in_date(keys) {
        return None;
    }
    let refusal =
        |check| Some(format!("{}: {}", peers.path_of(check), peers.run(check, keys).err()?));
    peers.checks().into_iter().find_map(refusal)
}

impl Peers {
    pub fn clients(settings: Settings) -> Self {
        Peers { settings, own_host: None }
    }

    pub fn servers(settings: Settings, own_host: Arc<OwnHostCheck>) -> Self {
        Peers { settings, own_host: Some(own_host) }
    }

    /// Decides whether `new` replaces `old`.
    pub fn review(&self, old: &ServerKeys, new: &ServerKeys) -> Result<(), Objection<ServerKeys>> {
        let Some((path, reason)) = self.regression(old, new) else {
            let path = self.path(Use::Server);
            if self.is_trusted(old, old) && !self.is_trusted(new, old) {
                warn!(
                    "{path}: peers refuse the new certificate until they have the new trust store too"
                );
            }
            warn_of_dropped_names(&path, old, new);
            return Ok(());
        };
        // A change of the trust store alone may be a revocation, which nothing must hold up.
        if has_same_chains(old, new) || !self.is_in_date(old) {
            warn!("Peers will refuse {path}: {reason}");
            return Ok(());
        }
        let (keys, client_keys) = (old.key_manager.clone(), old.client_keys.clone());
        let instead = ServerKeys::new(&self.settings, keys, client_keys, new.trust.clone());
        let instead =
            instead.ok().filter(|_| self.is_trusted(old, new) || !self.is_trusted(old, old));
        let mut reason = format!(
            "peers would refuse {path}: {reason}. Do so before the next restart, which loads it"
        );
        if instead.is_none() {
            reason += ". The new trust store waits too, because it refuses the old certificate";
        }
        Err(Objection { reason, instead })
    }

    /// The key store and the reason of the first check that `old` passes and `new` does not.
    fn regression(&self, old: &ServerKeys, new: &ServerKeys) -> Option<(String, String)> {
        let failure = |check| {
            self.run(check, old).ok()?;
            Some((self.path_of(check), self.run(check, new).err()?))
        };
        let lost_names = || Some((self.path(Use::Server), self.lost_names(old, new)?));
        self.checks().into_iter().find_map(failure).or_else(lost_names)
    }

    /// What the keys are presented for.
    fn uses(&self) -> &'static [Use] {
        if self.own_host.is_some() && self.settings.client_auth != ClientAuth::None {
            &[Use::Server, Use::Client]
        } else {
            &[Use::Server]
        }
    }

    fn checks(&self) -> Vec<Check> {
        let of_use = |&usage: &Use| {
            [Check::Usage(usage), Check::Dates(usage), Check::Trust(usage), Check::Host(usage)]
        };
        self.uses().iter().flat_map(of_use).chain([Check::CipherSuites]).collect()
    }

    fn run(&self, check: Check, keys: &ServerKeys) -> Result<(), String> {
        match check {
            Check::Dates(usage) => {
                any_key(keys, usage, |key| of_leaf(key, |own| own.check_dates(now())))
            }
            Check::Usage(usage) => any_key(keys, usage, |key| match keys.validator(usage) {
                // A certificate that is itself in the trust store needs no usage.
                Some(validator) if validate(validator, key, usage).is_ok() => Ok(()),
                _ => of_leaf(key, |own| own.check_use(usage)),
            }),
            Check::Trust(usage) => self.trust(keys, keys, usage),
            Check::CipherSuites => any_key(keys, Use::Server, |key| self.cipher_suites(key)),
            Check::Host(usage) => {
                let checked = self.own_host.as_ref().and_then(|check| check(keys, usage));
                checked.unwrap_or(Ok(())).map_err(|mismatch| mismatch.to_string())
            }
        }
    }

    fn is_in_date(&self, keys: &ServerKeys) -> bool {
        self.uses().iter().all(|usage| self.run(Check::Dates(*usage), keys).is_ok())
    }

    fn is_trusted(&self, keys: &ServerKeys, by: &ServerKeys) -> bool {
        self.uses().iter().all(|usage| self.trust(keys, by, *usage).is_ok())
    }

    /// Outside a folder, a client port's trust store says nothing about what clients trust.
    fn trust(&self, keys: &ServerKeys, by: &ServerKeys, usage: Use) -> Result<(), String> {
        match by.validator(usage) {
            Some(validator) if self.own_host.is_some() || self.is_folder() => {
                any_key(keys, usage, |key| validate(validator, key, usage))
            }
            _ => Ok(()),
        }
    }

    fn cipher_suites(&self, key: &CertifiedKey) -> Result<(), String> {
        let algorithm = key.key.algorithm();
        let is_usable = self.settings.suites.provider().cipher_suites.iter().any(|suite| {
            self.settings.versions.0.contains(&suite.version())
                && suite.usable_for_signature_algorithm(algorithm)
        });
        if is_usable {
            return Ok(());
        }
        Err(format!(
            "no enabled cipher suite fits its {algorithm:?} key; reissue it with another type of key"
        ))
    }

    /// Where the name that peers dial is unknown, it is one of the old certificate's.
    fn lost_names(&self, old: &ServerKeys, new: &ServerKeys) -> Option<String> {
        let applies = match &self.own_host {
            Some(check) => {
                !self.settings.is_certificate_shared && check(old, Use::Server).is_none()
            }
            None => self.is_folder(),
        };
        let before = CertificateNames::of(old.certificates.first()?);
        let had_names = !before.hosts.is_empty() || !before.addresses.is_empty();
        let is_kept =
            new.certificates.iter().any(|der| CertificateNames::of(der).overlaps(&before));
        (applies && self.settings.checks_server_names && had_names && !is_kept).then(|| {
            format!("it has none of the host names in use ({before}); reissue it with them")
        })
    }

    fn is_folder(&self) -> bool {
        let stores = [&self.settings.key_store, &self.settings.trust_store];
        stores.into_iter().flatten().all(|store| store.name == folder::SETTING)
    }

    /// The key store that a check is about.
    fn path_of(&self, check: Check) -> String {
        match check {
            Check::Usage(usage)
            | Check::Dates(usage)
            | Check::Trust(usage)
            | Check::Host(usage) => self.path(usage),
            Check::CipherSuites => self.path(Use::Server),
        }
    }

    fn path(&self, usage: Use) -> String {
        let store = match usage {
            Use::Server => &self.settings.key_store,
            Use::Client => &self.settings.client_key_store,
        };
        store.as_ref().map(|store| store.path.display().to_string()).unwrap_or_default()
    }
}

/// A name may have been dropped on purpose, so this refuses nothing.
fn warn_of_dropped_names(path: &str, old: &ServerKeys, new: &ServerKeys) {
    let Some(before) = old.certificates.first() else { return };
    let after: Vec<_> = new.certificates.iter().map(|der| CertificateNames::of(der)).collect();
    let dropped = CertificateNames::of(before).missing_in(&after).join(", ");
    if !dropped.is_empty() {
        warn!(
            "{path}: the new certificate is no longer for {dropped}; reissue it if a peer connects by such a name"
        );
    }
}

/// Each handshake chooses a key that suits it, so one that passes is enough.
fn any_key(
    keys: &ServerKeys,
    usage: Use,
    check: impl Fn(&CertifiedKey) -> Result<(), String>,
) -> Result<(), String> {
    keys.keys(usage).keys().iter().map(|key| check(key)).reduce(Result::or).unwrap_or(Ok(()))
}

fn of_leaf(
    key: &CertifiedKey,
    check: impl Fn(&Certificate<'_>) -> Result<(), Reason>,
) -> Result<(), String> {
    let Some(der) = key.cert.first() else { return Ok(()) };
    let own = Certificate::parse(der).map_err(|refusal| refusal.to_string())?;
    let subject = crate::subject(der).unwrap_or_default();
    check(&own).map_err(|reason| Refusal { subject, reason }.to_string())
}

fn validate(validator: &Validator, key: &CertifiedKey, usage: Use) -> Result<(), String> {
    let Some((own, issuers)) = key.cert.split_first() else { return Ok(()) };
    validator.validate(own, issuers, usage, UnixTime::now()).map_err(|refusal| refusal.to_string())
}

fn has_same_chains(old: &ServerKeys, new: &ServerKeys) -> bool {
    [Use::Server, Use::Client].into_iter().all(|usage| {
        let old = old.keys(usage).keys().iter().map(|key| &key.cert);
        old.eq(new.keys(usage).keys().iter().map(|key| &key.cert))
    })
}
