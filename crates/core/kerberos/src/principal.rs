use std::fmt;

use crate::Error;
use crate::messages::{PrincipalName, Text};

/// NT-PRINCIPAL.
const NT_PRINCIPAL: i32 = 1;
/// NT-SRV-INST; read-only domain controllers insist on it for `krbtgt`.
const SERVICE_INSTANCE: i32 = 2;
const TICKET_SERVICE: &str = "krbtgt";

/// A principal: `name@REALM` or `name/host@REALM`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Principal {
    parts: Vec<String>,
    realm: String,
}

impl Principal {
    /// Parses a principal, with `default_realm` if it has no realm.
    ///
    /// # Errors
    /// [`Error::NoRealm`] when both are empty.
    pub fn parse(name: &str, default_realm: &str) -> Result<Self, Error> {
        let (parts, realm) = name.rsplit_once('@').unwrap_or((name, default_realm));
        if realm.is_empty() {
            return Err(Error::NoRealm(name.to_owned()));
        }
        let parts = parts.split('/').map(str::to_owned).collect();
        Ok(Principal { parts, realm: realm.to_owned() })
    }

    /// The name components; for most services the second is a host.
    pub fn parts(&self) -> &[String] {
        &self.parts
    }

    /// The realm.
    pub fn realm(&self) -> &str {
        &self.realm
    }

    /// The ticket-granting service of realm `of`, as registered in realm `known_to`.
    pub fn krbtgt(of: &str, known_to: &str) -> Self {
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
        let kind = if self.granting_realm().is_some() { SERVICE_INSTANCE } else { NT_PRINCIPAL };
        PrincipalName { kind, parts: self.parts.iter().cloned().map(Text).collect() }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.parts.join("/"), self.realm)
    }
}
