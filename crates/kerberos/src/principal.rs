use std::fmt;

use crate::Error;
use crate::messages::{PrincipalName, Text};

/// What names of users and of services are marked with.
const NAMES: i32 = 1;
/// NT-SRV-INST; read-only domain controllers insist on it for `krbtgt`.
const SERVICE_INSTANCE: i32 = 2;
const TICKET_SERVICE: &str = "krbtgt";

/// Somebody in a realm: `name@REALM` or `name/host@REALM`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Principal {
    parts: Vec<String>,
    realm: String,
}

impl Principal {
    /// Reads a name; one without a realm is of the realm given.
    ///
    /// # Errors
    /// [`Error::NoRealm`] when neither says one.
    pub fn parse(name: &str, default_realm: &str) -> Result<Self, Error> {
        let (parts, realm) = name.rsplit_once('@').unwrap_or((name, default_realm));
        if realm.is_empty() {
            return Err(Error::NoRealm(name.to_owned()));
        }
        let parts = parts.split('/').map(str::to_owned).collect();
        Ok(Principal { parts, realm: realm.to_owned() })
    }

    /// Its name, and what follows it: a host, for most services.
    pub fn parts(&self) -> &[String] {
        &self.parts
    }

    /// Its realm.
    pub fn realm(&self) -> &str {
        &self.realm
    }

    /// Who gives tickets in a realm, as another realm knows it.
    pub fn ticket_office(of: &str, known_to: &str) -> Self {
        Principal {
            parts: vec![TICKET_SERVICE.to_owned(), of.to_owned()],
            realm: known_to.to_owned(),
        }
    }

    /// The same name in another realm.
    #[must_use]
    pub fn in_realm(&self, realm: &str) -> Self {
        Principal { parts: self.parts.clone(), realm: realm.to_owned() }
    }

    /// Equal but for letter case, which Active Directory and Java's keytab lookup ignore.
    pub fn matches(&self, other: &Principal) -> bool {
        self.parts.len() == other.parts.len()
            && self.realm.eq_ignore_ascii_case(&other.realm)
            && self
                .parts
                .iter()
                .zip(&other.parts)
                .all(|(one, other)| one.eq_ignore_ascii_case(other))
    }

    /// For `krbtgt/REALM`, that realm.
    pub(crate) fn granting_realm(&self) -> Option<&str> {
        match &self.parts[..] {
            [service, realm] if service == TICKET_SERVICE => Some(realm),
            _ => None,
        }
    }

    pub(crate) fn new(parts: Vec<String>, realm: String) -> Self {
        Principal { parts, realm }
    }

    pub(crate) fn from_message(name: &PrincipalName, realm: &Text) -> Self {
        let parts = name.parts.iter().map(|Text(part)| part.clone()).collect();
        Principal { parts, realm: realm.0.clone() }
    }

    pub(crate) fn name(&self) -> PrincipalName {
        let kind = if self.granting_realm().is_some() { SERVICE_INSTANCE } else { NAMES };
        PrincipalName { kind, parts: self.parts.iter().cloned().map(Text).collect() }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.parts.join("/"), self.realm)
    }
}
