use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bounded::Limit;
use kerberos::{
    Cipher, Credential, KdcRequest, Principal, TicketOptions, as_request, parse_as_reply,
    parse_tgs_reply, tgs_request, tgt_from_cache,
};
use sasl::KerberosLogin;
use thiserror::Error;

use super::keytab_file::{KeytabError, KeytabFile};
use super::{kdc_client, now};
use crate::random::login_random;

/// A ticket is replaced this long before it expires, if the KDC issues a new one.
const RENEW_BEFORE_SECONDS: u64 = 60;
/// As Java's `sun.security.krb5.maxReferrals`.
const REFERRALS_MAX: usize = 5;
/// KDC_ERR_S_PRINCIPAL_UNKNOWN
const UNKNOWN_SERVICE: i32 = 7;

/// The KDCs of each realm, as `host` or `host:port`.
pub type Kdcs = BTreeMap<String, Vec<String>>;

/// Fetches the service tickets of one principal and caches them until they expire.
#[derive(Debug)]
pub struct Tickets {
    owner: Owner,
    kdcs: Kdcs,
    allows_weak: bool,
    /// Keyed by service name.
    cache: Mutex<HashMap<String, Credential>>,
}

#[derive(Debug)]
enum Owner {
    Keytab(KeytabFile, Principal),
    /// The ticket cache that `kinit` writes.
    Cache(PathBuf),
}

/// The default ticket cache of `kinit`.
fn default_cache() -> String {
    let named = std::env::var("KRB5CCNAME").ok();
    let named = named.map(|name| name.strip_prefix("FILE:").map(str::to_owned).unwrap_or(name));
    #[cfg(unix)]
    let default = || format!("/tmp/krb5cc_{}", rustix::process::getuid().as_raw());
    #[cfg(not(unix))]
    let default = || "krb5cc".to_owned();
    named.unwrap_or_else(default)
}

/// Why no ticket could be obtained.
#[derive(Debug, Error)]
pub enum TicketError {
    /// A Kerberos protocol error.
    #[error("{0}")]
    Kerberos(#[from] kerberos::Error),
    /// A keytab is configured without a principal.
    #[error("a keytab needs a principal: principal=\"...\"")]
    NoPrincipal,
    /// The keytab cannot be used.
    #[error("{0}")]
    Keytab(#[from] KeytabError),
    /// The ticket cache cannot be read.
    #[error("the ticket cache {path} cannot be read ({source}); get a ticket with kinit", path = .path.display())]
    Cache {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The cached ticket-granting ticket has expired.
    #[error("the ticket of {0} has expired; get a new one with kinit")]
    Expired(Principal),
    /// No KDC is configured for the realm.
    #[error("krb5.conf has no KDC for realm {0}: add `kdc = host` for it under [realms]")]
    NoKdc(String),
    /// No KDC of the realm is reachable.
    #[error("no KDC is reachable: {0}")]
    KdcUnreachable(String),
    /// The system's random source failed.
    #[error("{0}")]
    Random(#[from] sasl::Error),
}

impl Tickets {
    /// Uses the keytab of `login` if it has one, else the ticket cache, which may be filled later.
    ///
    /// # Errors
    /// When the keytab cannot be used or the principal is invalid.
    pub fn new(
        login: &KerberosLogin,
        default_realm: &str,
        kdcs: Kdcs,
    ) -> Result<Self, TicketError> {
        let owner = match &login.keytab {
            Some(keytab) => {
                let name = login.principal.as_deref().ok_or(TicketError::NoPrincipal)?;
                let owner = Principal::parse(name, default_realm)?;
                Owner::Keytab(KeytabFile::open(keytab.as_ref(), Some(&owner))?, owner)
            }
            None => Owner::Cache(login.ticket_cache.clone().unwrap_or_else(default_cache).into()),
        };
        Ok(Tickets { owner, kdcs, allows_weak: false, cache: Mutex::default() })
    }

    /// Whether rc4-hmac keys are used (`allow_weak_crypto` of `krb5.conf`).
    #[must_use]
    pub fn allow_weak_crypto(self, allows_weak: bool) -> Self {
        Tickets { allows_weak, ..self }
    }

    /// A ticket for `service`, whose realm defaults to the client's. Concurrent callers wait for
    /// each other.
    ///
    /// # Errors
    /// [`TicketError`]
    pub fn ticket_for(&self, service: &str) -> Result<Credential, TicketError> {
        let mut cache = self.cache();
        let old = cache.get(service).filter(|ticket| ticket.is_valid_for(now(), 0)).cloned();
        if let Some(ticket) =
            old.clone().filter(|ticket| ticket.is_valid_for(now(), RENEW_BEFORE_SECONDS))
        {
            return Ok(ticket);
        }
        match (self.new_ticket(service), old) {
            (Ok(ticket), _) => {
                cache.insert(service.to_owned(), ticket.clone());
                Ok(ticket)
            }
            (Err(_), Some(old)) => Ok(old),
            (Err(error), None) => Err(error),
        }
    }

    fn new_ticket(&self, service: &str) -> Result<Credential, TicketError> {
        let tgt = self.tgt()?;
        let own_realm = tgt.client().realm().to_owned();
        let service = Principal::parse(service, &own_realm)?;
        // Another realm's KDC needs a cross-realm ticket.
        let tgt = if service.realm() == own_realm {
            tgt
        } else {
            let krbtgt = Principal::krbtgt(service.realm(), &own_realm);
            self.request_ticket(&tgt, &krbtgt, false)?
        };
        match self.request_ticket(&tgt, &service, false) {
            Err(TicketError::Kerberos(
                unknown @ kerberos::Error::Refused { code: UNKNOWN_SERVICE, .. },
            )) => self.follow_referrals(tgt, service)?.ok_or(unknown.into()),
            ticket => ticket,
        }
    }

    /// In an Active Directory forest the KDC knows which domain has a service.
    fn follow_referrals(
        &self,
        mut ticket: Credential,
        mut service: Principal,
    ) -> Result<Option<Credential>, TicketError> {
        for _ in 0..=REFERRALS_MAX {
            ticket = self.request_ticket(&ticket, &service, true)?;
            let Some(realm) = ticket.referral() else { return Ok(Some(ticket)) };
            service = service.in_realm(&realm);
        }
        Ok(None)
    }

    fn request_ticket(
        &self,
        tgt: &Credential,
        service: &Principal,
        allows_referral: bool,
    ) -> Result<Credential, TicketError> {
        let options = TicketOptions { allows_weak: self.allows_weak, allows_referral };
        let request = tgs_request(tgt, service, options, now(), &login_random()?)?;
        Ok(parse_tgs_reply(&request, &self.send(&request, service.realm())?, tgt)?)
    }

    /// Discards the cached tickets, which a service rejects after its key has been rotated.
    pub fn forget(&self) {
        self.cache().clear();
    }

    /// The ticket-granting ticket.
    fn tgt(&self) -> Result<Credential, TicketError> {
        match &self.owner {
            Owner::Keytab(keytab, owner) => self.tgt_from_keytab(keytab, owner),
            Owner::Cache(path) => {
                let bytes = bounded::read(path, Limit::Credentials)
                    .map_err(|source| TicketError::Cache { path: path.clone(), source })?;
                let ticket = tgt_from_cache(&bytes)?;
                if ticket.is_valid_for(now(), 0) {
                    Ok(ticket)
                } else {
                    Err(TicketError::Expired(ticket.client().clone()))
                }
            }
        }
    }

    fn tgt_from_keytab(
        &self,
        keytab: &KeytabFile,
        owner: &Principal,
    ) -> Result<Credential, TicketError> {
        let keytab = keytab.current();
        let mut keys = keytab.keys(owner);
        if !self.allows_weak && keys.iter().any(|key| key.cipher() == Cipher::Rc4) {
            keys.retain(|key| key.cipher() != Cipher::Rc4);
            keys.first().ok_or(kerberos::Error::WeakCipher)?;
        }
        let ask = |preauth| {
            let request = as_request(owner, &keys, preauth, now(), &login_random()?)?;
            Ok(parse_as_reply(&request, &self.send(&request, owner.realm())?, &keys)?)
        };
        match ask(None) {
            Err(TicketError::Kerberos(kerberos::Error::PreauthRequired(wanted))) => {
                let key_of =
                    |cipher: &i32| keys.iter().find(|key| key.cipher().number() == *cipher);
                ask(wanted.iter().find_map(key_of).or(keys.first()).copied())
            }
            ticket => ticket,
        }
    }

    /// Tries the KDCs of a realm in order until one replies.
    fn send(&self, request: &KdcRequest, realm: &str) -> Result<Vec<u8>, TicketError> {
        let mut failures = Vec::new();
        for kdc in self.kdcs.get(realm).into_iter().flatten() {
            match kdc_client::send(kdc, &request.bytes) {
                Ok(reply) => return Ok(reply),
                Err(error) => failures.push(format!("{kdc}: {error}")),
            }
        }
        if failures.is_empty() {
            Err(TicketError::NoKdc(realm.to_owned()))
        } else {
            Err(TicketError::KdcUnreachable(failures.join("; ")))
        }
    }

    fn cache(&self) -> MutexGuard<'_, HashMap<String, Credential>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
