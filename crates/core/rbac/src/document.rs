//! The users and roles of an ensemble, and the rules that they must follow.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hmac::{Hmac, KeyInit, Mac};
use ipnet::IpNet;
use proto::{SessionId, path, perms};
use sha2::Sha256;
use thiserror::Error;

use crate::{Capability, FormerGrants, Password};

pub(crate) const NAME_MAX_BYTES: usize = 128;
const TEXT_MAX_BYTES: usize = 1024;
/// A wrong password is hashed once for each.
const PASSWORDS_MAX: usize = 4;
/// Every request compares its address with all of them.
const NETWORKS_MAX: usize = 256;

/// The content of [`crate::NODE`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Document {
    pub mode: Mode,
    /// Made when access control is first enabled. Sessions depend on it from then on.
    pub session_key: Option<SessionKey>,
    pub users: BTreeMap<String, User>,
    pub roles: BTreeMap<String, Role>,
    /// Users that were removed while access control was enabled. As ordinary digest names, their
    /// earlier passwords would match ACLs again.
    pub removed: BTreeSet<String>,
    pub former: FormerGrants,
}

/// What servers do with the document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Mode {
    #[default]
    Disabled,
    /// They refuse nothing, and record what they would refuse.
    DryRun,
    Enabled,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct User {
    pub roles: BTreeSet<String>,
    /// The newest last.
    pub passwords: Vec<Password>,
    pub aliases: BTreeSet<Alias>,
}

/// An identity of a connection that names a user.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Alias {
    Sasl(String),
    /// The subject, as in an `x509` ACL.
    Certificate(String),
    Address(IpNet),
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Role {
    /// The permissions at and below each path.
    pub grants: BTreeMap<String, i32>,
    pub capabilities: BTreeSet<Capability>,
}

/// The secret from which session passwords are made.
#[derive(Clone, PartialEq, Eq)]
pub struct SessionKey(pub [u8; 32]);

/// Why a document cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Invalid {
    #[error("it has format version {0}, which needs a later release of Oxkeeper")]
    Version(i32),
    #[error("it is damaged")]
    Malformed,
    #[error(
        "{0:?} cannot name a user or role: use up to {NAME_MAX_BYTES} bytes without blanks, colons \
         and slashes, and no `-` or `.` at the start"
    )]
    Name(String),
    #[error("a path, principal or subject is invalid, or has more than {TEXT_MAX_BYTES} bytes")]
    Text,
    #[error("user {user} would have the role {role}, which does not exist")]
    NoRole { user: String, role: String },
    #[error("{alias} already names user {user}; revoke it there first")]
    AliasTaken { alias: Alias, user: String },
    #[error("user {0} would have more than {PASSWORDS_MAX} passwords; revoke the old ones first")]
    Passwords(String),
    #[error("users can have {NETWORKS_MAX} address ranges in all; use wider ones")]
    Networks,
}

impl Mode {
    pub fn name(self) -> &'static str {
        match self {
            Mode::Disabled => "disabled",
            Mode::DryRun => "dry-run",
            Mode::Enabled => "enabled",
        }
    }
}

impl Document {
    /// # Errors
    /// The first rule that is broken.
    pub fn validate(&self) -> Result<(), Invalid> {
        if let Some(name) = self.users.keys().chain(self.roles.keys()).find(|it| !is_name(it)) {
            return Err(Invalid::Name(name[..name.floor_char_boundary(NAME_MAX_BYTES)].into()));
        }
        let mut grants = self.roles.values().flat_map(|role| &role.grants);
        if !grants.all(|(at, bits)| is_text(at) && path::is_valid(at) && bits & !perms::ALL == 0) {
            return Err(Invalid::Text);
        }
        let mut owners = BTreeMap::new();
        for (name, user) in &self.users {
            if let Some(role) = user.roles.iter().find(|role| !self.roles.contains_key(*role)) {
                return Err(Invalid::NoRole { user: name.clone(), role: role.clone() });
            }
            if user.passwords.len() > PASSWORDS_MAX {
                return Err(Invalid::Passwords(name.clone()));
            }
            for alias in &user.aliases {
                if matches!(alias, Alias::Sasl(text) | Alias::Certificate(text) if !is_text(text)) {
                    return Err(Invalid::Text);
                }
                if let Some(user) = owners.insert(alias, name) {
                    return Err(Invalid::AliasTaken { alias: alias.clone(), user: user.clone() });
                }
            }
        }
        if owners.keys().filter(|it| matches!(it, Alias::Address(_))).count() > NETWORKS_MAX {
            return Err(Invalid::Networks);
        }
        let lacks_key = self.mode == Mode::Enabled && self.session_key.is_none();
        if lacks_key { Err(Invalid::Malformed) } else { Ok(()) }
    }

    /// The roles of a user, by name.
    pub fn roles_of<'a>(&'a self, user: &'a User) -> impl Iterator<Item = (&'a str, &'a Role)> {
        user.roles.iter().filter_map(|name| Some((&**name, self.roles.get(name)?)))
    }

    pub fn has_capability(&self, user: &User, capability: Capability) -> bool {
        self.capability_bits(user) & capability.bits() == capability.bits()
    }

    pub(crate) fn capability_bits(&self, user: &User) -> u8 {
        let capabilities = self.roles_of(user).flat_map(|(_, role)| &role.capabilities);
        capabilities.fold(0, |all, capability| all | capability.bits())
    }

    /// The users who can disable access control, now and later: a password that expires does not
    /// count.
    pub fn administrators(&self) -> impl Iterator<Item = &str> {
        let can_log_in = |user: &User| {
            !user.aliases.is_empty() || user.passwords.iter().any(|it| it.expires_ms.is_none())
        };
        let is_one =
            move |user| can_log_in(user) && self.has_capability(user, Capability::Administer);
        self.users.iter().filter(move |(_, user)| is_one(user)).map(|(name, _)| &**name)
    }

    /// The paths that some role is granted.
    pub fn granted_paths(&self) -> BTreeSet<&str> {
        self.roles.values().flat_map(|role| role.grants.keys()).map(|path| &**path).collect()
    }
}

impl SessionKey {
    pub fn password(&self, session: SessionId) -> [u8; 16] {
        let mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC takes a key of any length");
        let tag = mac.chain_update(session.0.to_be_bytes()).finalize().into_bytes();
        std::array::from_fn(|at| tag[at])
    }
}

impl fmt::Debug for SessionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SessionKey(..)")
    }
}

impl fmt::Display for Alias {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Alias::Sasl(principal) => write!(f, "sasl:{principal}"),
            Alias::Certificate(subject) => write!(f, "x509:{subject}"),
            Alias::Address(network) => write!(f, "ip:{network}"),
        }
    }
}

/// A name stands before the colon of a digest login, and as one component in a path.
fn is_name(name: &str) -> bool {
    name.len() <= NAME_MAX_BYTES
        && !name.is_empty()
        && !name.starts_with(['-', '.'])
        && !name.contains(|c: char| c.is_whitespace() || matches!(c, ':' | '/'))
        && path::is_valid(&format!("/{name}"))
}

fn is_text(text: &str) -> bool {
    (1..=TEXT_MAX_BYTES).contains(&text.len()) && !text.contains(char::is_control)
}
