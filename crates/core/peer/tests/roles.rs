//! Compares the decisions about nodes with a plain model of `docs/reference/access.md`.

use peer::auth::{Digest, Rules, Sasl};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::{Config, RngSeed};
use proto::{Acl, AclList, Id, perms};
use rbac::{Alias, Document, Login, Mode, Password, Role, Table, User};

const PATHS: [&str; 7] = ["/", "/a", "/ab", "/a/b", "/a/b/c", "/b", "/b/ä"];
const ROLES: [&str; 3] = ["r0", "r1", "r2"];
const USERS: [&str; 3] = ["ann", "bob", "cy"];
const ENTRIES: [&str; 8] = [
    "world anyone",
    "ip 0.0.0.0/0",
    "ip 10.0.0.0/8",
    "digest ann:old",
    "digest bob:current",
    "digest stranger:x",
    "sasl ann@X",
    "sasl other",
];
const NOW_MS: i64 = 1000;

/// What a connection has done.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Act {
    /// It has logged in with the password of that user, which may have expired since.
    Password(usize),
    /// The same, with a password that was replaced since.
    Revoked(usize),
    Sasl(usize),
    /// It comes from the network of that user.
    Address(usize),
    Stranger,
}

#[derive(Debug, Clone)]
struct Case {
    mode: Mode,
    /// Role, path and permissions.
    grants: Vec<(usize, &'static str, i32)>,
    /// For each user its roles, and whether its password has expired.
    users: Vec<(Vec<usize>, bool)>,
    acts: Vec<Act>,
    acl: Vec<(&'static str, i32)>,
}

fn password(user: usize, salt: u8, is_expired: bool) -> Password {
    let login = Login::new(b"any:password").unwrap();
    Password::with_iterations(&login, [salt + user as u8; 16], 1, is_expired.then_some(NOW_MS))
}

fn is_below(path: &str, top: &str) -> bool {
    top == "/" || format!("{path}/").starts_with(&format!("{top}/"))
}

impl Case {
    fn rules(&self) -> Rules {
        let roles = ROLES.map(|name| (name.to_owned(), Role::default())).into();
        let mut document = Document { mode: self.mode, roles, ..Document::default() };
        for (role, path, bits) in &self.grants {
            let grants = &mut document.roles.get_mut(ROLES[*role]).unwrap().grants;
            *grants.entry((*path).to_owned()).or_default() |= bits;
        }
        for (user, (roles, is_expired)) in self.users.iter().enumerate() {
            let network = Alias::Address(format!("10.{user}.0.0/16").parse().unwrap());
            let stored = User {
                roles: roles.iter().map(|role| ROLES[*role].to_owned()).collect(),
                passwords: vec![password(user, 0, *is_expired)],
                aliases: [Alias::Sasl(format!("{}@X", USERS[user])), network].into(),
            };
            document.users.insert(USERS[user].to_owned(), stored);
        }
        let rules = Rules {
            digest: Some(Digest::default()),
            sasl: Some(Sasl::default()),
            ..Rules::default()
        };
        rules.access.install(Table::new(document, NOW_MS));
        rules
    }

    fn ids(&self) -> Vec<Id> {
        let digest = |user: usize, hash| Id::new("digest", &format!("{}:{hash}", USERS[user]));
        let of_act = |act: &Act| match *act {
            Act::Password(user) => {
                vec![digest(user, "current"), password(user, 0, false).id(USERS[user])]
            }
            Act::Revoked(user) => {
                vec![digest(user, "old"), password(user, 100, false).id(USERS[user])]
            }
            Act::Sasl(user) => vec![Id::new("sasl", &format!("{}@X", USERS[user]))],
            Act::Address(user) => vec![Id::new("ip", &format!("10.{user}.0.1"))],
            // A name alone gives no rights.
            Act::Stranger => vec![Id::new("digest", "stranger:x"), Id::new("user", "ann")],
        };
        self.acts.iter().flat_map(of_act).chain([Id::new("ip", "192.0.2.1")]).collect()
    }

    fn has_password(&self, user: usize) -> bool {
        self.acts.contains(&Act::Password(user)) && !self.users[user].1
    }

    fn is_protected(&self, path: &str) -> bool {
        self.mode == Mode::Enabled && self.grants.iter().any(|(_, top, _)| is_below(path, top))
    }

    fn is_granted(&self, path: &str, bit: i32) -> bool {
        let did = |act| self.acts.contains(&act);
        let is_user =
            |user| self.has_password(user) || did(Act::Sasl(user)) || did(Act::Address(user));
        let has_role =
            |role| (0..USERS.len()).any(|user| is_user(user) && self.users[user].0.contains(role));
        self.grants
            .iter()
            .any(|(role, top, bits)| is_below(path, top) && bits & bit != 0 && has_role(role))
    }

    fn allows(&self, path: &str, bit: i32) -> bool {
        let (did, is_enabled) = (|act| self.acts.contains(&act), self.mode == Mode::Enabled);
        let matches = |entry| match entry {
            "world anyone" | "ip 0.0.0.0/0" => {
                !self.is_protected(path) || self.is_granted(path, bit)
            }
            "ip 10.0.0.0/8" => self.acts.iter().any(|act| matches!(act, Act::Address(_))),
            "digest ann:old" if is_enabled => self.has_password(0),
            "digest ann:old" => did(Act::Revoked(0)),
            "digest bob:current" if is_enabled => self.has_password(1),
            "digest bob:current" => did(Act::Password(1)),
            "digest stranger:x" => did(Act::Stranger),
            "sasl ann@X" => did(Act::Sasl(0)),
            _ => false,
        };
        self.acl.iter().any(|(entry, bits)| bits & bit != 0 && matches(*entry))
    }

    fn allows_child(&self, path: &str, bit: i32) -> bool {
        let parent = path.rsplit_once('/').unwrap().0;
        let is_top = self.is_protected(path) && !self.is_protected(parent);
        self.allows(path, bit) && (!is_top || self.is_granted(path, bit))
    }
}

fn cases() -> impl Strategy<Value = Case> {
    let user = || 0..USERS.len();
    let act = prop_oneof![
        user().prop_map(Act::Password),
        user().prop_map(Act::Revoked),
        user().prop_map(Act::Sasl),
        user().prop_map(Act::Address),
        Just(Act::Stranger),
    ];
    let entries = |max| prop::collection::vec((select(&ENTRIES[..]), 0..32), 1..max);
    (
        select(&[Mode::Enabled, Mode::Enabled, Mode::DryRun, Mode::Disabled][..]),
        prop::collection::vec((0..ROLES.len(), select(&PATHS[..]), 0..32), 0..5),
        prop::collection::vec((subsequence(vec![0, 1, 2], 0..=3), prop::bool::weighted(0.2)), 3),
        prop::collection::vec(act, 0..3),
        prop_oneof![Just(vec![("world anyone", perms::ALL)]), entries(3), entries(16)],
    )
        .prop_map(|(mode, grants, users, acts, acl)| Case { mode, grants, users, acts, acl })
}

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(49), ..Config::with_cases(4000) })]

    #[test]
    fn decisions_are_those_of_the_model(case in cases()) {
        let entry = |(text, perms): &(&str, i32)| {
            let (scheme, id) = text.split_once(' ').unwrap();
            Acl { perms: *perms, id: Id::new(scheme, id) }
        };
        let acl = AclList::from(Vec::from_iter(case.acl.iter().map(entry)));
        let (rules, ids) = (case.rules(), case.ids());
        for path in PATHS {
            for bit in [perms::READ, perms::WRITE, perms::ADMIN] {
                let is_allowed = rules.check(path, &acl, bit, &ids).is_ok();
                prop_assert_eq!(is_allowed, case.allows(path, bit), "{} {}", path, bit);
                prop_assert!(rules.check(path, &acl, bit, &[Id::new("super", "")]).is_ok());
            }
            for bit in [perms::CREATE, perms::DELETE].into_iter().filter(|_| path != "/") {
                let is_allowed = rules.check_child(path, &acl, bit, &ids).is_ok();
                prop_assert_eq!(is_allowed, case.allows_child(path, bit), "{} {}", path, bit);
            }
        }
        prop_assert!(!rules.may_read(rbac::NODE, &acl, &ids));
    }

    #[test]
    fn the_cache_follows_new_tables_and_logins(cases in [cases(), cases()], path in select(&PATHS[..])) {
        let (rules, mut cache) = (Rules::default(), peer::auth::GrantCache::default());
        let logins = cases.each_ref().map(|case| std::sync::Arc::from(case.ids()));
        for (case, order) in cases.iter().zip([[0, 1], [1, 0]]) {
            let table = Case { mode: Mode::Enabled, ..case.clone() }.rules().access.table();
            rules.access.install(Table::new(table.document().clone(), 0));
            for ids in order.map(|at| &logins[at]) {
                for path in [path].into_iter().chain(PATHS).chain([rbac::NODE, path]) {
                    let is_allowed = cache.for_ids(ids).allows_read(&rules.access, path);
                    prop_assert_eq!(is_allowed, rules.may_read(path, &AclList::open(), ids), "{}", path);
                }
            }
        }
    }
}
