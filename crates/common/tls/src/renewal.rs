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
    Dates,
    Trust,
    CipherSuites,
    Host(Use),
}

/// Why servers with the same settings refuse these keys, apart from host names and expiry.
pub fn quorum_refusal(settings: &Settings, keys: &ServerKeys) -> Option<String> {
    let peers = Peers::servers(settings.clone(), Arc::new(|_, _| None));
    let mut own = keys.certificates.iter().filter_map(|der| Certificate::parse(der).ok());
    // The others may trust this very certificate, which its own trust store need not have.
    if own.any(|own| own.is_self_issued()) || peers.run(Check::Dates, keys).is_err() {
        return None;
    }
    let reason = peers.checks().into_iter().find_map(|check| peers.run(check, keys).err())?;
    Some(format!("{}: {reason}", peers.path()))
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
        let path = self.path();
        let Some(reason) = self.regression(old, new) else {
            if self.is_trusted(old, old) && !self.is_trusted(new, old) {
                warn!(
                    "{path}: peers refuse the new certificate until they have the new trust store too"
                );
            }
            warn_of_dropped_names(&path, old, new);
            return Ok(());
        };
        // A change of the trust store alone may be a revocation, which nothing must hold up.
        if has_same_chains(old, new) || self.run(Check::Dates, old).is_err() {
            warn!("Peers will refuse {path}: {reason}");
            return Ok(());
        }
        let instead =
            ServerKeys::new(&self.settings, old.key_manager.clone(), new.validator.clone());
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

    /// The first check that `old` passes and `new` does not.
    fn regression(&self, old: &ServerKeys, new: &ServerKeys) -> Option<String> {
        let failure = |check| self.run(check, new).err().filter(|_| self.run(check, old).is_ok());
        self.checks().into_iter().find_map(failure).or_else(|| self.lost_names(old, new))
    }

    fn checks(&self) -> Vec<Check> {
        let mut checks = vec![
            Check::Usage(Use::Server),
            Check::Dates,
            Check::Trust,
            Check::CipherSuites,
            Check::Host(Use::Server),
        ];
        if self.own_host.is_some() && self.settings.client_auth != ClientAuth::None {
            checks.extend([Check::Usage(Use::Client), Check::Host(Use::Client)]);
        }
        checks
    }

    fn run(&self, check: Check, keys: &ServerKeys) -> Result<(), String> {
        match check {
            Check::Dates => any_key(keys, |key| of_leaf(key, |own| own.check_dates(now()))),
            Check::Usage(usage) => any_key(keys, |key| match &keys.validator {
                // A certificate that is itself in the trust store needs no usage.
                Some(validator) if validate(validator, key, usage).is_ok() => Ok(()),
                _ => of_leaf(key, |own| own.check_use(usage)),
            }),
            Check::Trust => self.trust(keys, keys),
            Check::CipherSuites => any_key(keys, |key| self.cipher_suites(key)),
            Check::Host(usage) => {
                let checked = self.own_host.as_ref().and_then(|check| check(keys, usage));
                checked.unwrap_or(Ok(())).map_err(|mismatch| mismatch.to_string())
            }
        }
    }

    fn is_trusted(&self, keys: &ServerKeys, by: &ServerKeys) -> bool {
        self.trust(keys, by).is_ok()
    }

    /// Outside a folder, a client port's trust store says nothing about what clients trust.
    fn trust(&self, keys: &ServerKeys, by: &ServerKeys) -> Result<(), String> {
        match &by.validator {
            Some(validator) if self.own_host.is_some() || self.is_folder() => {
                any_key(keys, |key| validate(validator, key, Use::Server))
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

    fn path(&self) -> String {
        self.settings
            .key_store
            .as_ref()
            .map(|store| store.path.display().to_string())
            .unwrap_or_default()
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
    check: impl Fn(&CertifiedKey) -> Result<(), String>,
) -> Result<(), String> {
    keys.key_manager.keys().iter().map(|key| check(key)).reduce(Result::or).unwrap_or(Ok(()))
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
    let old = old.key_manager.keys().iter().map(|key| &key.cert);
    old.eq(new.key_manager.keys().iter().map(|key| &key.cert))
}
