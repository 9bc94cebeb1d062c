//! Where grants were enforced in the past, so that ending them does not reveal the history.

use std::collections::{BTreeMap, BTreeSet};

use proto::{Zxid, perms};

use crate::{Document, Mode, Table};

/// Beyond this, the oldest entries are replaced by one for `/`. It fits between the limit of users
/// and roles and the default `jute.maxbuffer`.
const MAX_BYTES: usize = 45_000;
/// Stands for the transaction that stores the document, which its writer cannot know.
const THIS_WRITE: Zxid = Zxid(i64::MAX);

/// By the path that has lost its protection.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FormerGrants(pub(crate) BTreeMap<String, FormerGrant>);

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct FormerGrant {
    pub(crate) until: Zxid,
    /// The roles that had READ then.
    pub(crate) readers: BTreeSet<String>,
}

impl FormerGrants {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// No later change is affected.
    pub fn last_zxid(&self) -> Zxid {
        self.0.values().map(|grant| grant.until).max().unwrap_or_default()
    }

    /// What they add to the stored document.
    pub fn encoded_bytes(&self) -> usize {
        let text_bytes = |text: &String| 4 + text.len();
        let entries = self.0.iter().map(|(path, it)| {
            12 + text_bytes(path) + it.readers.iter().map(text_bytes).sum::<usize>()
        });
        if self.is_empty() { 0 } else { 4 + entries.sum::<usize>() }
    }

    pub(crate) fn written_at(&mut self, mzxid: Zxid) {
        self.0.values_mut().for_each(|grant| grant.until = grant.until.min(mzxid));
    }

    /// Those at or above `path` that were enforced after `zxid`.
    pub(crate) fn covering(&self, path: &str, zxid: Zxid) -> impl Iterator<Item = &FormerGrant> {
        let ancestors = path.match_indices('/').map(|(at, _)| &path[..at.max(1)]);
        ancestors.chain([path]).filter_map(|top| self.0.get(top)).filter(move |it| zxid < it.until)
    }

    fn shrink(&mut self) {
        let ages = BTreeSet::from_iter(self.0.values().map(|grant| grant.until));
        for until in ages {
            if self.encoded_bytes() <= MAX_BYTES {
                return;
            }
            self.0.retain(|_, grant| grant.until > until);
            self.0.entry("/".to_owned()).or_insert(FormerGrant { until, readers: BTreeSet::new() });
        }
    }
}

impl Document {
    /// Records what `old` has protected and this document, which replaces it, does not.
    pub fn keep_history_closed(&mut self, old: &Document) {
        // A later role of the same name is another one.
        for grant in self.former.0.values_mut() {
            grant.readers.retain(|name| self.roles.contains_key(name));
        }
        if old.mode != Mode::Enabled {
            return;
        }
        let (table, mut ended) = (Table::new(self.clone(), 0), FormerGrants::default().0);
        let is_open =
            |path: &str| self.mode != Mode::Enabled || table.protected_top(path).is_none();
        for (name, role) in &old.roles {
            for (path, permissions) in role.grants.iter().filter(|(path, _)| is_open(path)) {
                let is_reader = permissions & perms::READ != 0 && self.roles.contains_key(name);
                let grant = ended.entry(path.clone()).or_default();
                grant.until = THIS_WRITE;
                grant.readers.extend(is_reader.then(|| name.clone()));
            }
        }
        self.former.0.append(&mut ended);
        self.former.shrink();
    }
}

#[cfg(test)]
mod tests {
    use proto::{DataRef, Id};

    use super::*;
    use crate::{Alias, Role, SessionKey, User, node_acl};

    fn store(old: &Document, mode: Mode, paths: &[&str], zxid: i64) -> Document {
        let grants = paths.iter().map(|path| (path.to_string(), perms::READ)).collect();
        let roles = [("app".to_owned(), Role { grants, ..Role::default() })].into();
        let user = User {
            roles: ["app".into()].into(),
            aliases: [Alias::Sasl("ann".into())].into(),
            ..User::default()
        };
        let users = [("ann".to_owned(), user)].into();
        let mut new =
            Document { mode, roles, users, session_key: Some(SessionKey([0; 32])), ..old.clone() };
        new.keep_history_closed(old);
        Document::of_node(&node_acl(), DataRef::Bytes(&new.encode()), Zxid(zxid)).unwrap().unwrap()
    }

    #[test]
    fn history_is_closed_to_strangers_for_as_long_as_a_grant_was_enforced() {
        let mut document = store(&Document::default(), Mode::Disabled, &["/typo"], 1);
        for (mode, paths, zxid) in [
            (Mode::Enabled, &["/a", "/b", "/c"][..], 5),
            (Mode::Enabled, &["/b", "/c"], 10),
            (Mode::Disabled, &["/b", "/c"], 20),
            (Mode::Disabled, &["/"], 25),
            (Mode::DryRun, &["/c", "/typo"], 30),
        ] {
            document = store(&document, mode, paths, zxid);
        }
        let (table, paths) =
            (Table::new(document, 0), ["/typo", "/ab", "/a", "/a/x", "/b", "/c/x"]);
        let open_from = |ids: &[Id]| {
            paths.map(|path| (1..99).find(|it| !table.closes_past(path, Zxid(*it), ids)).unwrap())
        };
        assert_eq!(open_from(&[]), [1, 1, 10, 10, 20, 20]);
        assert_eq!(open_from(&[Id::new("sasl", "ann")]), [1; 6]);
    }

    #[test]
    fn the_oldest_paths_are_merged_and_stay_closed() {
        let (mut document, path) = (Document::default(), |zxid| format!("/{zxid:0500}"));
        for zxid in 1..=200 {
            document = store(&document, Mode::Enabled, &[&path(zxid)], zxid);
        }
        let others =
            Document { former: FormerGrants::default(), ..document.clone() }.encode().len();
        assert_eq!(document.encode().len() - others, document.former.encoded_bytes());
        assert!(document.former.encoded_bytes() <= MAX_BYTES);
        let table = Table::new(document, 0);
        assert!((1..200).all(|zxid| table.closes_past(&path(zxid), Zxid(zxid), &[])));
        assert!(!table.closes_past("/other", Zxid(120), &[]));
    }
}
