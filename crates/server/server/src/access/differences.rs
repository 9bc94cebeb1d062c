//! Says who was granted what between two versions of the users and roles. It names no secret.

use std::collections::BTreeMap;

use jiff::Timestamp;
use proto::perms;
use rbac::{Document, Password, Role, User};

/// Longer lists of details continue in a further [`Difference`], because events are short.
const DETAILS_MAX_BYTES: usize = 160;
const LETTERS: [(i32, char); 5] = [
    (perms::CREATE, 'c'),
    (perms::DELETE, 'd'),
    (perms::READ, 'r'),
    (perms::WRITE, 'w'),
    (perms::ADMIN, 'a'),
];

/// What a write changes about one thing.
#[derive(Debug)]
pub(crate) struct Difference {
    /// Such as `changed user alice`.
    pub(crate) summary: String,
    /// Such as `; granted role app; revoked role old`, to follow the summary.
    pub(crate) details: String,
}

impl Difference {
    pub(crate) fn new(summary: String) -> Self {
        Difference { summary, details: String::new() }
    }
}

pub(crate) fn between(old: &Document, new: &Document) -> Vec<Difference> {
    let mut all = Vec::new();
    if old.mode != new.mode {
        all.push(Difference::new(format!("mode {}", new.mode.name())));
    }
    all.extend(of_each("role", &old.roles, &new.roles, only_in_role));
    all.extend(of_each("user", &old.users, &new.users, only_in_user));
    all
}

/// Compares all users or all roles. `only_in` lists what its first argument has and its second lacks.
fn of_each<T: Default + PartialEq>(
    noun: &str,
    old: &BTreeMap<String, T>,
    new: &BTreeMap<String, T>,
    only_in: fn(&T, &T) -> Vec<String>,
) -> Vec<Difference> {
    let nothing = T::default();
    let mut all = Vec::new();
    for name in new.keys().chain(old.keys().filter(|name| !new.contains_key(*name))) {
        let (verb, before, after) = match (old.get(name), new.get(name)) {
            (None, Some(after)) => ("added", &nothing, after),
            (Some(before), None) => ("removed", before, &nothing),
            (Some(before), Some(after)) if before != after => ("changed", before, after),
            _ => continue,
        };
        let revoked = only_in(before, after).into_iter().map(|item| format!("; revoked {item}"));
        let granted = only_in(after, before).into_iter().map(|item| format!("; granted {item}"));
        let summary = format!("{verb} {noun} {name}");
        let mut details = String::new();
        for detail in revoked.chain(granted) {
            if !details.is_empty() && details.len() + detail.len() > DETAILS_MAX_BYTES {
                all.push(Difference {
                    summary: summary.clone(),
                    details: std::mem::take(&mut details),
                });
            }
            details += &detail;
        }
        all.push(Difference { summary, details });
    }
    all
}

fn only_in_user(user: &User, other: &User) -> Vec<String> {
    let roles = user.roles.difference(&other.roles).map(|role| format!("role {role}"));
    let aliases = user.aliases.difference(&other.aliases).map(|alias| format!("login {alias}"));
    let passwords = user.passwords.iter().filter(|password| !other.passwords.contains(password));
    roles.chain(aliases).chain(passwords.map(password_text)).collect()
}

fn password_text(password: &Password) -> String {
    match password.expires_ms.and_then(|ms| Timestamp::from_millisecond(ms).ok()) {
        Some(end) => format!("a password until {end}"),
        None => "a password".to_owned(),
    }
}

fn only_in_role(role: &Role, other: &Role) -> Vec<String> {
    let capabilities = role.capabilities.difference(&other.capabilities);
    let mut items =
        Vec::from_iter(capabilities.map(|capability| format!("capability {capability}")));
    for (path, bits) in &role.grants {
        let own_bits = bits & !other.grants.get(path).unwrap_or(&0);
        if own_bits != 0 {
            let letters =
                LETTERS.iter().filter(|(bit, _)| own_bits & bit != 0).map(|(_, letter)| letter);
            items.push(format!("{} on {path}", String::from_iter(letters)));
        } else if !other.grants.contains_key(path) {
            items.push(format!("none on {path}"));
        }
    }
    items
}
