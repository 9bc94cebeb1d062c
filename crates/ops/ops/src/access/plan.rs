//! What a change does to clients, where that may come as a surprise.

use std::collections::BTreeSet;

use client::Client;
use proto::path::path_prefixes;
use rbac::{Alias, Document, Mode, Table};

use super::Change;
use super::report::Status;
use crate::escape_controls;
use crate::subtree::path::{OWN_NODES, join};

/// More paths or names than this are only counted.
const LISTED_MAX: usize = 10;

/// A sentence to show before a change is made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub text: String,
    /// Whether a script has to agree too, and not only a user at a terminal.
    pub needs_consent: bool,
}

impl Plan {
    pub(crate) fn of(
        change: &Change,
        old: &Document,
        new: &Document,
        status: &Status,
        unprotected: &[String],
    ) -> Option<Self> {
        let was_enabled = old.mode == Mode::Enabled;
        let is_enabled = new.mode == Mode::Enabled;
        if was_enabled != is_enabled {
            let text = if is_enabled { enabling(new, status, unprotected) } else { disabling(old) };
            return Some(Plan { text, needs_consent: true });
        }
        if is_enabled && let Some(paths) = only_protected_by(old, new) {
            let text = format!(
                "no role would have a grant on {paths} any more, which OPENS it to every client \
                 that its ACLs admit. To keep it closed, revoke the permissions and leave the path"
            );
            return Some(Plan { text, needs_consent: true });
        }
        // The root is what `/$NAME` becomes with an empty variable.
        if let Change::GrantRole { name, path: Some(path), .. }
        | Change::RevokeRole { name, path: Some(path), .. } = change
            && path == "/"
        {
            let text = format!("changing the grant of role {name} on /, which covers EVERY NODE");
            return Some(Plan { text, needs_consent: true });
        }
        if let Change::GrantRole { name, .. } = change
            && let Some(user) = user_of_every_address(new, name)
        {
            let text = format!("EVERY CLIENT is user {user} by its address, and has role {name}");
            return Some(Plan { text, needs_consent: true });
        }
        let notice = |text| Some(Plan { text, needs_consent: false });
        if is_enabled && let Some(paths) = only_protected_by(new, old) {
            return notice(format!("protecting {paths} from clients without a role there"));
        }
        match change {
            Change::RemoveUser { name } => notice(removing(name)),
            Change::RemoveRole { name } => {
                let users = old.users.values().filter(|user| user.roles.contains(name)).count();
                notice(format!("removing role {name}; users who lose it: {users}"))
            }
            Change::AddUser { name, .. } | Change::GrantUser { name, .. }
                if new.users[name].aliases.iter().any(is_every_address) =>
            {
                let text = format!("EVERY CLIENT is user {name} by its address, and has its roles");
                Some(Plan { text, needs_consent: true })
            }
            _ => None,
        }
    }
}

/// A user with this role whom every client is.
fn user_of_every_address<'a>(document: &'a Document, role: &str) -> Option<&'a str> {
    let mut users = document.users.iter();
    let found = users
        .find(|(_, user)| user.roles.contains(role) && user.aliases.iter().any(is_every_address));
    found.map(|(name, _)| name.as_str())
}

fn is_every_address(alias: &Alias) -> bool {
    matches!(alias, Alias::Address(network) if network.prefix_len() == 0)
}

/// The highest nodes that no grant would cover, as far as the caller may list them.
pub(super) async fn unprotected_paths(client: &Client, document: &Document) -> Vec<String> {
    let table = Table::new(document.clone(), 0);
    let is_open = |path: &str| table.protected_top(path).is_none();
    let granted = document.granted_paths();
    let above_grants = granted.iter().flat_map(|path| path_prefixes(path));
    let parents = BTreeSet::from_iter(above_grants.chain(["/"]).filter(|path| is_open(path)));
    let lists = Vec::from_iter(parents.iter().map(|parent| client.children(parent)));
    let mut paths = Vec::new();
    for (parent, names) in parents.iter().zip(lists) {
        let children = names.await.unwrap_or_default().into_iter().map(|name| join(parent, &name));
        paths.extend(children.filter(|path| is_open(path) && !parents.contains(&**path)));
    }
    paths.retain(|path| path != OWN_NODES);
    paths.sort_unstable();
    paths
}

fn enabling(document: &Document, status: &Status, unprotected: &[String]) -> String {
    let open = match list(unprotected.iter().map(String::as_str)) {
        _ if document.granted_paths().contains(&"/") => String::new(),
        Some(paths) => format!(
            " All other paths stay OPEN to every client that their ACLs admit, among them {}.",
            escape_controls(&paths)
        ),
        None => " All other paths stay OPEN to every client that their ACLs admit.".to_owned(),
    };
    let warning = if status.is_quorum_open {
        ". The quorum ports need neither TLS nor SASL, so WHOEVER REACHES THEM can join as a server and bypass access control"
    } else {
        ""
    };
    let super_user = status.has_super_user.then_some("the super user");
    format!(
        "enabling access control, which protects {} from clients without a role there.{open} The only \
         administrators will be: {}{warning}",
        list(document.granted_paths()).unwrap_or_else(|| "no path".to_owned()),
        list(document.administrators().chain(super_user)).unwrap_or_else(|| "nobody".to_owned())
    )
}

fn removing(user: &str) -> String {
    format!(
        "removing user {user}. Until it is added again, ACL entries digest:{user}:stored-password, \
         which the scheme auth makes, match nobody, even with access control disabled"
    )
}

fn disabling(document: &Document) -> String {
    let expiring = document.users.iter().filter(|(_, user)| {
        user.passwords.last().is_some_and(|password| password.expires_ms.is_some())
    });
    let warning = list(expiring.map(|(name, _)| name.as_str()))
        .map(|names| format!(". These users lose such nodes when their passwords expire: {names}"))
        .unwrap_or_default();
    format!(
        "disabling access control, which OPENS {} to every client that its ACLs \
         admit. A digest ACL \
         with a hash will match only the password that it was made with. One that the scheme auth \
         has made for a user (digest:NAME:stored-password) still needs that user's present \
         password, and matches nobody on Java or Oxkeeper 0.2.0{warning}",
        list(document.granted_paths()).unwrap_or_else(|| "no path".to_owned())
    )
}

fn only_protected_by(one: &Document, other: &Document) -> Option<String> {
    let other = Table::new(other.clone(), 0);
    list(one.granted_paths().into_iter().filter(|path| other.protected_top(path).is_none()))
}

fn list<'a>(items: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let items: Vec<_> = items.into_iter().collect();
    match items.len() {
        0 => None,
        1..=LISTED_MAX => Some(items.join(", ")),
        count => {
            Some(format!("{} and {} more", items[..LISTED_MAX].join(", "), count - LISTED_MAX))
        }
    }
}
