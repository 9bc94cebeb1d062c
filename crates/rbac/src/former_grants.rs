//! Where grants were enforced in the past, so that ending them does not reveal the history.

use std::collections::BTreeMap;

use proto::Zxid;

use crate::{Document, Mode, Table};

/// Beyond this, the oldest entries are replaced by one for `/`.
const PATHS_MAX: usize = 1000;
/// Stands for the transaction that stores the document, which its writer cannot know.
const THIS_WRITE: Zxid = Zxid(i64::MAX);

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FormerGrants {
    /// When access control was last disabled; zero if never.
    pub enabled_until: Zxid,
    /// The paths that have lost their last grant, and until when it was enforced.
    pub paths: BTreeMap<String, Zxid>,
}

impl FormerGrants {
    /// No later change is affected.
    pub fn last_zxid(&self) -> Zxid {
        self.paths.values().copied().fold(self.enabled_until, Zxid::max)
    }

    pub(crate) fn written_at(&mut self, mzxid: Zxid) {
        for zxid in self.paths.values_mut().chain([&mut self.enabled_until]) {
            *zxid = mzxid.min(*zxid);
        }
    }

    /// Whether a removed grant at or above `path` was enforced after `zxid`.
    pub(crate) fn covers(&self, path: &str, zxid: Zxid) -> bool {
        let ancestors = path.match_indices('/').map(|(at, _)| &path[..at.max(1)]);
        ancestors.chain([path]).any(|top| self.paths.get(top).is_some_and(|until| zxid < *until))
    }

    fn add(&mut self, path: &str, until: Zxid) {
        let known = self.paths.entry(path.to_owned()).or_default();
        *known = until.max(*known);
    }
}

impl Document {
    /// Records what `old` has protected and this document, which replaces it, does not.
    pub fn keep_history_closed(&mut self, old: &Document) {
        let until = if old.mode == Mode::Enabled { THIS_WRITE } else { old.former.enabled_until };
        if until == Zxid::ZERO {
            return;
        }
        if self.mode != Mode::Enabled {
            self.former.enabled_until = until;
        }
        let table = Table::new(self.clone(), 0);
        for path in old.granted_paths().into_iter().filter(|it| table.protected_top(it).is_none()) {
            self.former.add(path, until);
        }
        let mut zxids = Vec::from_iter(self.former.paths.values().copied());
        zxids.sort_unstable();
        if let Some(&newest_dropped) = zxids.iter().rev().nth(PATHS_MAX) {
            self.former.paths.retain(|_, until| *until > newest_dropped);
            self.former.add("/", newest_dropped);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Role, SessionKey, node_acl};

    fn store(old: &Document, mode: Mode, paths: &[&str], zxid: i64) -> Document {
        let grants = paths.iter().map(|path| (path.to_string(), 1)).collect();
        let roles = [("app".to_owned(), Role { grants, ..Role::default() })].into();
        let mut new =
            Document { mode, roles, session_key: Some(SessionKey([0; 32])), ..old.clone() };
        new.keep_history_closed(old);
        Document::of_node(&node_acl(), proto::DataRef::Bytes(&new.encode()), Zxid(zxid))
            .unwrap()
            .unwrap()
    }

    #[test]
    fn a_path_was_protected_until_its_grant_or_access_control_ended() {
        let mut document = store(&Document::default(), Mode::Disabled, &["/typo"], 1);
        for (mode, paths, zxid) in [
            (Mode::Enabled, &["/a", "/b", "/c"][..], 5),
            (Mode::Enabled, &["/b", "/c"], 10),
            (Mode::Disabled, &["/b", "/c"], 20),
            (Mode::DryRun, &["/c"], 30),
        ] {
            document = store(&document, mode, paths, zxid);
        }
        let table = Table::new(document, 0);
        let open_from = |path| (1..).find(|zxid| !table.was_protected(path, Zxid(*zxid))).unwrap();
        assert_eq!(
            ["/typo", "/ab", "/a", "/a/x", "/b", "/c/x"].map(open_from),
            [1, 1, 10, 10, 20, 20]
        );
    }

    #[test]
    fn the_oldest_paths_are_merged_and_stay_closed() {
        let mut document = Document::default();
        for zxid in 1..1100 {
            document = store(&document, Mode::Enabled, &[&format!("/{zxid}")], zxid);
        }
        assert_eq!(document.former.paths.len(), PATHS_MAX + 1);
        assert!((1..1099).all(|zxid| document.former.covers(&format!("/{zxid}"), Zxid(zxid))));
        assert!(!document.former.covers("/other", Zxid(100)));
    }
}
