use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use kerberos::{
    Cipher, OwnTicket, Principal, Question, TicketOptions, ask_with_key, ask_with_ticket,
    first_ticket, next_ticket, ticket_of_cache,
};
use sasl::KerberosLogin;
use thiserror::Error;

use super::keytab_file::{KeytabError, KeytabFile};
use super::{kdc_link, now};
use crate::random::login_random;

/// A ticket is replaced so long before its end, if the key distribution centre gives another one.
const SPARE_SECONDS: u64 = 60;
/// As Java's `sun.security.krb5.maxReferrals`.
const REFERRALS_MAX: usize = 5;
/// KDC_ERR_S_PRINCIPAL_UNKNOWN
const UNKNOWN_SERVICE: i32 = 7;

/// Where the key distribution centres of each realm are, `host` or `host:port`.
pub type Centres = BTreeMap<String, Vec<String>>;

/// Tickets of somebody for services, kept until they end.
#[derive(Debug)]
pub struct Tickets {
    owner: Owner,
    centres: Centres,
    allows_weak: bool,
    /// By the service's name.
    have: Mutex<HashMap<String, OwnTicket>>,
}

#[derive(Debug)]
enum Owner {
    Keytab(KeytabFile, Principal),
    /// The file in which `kinit` leaves a ticket.
    Cache(PathBuf),
}

/// Where `kinit` leaves a ticket if it is not told otherwise.
fn usual_cache() -> String {
    let named = std::env::var("KRB5CCNAME").ok();
    let named = named.map(|name| name.strip_prefix("FILE:").map(str::to_owned).unwrap_or(name));
    #[cfg(unix)]
    let usual = || format!("/tmp/krb5cc_{}", rustix::process::getuid().as_raw());
    #[cfg(not(unix))]
    let usual = || "krb5cc".to_owned();
    named.unwrap_or_else(usual)
}

/// Why there is no ticket.
#[derive(Debug, Error)]
pub enum TicketError {
    /// Kerberos says no.
    #[error("{0}")]
    Kerberos(#[from] kerberos::Error),
    /// Keys alone do not say whose they are.
    #[error("a keytab needs a principal: principal=\"...\"")]
    Nobody,
    /// There are no keys.
    #[error("{0}")]
    Keytab(#[from] KeytabError),
    /// The cache is not there.
    #[error("the ticket cache {path} cannot be read ({source}); get a ticket with kinit", path = .path.display())]
    Cache {
        /// Which one.
        path: PathBuf,
        /// What the system says.
        source: io::Error,
    },
    /// It has ended.
    #[error("the ticket of {0} has expired; get a new one with kinit")]
    Expired(Principal),
    /// Nobody can be asked.
    #[error(
        "krb5.conf names no key distribution centre of {0}: write `kdc = host` for it into [realms]"
    )]
    NoCentre(String),
    /// Nobody answers.
    #[error("no key distribution centre answers: {0}")]
    Silent(String),
    /// The system has no random numbers.
    #[error("{0}")]
    Random(#[from] sasl::Error),
}

impl Tickets {
    /// Those of somebody who has a keytab, or has called `kinit`, or will do so.
    ///
    /// # Errors
    /// [`TicketError::Keytab`], and a principal that is none.
    pub fn new(
        login: &KerberosLogin,
        default_realm: &str,
        centres: Centres,
    ) -> Result<Self, TicketError> {
        let owner = match &login.keytab {
            Some(keytab) => {
                let name = login.principal.as_deref().ok_or(TicketError::Nobody)?;
                let owner = Principal::parse(name, default_realm)?;
                Owner::Keytab(KeytabFile::open(keytab.as_ref(), Some(&owner))?, owner)
            }
            None => Owner::Cache(login.ticket_cache.clone().unwrap_or_else(usual_cache).into()),
        };
        Ok(Tickets { owner, centres, allows_weak: false, have: Mutex::default() })
    }

    /// Whether rc4-hmac keys are used (`allow_weak_crypto` of `krb5.conf`).
    #[must_use]
    pub fn allow_weak_crypto(self, allows_weak: bool) -> Self {
        Tickets { allows_weak, ..self }
    }

    /// A ticket for a service; without a realm it is of the owner's. Whoever else wants one waits
    /// meanwhile.
    ///
    /// # Errors
    /// [`TicketError`]
    pub fn ticket_for(&self, service: &str) -> Result<OwnTicket, TicketError> {
        let mut have = self.have();
        let old = have.get(service).filter(|ticket| ticket.is_good(now(), 0)).cloned();
        if let Some(ticket) = old.clone().filter(|ticket| ticket.is_good(now(), SPARE_SECONDS)) {
            return Ok(ticket);
        }
        match (self.new_ticket(service), old) {
            (Ok(ticket), _) => {
                have.insert(service.to_owned(), ticket.clone());
                Ok(ticket)
            }
            (Err(_), Some(old)) => Ok(old),
            (Err(error), None) => Err(error),
        }
    }

    fn new_ticket(&self, service: &str) -> Result<OwnTicket, TicketError> {
        let first = self.first_ticket()?;
        let own_realm = first.client().realm().to_owned();
        let service = Principal::parse(service, &own_realm)?;
        // Realms that trust each other give tickets for each other's centres.
        let first = match service.realm() == own_realm {
            true => first,
            false => {
                let office = Principal::ticket_office(service.realm(), &own_realm);
                self.next_ticket(&first, &office, false)?
            }
        };
        match self.next_ticket(&first, &service, false) {
            Err(TicketError::Kerberos(
                unknown @ kerberos::Error::Refused { code: UNKNOWN_SERVICE, .. },
            )) => self.follow_referrals(first, service)?.ok_or(unknown.into()),
            ticket => ticket,
        }
    }

    /// In an Active Directory forest the KDC knows which domain has a service.
    fn follow_referrals(
        &self,
        mut ticket: OwnTicket,
        mut service: Principal,
    ) -> Result<Option<OwnTicket>, TicketError> {
        for _ in 0..=REFERRALS_MAX {
            ticket = self.next_ticket(&ticket, &service, true)?;
            let Some(realm) = ticket.referral() else { return Ok(Some(ticket)) };
            service = service.in_realm(&realm);
        }
        Ok(None)
    }

    fn next_ticket(
        &self,
        first: &OwnTicket,
        service: &Principal,
        allows_referral: bool,
    ) -> Result<OwnTicket, TicketError> {
        let options = TicketOptions { allows_weak: self.allows_weak, allows_referral };
        let question = ask_with_ticket(first, service, options, now(), &login_random()?)?;
        Ok(next_ticket(&question, &self.ask(&question, service.realm())?, first)?)
    }

    /// Asks anew next time: a service whose key has changed does not take older tickets.
    pub fn forget(&self) {
        self.have().clear();
    }

    /// The ticket to ask for others with.
    fn first_ticket(&self) -> Result<OwnTicket, TicketError> {
        match &self.owner {
            Owner::Keytab(keytab, owner) => self.ticket_by_key(keytab, owner),
            Owner::Cache(path) => {
                let bytes = fs::read(path)
                    .map_err(|source| TicketError::Cache { path: path.clone(), source })?;
                let ticket = ticket_of_cache(&bytes)?;
                match ticket.is_good(now(), 0) {
                    true => Ok(ticket),
                    false => Err(TicketError::Expired(ticket.client().clone())),
                }
            }
        }
    }

    fn ticket_by_key(
        &self,
        keytab: &KeytabFile,
        owner: &Principal,
    ) -> Result<OwnTicket, TicketError> {
        let keytab = keytab.current();
        let mut keys = keytab.keys(owner);
        if !self.allows_weak && keys.iter().any(|key| key.cipher() == Cipher::Rc4) {
            keys.retain(|key| key.cipher() != Cipher::Rc4);
            keys.first().ok_or(kerberos::Error::WeakCipher)?;
        }
        let ask = |preauth| {
            let question = ask_with_key(owner, &keys, preauth, now(), &login_random()?)?;
            Ok(first_ticket(&question, &self.ask(&question, owner.realm())?, &keys)?)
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

    /// Asks one centre of a realm after the other until one answers.
    fn ask(&self, question: &Question, realm: &str) -> Result<Vec<u8>, TicketError> {
        let mut silent = Vec::new();
        for centre in self.centres.get(realm).into_iter().flatten() {
            match kdc_link::ask(centre, &question.bytes) {
                Ok(answer) => return Ok(answer),
                Err(error) => silent.push(format!("{centre}: {error}")),
            }
        }
        match silent.is_empty() {
            true => Err(TicketError::NoCentre(realm.to_owned())),
            false => Err(TicketError::Silent(silent.join("; "))),
        }
    }

    fn have(&self) -> MutexGuard<'_, HashMap<String, OwnTicket>> {
        self.have.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
