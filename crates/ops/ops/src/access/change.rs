//! One change of the users and roles, as a command or a request states it.

use std::collections::BTreeMap;
use std::net::IpAddr;

use admin_types::Tenant;
use rbac::{
    ADMIN_ROLE, Alias, Capability, Document, Login, Mode, Password, Role, SessionKey, User,
};
use serde::Deserialize;

use super::subject;
use crate::subtree;
use crate::{Failure, FailureKind, closest_name, znode_path};

const PASSWORD_MAX_BYTES: usize = 1024;

/// A change of users or roles. It has no `Debug`, because it may hold a password.
#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum Change {
    AddUser {
        name: String,
        password: Option<String>,
        expires_in_ms: Option<u64>,
        #[serde(default)]
        items: UserItems,
    },
    /// Adds a user with [`ADMIN_ROLE`], and gives that role all capabilities.
    #[serde(skip)]
    AddAdministrator {
        name: String,
        password: String,
    },
    SetPassword {
        name: String,
        password: String,
        expires_in_ms: Option<u64>,
        keep_old_ms: Option<u64>,
    },
    GrantUser {
        name: String,
        items: UserItems,
    },
    RevokeUser {
        name: String,
        #[serde(default)]
        items: UserItems,
        #[serde(default)]
        passwords: bool,
        #[serde(default)]
        old_passwords: bool,
    },
    RemoveUser {
        name: String,
    },
    GrantRole {
        name: String,
        path: Option<String>,
        permissions: Option<String>,
        #[serde(default)]
        capabilities: Vec<String>,
    },
    RevokeRole {
        name: String,
        path: Option<String>,
        permissions: Option<String>,
        #[serde(default)]
        capabilities: Vec<String>,
    },
    RemoveRole {
        name: String,
    },
    Enable {},
    DryRun {},
    Disable {},
}

/// What a user has besides passwords.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UserItems {
    pub roles: Vec<String>,
    pub sasl: Vec<String>,
    pub certificates: Vec<String>,
    pub addresses: Vec<String>,
}

/// A change with its random and slow parts done, so that it can be tried again.
pub struct Edit {
    pub(crate) change: Change,
    password: Option<(Login, Password)>,
    session_key: SessionKey,
}

impl Edit {
    /// Prepares `change`. This blocks while a password is hashed.
    pub fn new(change: Change) -> Result<Self, Failure> {
        let password = match &change {
            Change::AddUser { expires_in_ms: Some(0), .. }
            | Change::SetPassword { expires_in_ms: Some(0), .. } => {
                let text = "the password would expire at once; for one that lasts, give no expiry";
                return Err(Failure::invalid(text));
            }
            Change::AddUser { name, password: Some(password), .. }
            | Change::AddAdministrator { name, password }
            | Change::SetPassword { name, password, .. } => Some(hash(name, password)?),
            _ => None,
        };
        Ok(Edit { change, password, session_key: SessionKey(random()?) })
    }

    /// The hash to store. One that is stored already is kept, and with it the logins made with it.
    pub(crate) async fn password(&self, document: &Document) -> Option<Password> {
        let (login, new) = self.password.clone()?;
        let stored = document.users.get(login.user()).map(|user| user.passwords.clone());
        let find = move || stored?.into_iter().rfind(|password| password.matches(&login));
        Some(tokio::task::spawn_blocking(find).await.ok().flatten().unwrap_or(new))
    }

    /// Makes the change in `document`. `now_ms` is the time of a server, whose clock decides about
    /// expiry.
    pub(crate) fn apply(
        &self,
        document: &mut Document,
        hash: Option<Password>,
        now_ms: i64,
    ) -> Result<(), Failure> {
        let at = |after_ms: u64| now_ms.saturating_add_unsigned(after_ms);
        let password = |expires_in_ms: Option<u64>| {
            let mut password = hash.clone()?;
            password.expires_ms = expires_in_ms.map(at);
            Some(password)
        };
        match &self.change {
            Change::AddUser { name, expires_in_ms, items, .. } => {
                let passwords = password(*expires_in_ms).into_iter().collect();
                add_user(document, name, User { passwords, ..User::default() }, items)?;
            }
            Change::AddAdministrator { name, .. } => {
                let role = document.roles.entry(ADMIN_ROLE.to_owned()).or_default();
                role.capabilities.extend(Capability::GRANTABLE);
                let passwords = password(None).into_iter().collect();
                let items =
                    UserItems { roles: vec![ADMIN_ROLE.to_owned()], ..UserItems::default() };
                add_user(document, name, User { passwords, ..User::default() }, &items)?;
            }
            Change::SetPassword { name, expires_in_ms, keep_old_ms, .. } => {
                let passwords = &mut find(&mut document.users, "user", name)?.passwords;
                let until_ms = at(keep_old_ms.unwrap_or(0));
                for old in passwords.iter_mut() {
                    old.expires_ms = Some(old.expires_ms.map_or(until_ms, |ms| ms.min(until_ms)));
                }
                let is_new = |old: &Password| hash.as_ref().is_some_and(|new| new.salt == old.salt);
                passwords.retain(|old| old.is_valid_at(now_ms) && !is_new(old));
                passwords.extend(password(*expires_in_ms));
            }
            Change::GrantUser { name, items } => grant_user(document, name, items)?,
            Change::RevokeUser { name, items, passwords, old_passwords } => {
                let user = find(&mut document.users, "user", name)?;
                let kept = if *passwords {
                    0
                } else if *old_passwords {
                    1
                } else {
                    usize::MAX
                };
                user.passwords.drain(..user.passwords.len().saturating_sub(kept));
                revoke_user(user, name, items)?;
            }
            Change::RemoveUser { name } => {
                find(&mut document.users, "user", name)?;
                document.users.remove(name);
                let was_ever_enabled = document.session_key.is_some();
                if was_ever_enabled {
                    document.removed.insert(name.clone());
                }
            }
            Change::GrantRole { name, path, permissions, capabilities } => {
                let role = document.roles.entry(name.clone()).or_default();
                grant_role(role, path.as_deref(), permissions.as_deref(), capabilities)?;
            }
            Change::RevokeRole { name, path, permissions, capabilities } => {
                let role = find(&mut document.roles, "role", name)?;
                revoke_role(role, path.as_deref(), permissions.as_deref(), capabilities)?;
            }
            Change::RemoveRole { name } => {
                find(&mut document.roles, "role", name)?;
                document.roles.remove(name);
                for user in document.users.values_mut() {
                    user.roles.remove(name);
                }
            }
            Change::Enable {} => {
                document.mode = Mode::Enabled;
                document.session_key.get_or_insert_with(|| self.session_key.clone());
            }
            Change::DryRun {} if document.mode == Mode::Enabled => {
                let text = "access control is enabled already; oxkeeper access status shows what it \
                            refuses";
                return Err(Failure::new(text).with_kind(FailureKind::Conflict));
            }
            Change::DryRun {} => document.mode = Mode::DryRun,
            Change::Disable {} => document.mode = Mode::Disabled,
        }
        document.validate().map_err(|why| Failure::invalid(why.to_string()))
    }
}

impl UserItems {
    fn aliases(&self) -> Result<Vec<Alias>, Failure> {
        let mut aliases = Vec::from_iter(self.sasl.iter().cloned().map(Alias::Sasl));
        for text in &self.certificates {
            aliases.extend(subject::identities(text)?.into_iter().map(Alias::Certificate));
        }
        for text in &self.addresses {
            aliases.push(address(text)?);
        }
        Ok(aliases)
    }
}

/// Parses an address or a network. `10.1.2.3/2` is refused: a lost digit must not admit a quarter
/// of all addresses.
fn address(text: &str) -> Result<Alias, Failure> {
    let network = match Tenant::address(text) {
        Ok(Tenant::Address(network)) => network,
        other => {
            return Err(Failure::invalid(format!("{text:?}: {}", other.err().unwrap_or_default())));
        }
    };
    let host = text.split('/').next().unwrap_or_default().trim_matches(['[', ']']);
    if host.parse::<IpAddr>().is_ok_and(|host| host.to_canonical() != network.addr()) {
        return Err(Failure::invalid(format!(
            "{text} would be all of {network}; write that, or {host} for one address"
        )));
    }
    Ok(Alias::Address(network))
}

fn hash(name: &str, password: &str) -> Result<(Login, Password), Failure> {
    if !(1..=PASSWORD_MAX_BYTES).contains(&password.len()) || password.contains(char::is_control) {
        let text = format!("a password is one line of 1 to {PASSWORD_MAX_BYTES} bytes");
        return Err(Failure::invalid(text));
    }
    let login = Login::new(format!("{name}:{password}").as_bytes());
    let login = login.ok_or_else(|| Failure::invalid("the name of the user is too long"))?;
    let password = Password::new(&login, random()?, None);
    Ok((login, password))
}

fn random<const BYTES: usize>() -> Result<[u8; BYTES], Failure> {
    let mut bytes = [0; BYTES];
    let filled = getrandom::fill(&mut bytes);
    filled.map(|()| bytes).map_err(|why| Failure::new(format!("cannot get random bytes: {why}")))
}

/// The failure for a user or role that does not exist.
pub(crate) fn missing<T>(all: &BTreeMap<String, T>, kind: &str, name: &str) -> Failure {
    let advice = match closest_name(name, all.keys().map(String::as_str)) {
        Some(closest) => format!("did you mean {closest}?"),
        None => format!("see oxkeeper {kind} list"),
    };
    Failure::new(format!("there is no {kind} {name}; {advice}")).with_kind(FailureKind::NotFound)
}

fn find<'a, T>(
    all: &'a mut BTreeMap<String, T>,
    kind: &str,
    name: &str,
) -> Result<&'a mut T, Failure> {
    if !all.contains_key(name) {
        return Err(missing(all, kind, name));
    }
    Ok(all.get_mut(name).expect("the name is there"))
}

fn add_user(
    document: &mut Document,
    name: &str,
    user: User,
    items: &UserItems,
) -> Result<(), Failure> {
    if user.passwords.is_empty() && items.aliases()?.is_empty() {
        let text = "a user needs a password, a SASL principal, a certificate subject or an address";
        return Err(Failure::invalid(text));
    }
    if document.users.insert(name.to_owned(), user).is_some() {
        let text =
            format!("user {name} exists; change it with oxkeeper user password or user grant");
        return Err(Failure::new(text).with_kind(FailureKind::Conflict));
    }
    document.removed.remove(name);
    grant_user(document, name, items)
}

fn grant_user(document: &mut Document, name: &str, items: &UserItems) -> Result<(), Failure> {
    if let Some(role) = items.roles.iter().find(|role| !document.roles.contains_key(*role)) {
        return Err(missing(&document.roles, "role", role));
    }
    let aliases = items.aliases()?;
    for (other, user) in document.users.iter().filter(|(other, _)| *other != name) {
        if let Some(alias) = aliases.iter().find(|alias| user.aliases.contains(alias)) {
            let taken = rbac::Invalid::AliasTaken { alias: alias.clone(), user: other.clone() };
            return Err(Failure::new(taken.to_string()).with_kind(FailureKind::Conflict));
        }
    }
    let user = find(&mut document.users, "user", name)?;
    user.roles.extend(items.roles.iter().cloned());
    user.aliases.extend(aliases);
    Ok(())
}

/// The failure for revoking what `holder` does not have: a typing error must not pass for a
/// revocation.
fn lacks(holder: &str, what: impl std::fmt::Display) -> Failure {
    Failure::new(format!("{holder} does not have {what}, so nothing was changed"))
        .with_kind(FailureKind::NotFound)
}

fn revoke_user(user: &mut User, name: &str, items: &UserItems) -> Result<(), Failure> {
    let holder = format!("user {name}");
    if let Some(role) = items.roles.iter().find(|role| !user.roles.remove(*role)) {
        return Err(lacks(&holder, format!("the role {role}")));
    }
    // A subject can always be revoked as `user show` prints it, however that text would be parsed.
    let mut items = items.clone();
    items.certificates.retain(|text| !user.aliases.remove(&Alias::Certificate(text.clone())));
    match items.aliases()?.into_iter().find(|alias| !user.aliases.remove(alias)) {
        Some(alias) => Err(lacks(&holder, alias)),
        None => Ok(()),
    }
}

fn grant_role(
    role: &mut Role,
    path: Option<&str>,
    permissions: Option<&str>,
    capabilities: &[String],
) -> Result<(), Failure> {
    match (path, permissions) {
        (Some(path), Some(letters)) => {
            *role.grants.entry(node(path)?).or_default() |= bits(letters)?
        }
        (None, None) if !capabilities.is_empty() => {}
        _ => return Err(Failure::invalid("name a path with its permissions, or a capability")),
    }
    role.capabilities.extend(parse_capabilities(capabilities)?);
    Ok(())
}

fn revoke_role(
    role: &mut Role,
    path: Option<&str>,
    permissions: Option<&str>,
    capabilities: &[String],
) -> Result<(), Failure> {
    if path.is_none() && (permissions.is_some() || capabilities.is_empty()) {
        return Err(Failure::invalid("name a path, or a capability"));
    }
    if let Some(path) = path.map(node).transpose()? {
        let had = role.grants.remove(&path);
        let had = had.ok_or_else(|| lacks("the role", format!("a grant on {path}")))?;
        if let Some(letters) = permissions {
            role.grants.insert(path, had & !bits(letters)?);
        }
    }
    match parse_capabilities(capabilities)?
        .into_iter()
        .find(|capability| !role.capabilities.remove(capability))
    {
        Some(capability) => Err(lacks("the role", format!("the capability {capability}"))),
        None => Ok(()),
    }
}

fn node(path: &str) -> Result<String, Failure> {
    let path = path.strip_suffix('/').filter(|path| !path.is_empty()).unwrap_or(path);
    if path.ends_with(char::is_whitespace) {
        return Err(Failure::invalid(format!("{path:?} ends with a blank; remove it")));
    }
    if path.contains('*') {
        let text = format!("{path}: a grant has no wildcards, and covers all nodes below its path");
        return Err(Failure::invalid(text));
    }
    znode_path(path).map_err(|why| Failure::invalid(format!("invalid path {path:?}: {why}")))
}

/// Parses permissions. Words such as `read` are refused, because their letters would grant more.
fn bits(letters: &str) -> Result<i32, Failure> {
    let add = |all: i32, letter| {
        subtree::permission(letter).filter(|bit| all & bit == 0).map(|bit| all | bit)
    };
    let parsed = match letters {
        "none" => Some(0),
        "all" => Some(client::perms::ALL),
        "" => None,
        _ => letters.chars().try_fold(0, add),
    };
    parsed.ok_or_else(|| {
        Failure::invalid(format!(
            "invalid permissions {letters:?}: use all, none, or letters of cdrwa (create, delete, \
             read, write, admin)"
        ))
    })
}

fn parse_capabilities(names: &[String]) -> Result<Vec<Capability>, Failure> {
    let mut all = Vec::new();
    for name in names {
        let named = Capability::GRANTABLE
            .into_iter()
            .filter(|capability| name == "all" || capability.name() == name);
        let before = all.len();
        all.extend(named);
        if all.len() == before {
            let text = format!("{name:?} is none of observe, operate, backup, restore and all");
            return Err(Failure::invalid(text));
        }
    }
    Ok(all)
}
