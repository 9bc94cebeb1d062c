//! An index of a long ACL, so that a check takes time for each identity and not for each entry.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use proto::{Acl, Id};

use super::Rules;
use super::digest::stored_user_id;
use super::ip::Networks;
use super::permissions::{Caller, digest_user, is_everybody};
use super::sasl::SUPER_USER;

/// Of a longer id only the end is hashed, which in the digest scheme is itself a hash.
const HASHED_BYTES: usize = 64;

/// The permissions that a list grants, by identity. It does not depend on the server's rules.
pub(super) struct AclIndex {
    anyone: i32,
    /// What all entries of the sasl scheme grant together.
    all_sasl: i32,
    networks: Networks,
    /// The networks with the prefix length 0, which stand for everybody.
    all_addresses: Networks,
    /// An entry for each user of the digest scheme and what all of them grant, sorted by that name.
    digest_users: Vec<DigestUser>,
    /// An entry for each id that is neither an address nor `anyone`, sorted by hash and then by id.
    users: Vec<User>,
}

struct DigestUser {
    /// An entry with this user's name.
    entry: u32,
    perms: i32,
}

struct User {
    hash: u64,
    /// An entry with this id.
    entry: u32,
    perms: i32,
}

impl AclIndex {
    pub(super) fn new(entries: &[Acl]) -> Self {
        let mut anyone = 0;
        let mut all_sasl = 0;
        let mut networks = Networks::default();
        let mut users = Vec::new();
        let mut all_addresses = Networks::default();
        let mut digest_users = Vec::new();
        for (entry, Acl { perms, id }) in (0..).zip(entries) {
            match id.scheme() {
                _ if id.is_anyone() => anyone |= perms,
                "ip" if is_everybody(id) => all_addresses.grant(id.text(), *perms),
                "ip" => networks.grant(id.text(), *perms),
                _ => users.push(User { hash: hash(id.text()), entry, perms: *perms }),
            }
            match id.scheme() {
                "sasl" => all_sasl |= perms,
                "digest" => digest_users.push(DigestUser { entry, perms: *perms }),
                _ => {}
            }
        }
        users.sort_unstable_by_key(|user| user.key(entries));
        users.dedup_by(|user, kept| {
            let is_same = user.key(entries) == kept.key(entries);
            if is_same {
                kept.perms |= user.perms;
            }
            is_same
        });
        users.shrink_to_fit();
        let name = |user: &DigestUser| digest_user(&entries[user.entry as usize].id);
        digest_users.sort_unstable_by_key(name);
        let merge = |same: &[DigestUser]| DigestUser {
            entry: same[0].entry,
            perms: same.iter().fold(0, |perms, user| perms | user.perms),
        };
        let digest_users =
            digest_users.chunk_by(|one, other| name(one) == name(other)).map(merge).collect();
        AclIndex { anyone, all_sasl, networks, all_addresses, digest_users, users }
    }

    /// Whether `entries`, the list that was indexed, admit the caller.
    pub(super) fn grants(&self, entries: &[Acl], caller: Caller<'_>, rules: &Rules) -> bool {
        let user = |scheme: &str, text: &str| {
            let key = (hash(text), scheme, text);
            let order =
                |user: &User| user.hash.cmp(&key.0).then_with(|| user.key(entries).cmp(&key));
            self.users.binary_search_by(order).map_or(0, |at| self.users[at].perms)
        };
        let granted = |id: &Id| match (id.scheme(), &rules.sasl) {
            ("ip", _) => {
                self.networks.granted(id.text())
                    | self.all_addresses.granted(id.text()) & caller.public
            }
            ("sasl", Some(_)) if id.text() == SUPER_USER => self.all_sasl,
            ("sasl", Some(sasl)) => {
                let anybody = sasl.anybody.as_deref();
                user("sasl", id.text()) | anybody.map_or(0, |anybody| user("sasl", anybody))
            }
            (scheme, _) if rules.is_user(scheme) => user(scheme, id.text()),
            _ => 0,
        };
        let by_name = |user: &str| {
            let name = |known: &DigestUser| digest_user(&entries[known.entry as usize].id);
            self.digest_users
                .binary_search_by_key(&user, name)
                .map_or(0, |at| self.digest_users[at].perms)
        };
        let mut named = caller
            .plain_ids()
            .map(granted)
            .chain(caller.password_users().map(by_name))
            .chain(caller.stored_users().map(|name| user("digest", &stored_user_id(name))));
        self.anyone & caller.public != 0 || named.any(|perms| perms & caller.wanted != 0)
    }
}

impl User {
    fn key<'a>(&self, entries: &'a [Acl]) -> (u64, &'a str, &'a str) {
        let id = &entries[self.entry as usize].id;
        (self.hash, id.scheme(), id.text())
    }
}

/// The seed is fixed: equal hashes only make the binary search compare texts.
fn hash(text: &str) -> u64 {
    FixedState::default().hash_one(&text.as_bytes()[text.len().saturating_sub(HASHED_BYTES)..])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proto::AclList;

    use super::*;
    use crate::auth::{Digest, Sasl, X509};

    fn ids() -> impl Strategy<Value = Id> {
        let schemes = vec!["world", "ip", "ip", "digest", "sasl", "x509", "other"];
        let texts = "anyone super any a:b c:d 10.0.0.1 10.0.0.2 10.9.0.0/8 10.0.0.2/31 0.0.0.0/0 ::1 \
                     ::/0 ::/127 fe80::1";
        (prop::sample::select(schemes), prop::sample::select(Vec::from_iter(texts.split(' '))))
            .prop_map(|(scheme, text)| Id::new(scheme, text))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn the_index_grants_what_a_scan_grants(
            entries in prop::collection::vec((0..5, ids()), 0..24),
            ids in prop::collection::vec(ids(), 0..6),
            granted in prop_oneof![Just(31), 0..32],
            schemes in any::<[bool; 4]>(),
        ) {
            let rules = Rules {
                digest: schemes[0].then(Digest::default),
                x509: schemes[1].then(X509::default),
                sasl: schemes[2].then(|| Sasl { anybody: schemes[3].then(|| "any".to_owned()) }),
                ..Rules::default()
            };
            let entries = entries.into_iter().map(|(bit, id)| Acl { perms: 1 << bit, id });
            let entries: Vec<Acl> = entries.collect();
            let index = AclIndex::new(&entries);
            for wanted in [1, 2, 4, 8, 16, 17] {
                let caller = Caller { ids: &ids, wanted, public: wanted & granted, table: None };
                prop_assert_eq!(index.grants(&entries, caller, &rules), rules.scan(&entries, caller));
            }
        }
    }

    #[test]
    fn a_long_list_is_indexed_once_for_all_its_clones() {
        let rules = Rules { digest: Some(Digest::default()), ..Rules::default() };
        let user = |n| Id::new("digest", &format!("{n}:h"));
        let acl = AclList::from(Vec::from_iter((0..35_000).map(|n| Acl { perms: 1, id: user(n) })));
        let ids: Vec<Id> = (34_999..50_000).rev().map(user).collect();
        assert!(rules.may_read("/", &acl.clone(), &ids));
        assert!(acl.index::<AclIndex>(|_| panic!("the check has built no index")).is_some());
        assert!(!rules.may_read("/", &acl, &ids[..15_000]));
    }
}
