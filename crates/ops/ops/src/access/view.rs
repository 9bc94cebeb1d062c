//! Users and roles as they are shown, without hashes and keys.

use rbac::{Alias, Document};
use serde::Serialize;

use super::change::missing;
use super::store::Stored;
use crate::Failure;
use crate::subtree;

#[derive(Debug, Serialize)]
pub struct UserView {
    pub name: String,
    pub roles: Vec<String>,
    /// The newest last.
    pub passwords: Vec<PasswordView>,
    pub sasl: Vec<String>,
    pub certificates: Vec<String>,
    pub addresses: Vec<String>,
    /// The server requires SASL of every session, and the user has no such login.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_sasl: bool,
}

#[derive(Debug, Serialize)]
pub struct PasswordView {
    pub expires_ms: Option<i64>,
    pub is_expired: bool,
}

#[derive(Debug, Serialize)]
pub struct RoleView {
    pub name: String,
    pub grants: Vec<GrantView>,
    pub capabilities: Vec<&'static str>,
    pub users: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct GrantView {
    pub path: String,
    pub permissions: String,
}

/// The mode, and what depends on it.
#[derive(Debug, Serialize)]
pub struct Summary {
    pub mode: &'static str,
    pub protected_paths: Vec<String>,
    pub administrators: Vec<String>,
    pub has_super_user: bool,
}

pub(crate) fn letters(bits: i32) -> String {
    if bits == 0 { "none".to_owned() } else { subtree::permissions(bits) }
}

impl Stored {
    pub fn summary(&self) -> Summary {
        Summary {
            mode: self.document.mode.name(),
            protected_paths: self.document.granted_paths().into_iter().map(str::to_owned).collect(),
            administrators: self.document.administrators().map(str::to_owned).collect(),
            has_super_user: self.status.has_super_user,
        }
    }

    pub fn users(&self) -> Vec<UserView> {
        self.document.users.keys().flat_map(|name| self.user(name)).collect()
    }

    pub fn roles(&self) -> Vec<RoleView> {
        self.document.roles.keys().flat_map(|name| self.role(name)).collect()
    }

    pub fn user(&self, name: &str) -> Result<UserView, Failure> {
        let users = &self.document.users;
        let user = users.get(name).ok_or_else(|| missing(users, "user", name))?;
        let passwords = user.passwords.iter().map(|password| PasswordView {
            expires_ms: password.expires_ms,
            is_expired: !password.is_valid_at(self.status.time_ms),
        });
        let mut sasl = Vec::new();
        let mut certificates = Vec::new();
        let mut addresses = Vec::new();
        for alias in &user.aliases {
            match alias {
                Alias::Sasl(principal) => sasl.push(principal.clone()),
                Alias::Certificate(subject) => certificates.push(subject.clone()),
                Alias::Address(network) => addresses.push(network.to_string()),
            }
        }
        let name = name.to_owned();
        let roles = user.roles.iter().cloned().collect();
        let needs_sasl = self.status.requires_sasl && sasl.is_empty();
        Ok(UserView {
            name,
            roles,
            passwords: passwords.collect(),
            sasl,
            certificates,
            addresses,
            needs_sasl,
        })
    }

    pub fn role(&self, name: &str) -> Result<RoleView, Failure> {
        let Document { users, roles, .. } = &self.document;
        let role = roles.get(name).ok_or_else(|| missing(roles, "role", name))?;
        let grant = |(path, bits): (&String, &i32)| GrantView {
            path: path.clone(),
            permissions: letters(*bits),
        };
        let holders = users.iter().filter(|(_, user)| user.roles.contains(name));
        Ok(RoleView {
            name: name.to_owned(),
            grants: role.grants.iter().map(grant).collect(),
            capabilities: role.capabilities.iter().map(|capability| capability.name()).collect(),
            users: holders.map(|(user, _)| user.clone()).collect(),
        })
    }
}
