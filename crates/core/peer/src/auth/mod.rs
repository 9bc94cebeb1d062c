//! Authentication schemes, ACL evaluation, and the validation of incoming ACLs.

mod access_control;
mod digest;
mod grant_cache;
mod identities;
mod index;
mod ip;
mod locale;
mod permissions;
mod sasl;
mod table_tracker;
mod writers;
mod x509;

use std::collections::BTreeSet;
use std::net::IpAddr;

use proto::{Acl, AclList, ErrorCode, Id};

pub use access_control::{AccessControl, Refusal, Refusals, UnusableNode};
pub use digest::{digest_id, stored_user_id};
pub use grant_cache::GrantCache;
pub use identities::identities;
pub use locale::primary_ids;
pub use permissions::{is_everybody, is_outdated_login};
pub use sasl::{Sasl, is_valid as is_sasl_name};
pub(crate) use table_tracker::TableTracker;
pub(crate) use writers::Writers;
pub use x509::X509;

/// The most identities of one connection. Every check and every forwarded write takes time for each.
pub const IDS_MAX: usize = 256;
/// The limit of the parts of a multi times the identities of its client.
const MULTI_CHECKS_MAX: usize = 1_000_000;

/// The rules of one server, shared by all threads. All but `access` are fixed at start.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    /// `zookeeper.skipACL`: nothing is checked.
    pub skip_acl: bool,
    /// The digest scheme; `None` when `DigestAuthenticationProvider.enabled` is false.
    pub digest: Option<Digest>,
    /// `zookeeper.ensembleAuthName` and whether the scheme is registered.
    pub ensemble: Option<Ensemble>,
    /// The x509 scheme, if it is registered.
    pub x509: Option<X509>,
    /// The sasl scheme, if it is registered. Clients can authenticate without it, but then match no
    /// ACL.
    pub sasl: Option<Sasl>,
    /// Schemes of which a connection needs one before any request (`enforce.auth.schemes`).
    pub enforced_schemes: Vec<String>,
    /// Whether some login makes a client the super user.
    pub has_super_user: bool,
    /// `zookeeper.multiRead.maxOps`.
    pub multi_read_max_ops: Option<u32>,
    /// `zookeeper.multiRead.maxResponseBytes`.
    pub multi_read_max_bytes: Option<u64>,
    /// The users and roles.
    pub access: AccessControl,
}

/// The digest scheme's settings.
#[derive(Debug, Clone, Default)]
pub struct Digest {
    /// `DigestAuthenticationProvider.digestAlg`.
    pub algorithm: proto::DigestAlgorithm,
    /// `DigestAuthenticationProvider.superDigest`.
    pub super_digest: Option<String>,
    /// The encoding in which Java would decode a login, unless it is UTF-8.
    pub locale: Option<tree::Charset>,
}

/// The ensemble scheme's settings.
#[derive(Debug, Clone, Default)]
pub struct Ensemble {
    /// The accepted names; `None` accepts every one.
    pub names: Option<Vec<String>>,
}

/// What an auth packet leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// Reply with success; these identities are added.
    Accepted(Vec<Id>),
    /// Reply AUTHFAILED, then close.
    Failed,
    /// Close without a reply, so that the client tries another server.
    Dropped,
}

impl Rules {
    /// The identities of a fresh connection.
    pub fn initial_ids(address: IpAddr) -> Vec<Id> {
        vec![Id::new("ip", &ip::text(address))]
    }

    /// Answers an auth packet (`ZooKeeperServer.processPacket`).
    pub fn authenticate(&self, scheme: &str, auth: Option<&[u8]>, address: IpAddr) -> Outcome {
        match scheme {
            "ip" => Outcome::Accepted(Rules::initial_ids(address)),
            "digest" => match (&self.digest, auth) {
                (Some(digest), Some(auth)) => Outcome::Accepted(digest.ids(auth)),
                _ => Outcome::Failed,
            },
            "ensemble" => match &self.ensemble {
                Some(ensemble) => ensemble.check(auth.unwrap_or_default()),
                None => Outcome::Failed,
            },
            _ => Outcome::Failed,
        }
    }

    /// Whether a connection with these identities may send requests at all.
    pub fn satisfies_enforcement(&self, ids: &[Id]) -> bool {
        self.enforced_schemes.is_empty()
            || ids.iter().any(|id| self.enforced_schemes.iter().any(|scheme| scheme == id.scheme()))
    }

    /// Checks and completes an ACL that a client wants to store
    /// (`PrepRequestProcessor.fixupACL`): no duplicates, `auth` replaced by the caller's
    /// identities, every other scheme known and its id valid.
    ///
    /// What `auth` stands for is taken from `budget_bytes`, the room left in the transaction: a
    /// small request can name large identities very often.
    pub fn fix_up(
        &self,
        acl: Option<&AclList>,
        ids: &[Id],
        budget_bytes: &mut usize,
    ) -> Result<AclList, ErrorCode> {
        let Some(acl) = acl else { return Err(ErrorCode::InvalidAcl) };
        if acl.is_open() {
            return Ok(AclList::open());
        }
        if acl.entries().is_empty() {
            return Err(ErrorCode::InvalidAcl);
        }
        let mut fixed = Vec::with_capacity(acl.entries().len());
        for entry in distinct(acl.entries())? {
            self.fix_up_entry(entry, ids, budget_bytes, &mut fixed)?;
        }
        Ok(AclList::from(fixed))
    }

    /// The user behind an identity as whoAmI shows it; empty when the scheme is unknown.
    pub fn user_name<'a>(&self, id: &'a Id) -> &'a str {
        match id.scheme() {
            "digest" if self.digest.is_some() => id.text().split(':').next().unwrap_or_default(),
            rbac::USER_SCHEME => permissions::digest_user(id),
            "ip" => id.text(),
            "x509" if self.x509.is_some() => id.text(),
            "sasl" if self.sasl.is_some() => id.text(),
            _ => "",
        }
    }

    fn fix_up_entry(
        &self,
        entry: &Acl,
        ids: &[Id],
        budget_bytes: &mut usize,
        out: &mut Vec<Acl>,
    ) -> Result<(), ErrorCode> {
        // A null scheme is an invalid ACL; a null id stops Java with an internal error.
        let scheme = entry.id.scheme.as_deref().ok_or(ErrorCode::InvalidAcl)?;
        match scheme {
            "auth" => {
                let before = out.len();
                for id in primary_ids(ids).filter(|id| self.is_user(id.scheme())) {
                    let id = self.id_to_store(id, ids);
                    let left = budget_bytes.checked_sub(id.scheme().len() + id.text().len());
                    *budget_bytes = left.ok_or(ErrorCode::MarshallingError)?;
                    out.push(Acl { perms: entry.perms, id });
                }
                if out.len() == before { Err(ErrorCode::InvalidAcl) } else { Ok(()) }
            }
            scheme if self.has_scheme(scheme) => {
                let text = entry.id.id.as_deref().ok_or(ErrorCode::MarshallingError)?;
                if !self.is_valid(scheme, text) {
                    return Err(ErrorCode::InvalidAcl);
                }
                out.push(entry.clone());
                Ok(())
            }
            _ => Err(ErrorCode::InvalidAcl),
        }
    }

    /// What `auth` becomes for `id`, one of `ids`. A digest is a fast hash without salt, which must
    /// not give away the password of a stored user.
    fn id_to_store(&self, id: &Id, ids: &[Id]) -> Id {
        let user = permissions::digest_user(id);
        if id.scheme() == "digest"
            && permissions::verified_users(ids).any(|verified| verified == user)
            && self.access.read().is_in_force(user)
        {
            return Id::new("digest", &stored_user_id(user));
        }
        id.clone()
    }

    fn has_scheme(&self, scheme: &str) -> bool {
        matches!(scheme, "world" | "ip") || self.is_user(scheme)
    }

    fn is_valid(&self, scheme: &str, text: &str) -> bool {
        match scheme {
            "world" => text == "anyone",
            "ip" => ip::is_valid(text),
            "x509" => x509::is_valid(text),
            "sasl" => sasl::is_valid(text),
            _ => digest::is_valid(text),
        }
    }

    /// Whether the identities of a scheme are authenticated users, which match only themselves.
    fn is_user(&self, scheme: &str) -> bool {
        match scheme {
            "digest" => self.digest.is_some(),
            "x509" => self.x509.is_some(),
            "sasl" => self.sasl.is_some(),
            _ => false,
        }
    }
}

impl Digest {
    fn ids(&self, auth: &[u8]) -> Vec<Id> {
        let digest = digest_id(self.algorithm, &String::from_utf8_lossy(auth));
        let mut ids = vec![Id::new("digest", &digest)];
        ids.extend(self.locale_ids(auth));
        if ids.iter().any(|id| self.super_digest.as_deref() == Some(id.text())) {
            ids.insert(0, Id::new("super", ""));
        }
        ids
    }
}

impl Ensemble {
    fn check(&self, name: &[u8]) -> Outcome {
        let known = match &self.names {
            None => true,
            Some(_) if name.is_empty() => true,
            Some(names) => names.iter().any(|known| known.as_bytes() == name),
        };
        if known { Outcome::Accepted(Vec::new()) } else { Outcome::Dropped }
    }
}

/// Whether a multi may have this many parts: each is checked against every identity while the tree
/// is locked. With up to 16 identities only the size of the request limits it.
pub(crate) fn admits_multi(parts: usize, ids: &[Id]) -> bool {
    ids.len() <= 16 || parts.saturating_mul(ids.len()) <= MULTI_CHECKS_MAX
}

/// The entries without repetitions (`PrepRequestProcessor.removeDuplicates`).
///
/// Java compares an entry with those before it by permissions, then scheme, then id, and fails
/// when it gets to a part that is null.
fn distinct(entries: &[Acl]) -> Result<Vec<&Acl>, ErrorCode> {
    let mut kept: Vec<&Acl> = Vec::with_capacity(entries.len());
    let mut seen = BTreeSet::<&Acl>::new();
    for entry in entries {
        let Id { scheme, id } = &entry.id;
        if scheme.is_none() || id.is_none() {
            // Null sorts first, so this is the least of all that begin as the entry does.
            let least = Acl { perms: entry.perms, id: Id { scheme: scheme.clone(), id: None } };
            if let Some(before) = seen.range::<Acl, _>(&least..).next()
                && before.perms == entry.perms
                && (scheme.is_none() || before.id.scheme == *scheme)
            {
                return Err(ErrorCode::MarshallingError);
            }
        }
        if seen.insert(entry) {
            kept.push(entry);
        }
    }
    Ok(kept)
}

fn is_super(ids: &[Id]) -> bool {
    ids.iter().any(|id| id.scheme() == "super")
}

#[cfg(test)]
mod tests {
    use proto::perms;

    use super::*;

    fn rules() -> Rules {
        Rules { digest: Some(Digest::default()), ..Rules::default() }
    }

    fn fix_up(acl: Option<&AclList>, ids: &[Id]) -> Result<AclList, ErrorCode> {
        rules().fix_up(acl, ids, &mut 1000)
    }

    fn acl(perms: i32, scheme: &str, id: &str) -> AclList {
        AclList::from(vec![Acl { perms, id: Id::new(scheme, id) }])
    }

    #[test]
    fn any_of_the_wanted_bits_is_enough() {
        let list = acl(perms::READ, "world", "anyone");
        assert_eq!(rules().check("/", &list, perms::READ | perms::ADMIN, &[]), Ok(()));
        assert_eq!(rules().check("/", &list, perms::WRITE, &[]), Err(ErrorCode::NoAuth));
        assert_eq!(rules().check("/", &list, perms::WRITE, &[Id::new("super", "")]), Ok(()));
        assert_eq!(rules().check("/", &AclList::empty(), perms::WRITE, &[]), Ok(()));
    }

    #[test]
    fn only_many_identities_limit_a_multi() {
        let ids = vec![Id::new("digest", "u:h"); 250];
        assert!(admits_multi(4000, &ids) && !admits_multi(4001, &ids));
        assert!(admits_multi(usize::MAX, &ids[..16]));
    }

    #[test]
    fn auth_becomes_the_callers_identities() {
        let ids = [Id::new("ip", "127.0.0.1"), Id::new("digest", "u:h")];
        let fixed = fix_up(Some(&acl(31, "auth", "")), &ids).unwrap();
        assert_eq!(fixed, acl(31, "digest", "u:h"));
        let nobody = fix_up(Some(&acl(31, "auth", "")), &ids[..1]);
        assert_eq!(nobody, Err(ErrorCode::InvalidAcl));
    }

    #[test]
    fn auth_does_not_grow_beyond_its_transaction() {
        let (ids, mut budget_bytes) = ([Id::new("digest", &"u".repeat(400))], 1000);
        let mut fix = || rules().fix_up(Some(&acl(31, "auth", "")), &ids, &mut budget_bytes).err();
        assert_eq!([fix(), fix(), fix()], [None, None, Some(ErrorCode::MarshallingError)]);
    }

    #[test]
    fn a_long_list_loses_its_repetitions_and_keeps_its_order() {
        let entry = |user| Acl { perms: 31, id: Id::new("digest", &format!("{user}:h")) };
        let users = || (0..20_000).rev().map(entry);
        let twice = AclList::from(Vec::from_iter(users().chain(users())));
        assert!(fix_up(Some(&twice), &[]) == Ok(Vec::from_iter(users()).into()));
    }

    #[test]
    fn bad_lists_are_refused() {
        for list in [
            AclList::empty(),
            acl(31, "world", "me"),
            acl(31, "foo", "x"),
            acl(31, "digest", "nocolon"),
            acl(31, "ip", "300.1.1.1"),
        ] {
            assert_eq!(fix_up(Some(&list), &[]), Err(ErrorCode::InvalidAcl), "{list:?}");
        }
        assert_eq!(fix_up(None, &[]), Err(ErrorCode::InvalidAcl));
    }

    #[test]
    fn a_null_behind_an_equal_beginning_stops_java() {
        let world = Acl { perms: 31, id: Id::new("world", "anyone") };
        let no_scheme = |perms| Acl { perms, id: Id { scheme: None, id: Some("x".into()) } };
        let fix = |second| fix_up(Some(&AclList::from(vec![world.clone(), second])), &[]);
        assert_eq!(fix(no_scheme(31)), Err(ErrorCode::MarshallingError));
        assert_eq!(fix(no_scheme(1)), Err(ErrorCode::InvalidAcl));
        let named = Acl { perms: 31, id: Id::new("foo", "x") };
        let no_id =
            |scheme: &str| Acl { perms: 31, id: Id { scheme: Some(scheme.into()), id: None } };
        assert!(distinct(&[named.clone(), no_id("foo")]).is_err());
        assert!(distinct(&[no_id("foo"), named, no_id("bar")]).is_ok());
    }

    /// Java asks the scheme before it looks at the id.
    #[test]
    fn a_null_id_stops_java_if_there_is_its_scheme() {
        let fix = |scheme: &str| {
            let id = Id { scheme: Some(scheme.into()), id: None };
            fix_up(Some(&AclList::from(vec![Acl { perms: 31, id }])), &[])
        };
        assert_eq!(fix("digest"), Err(ErrorCode::MarshallingError));
        assert_eq!(fix("x509"), Err(ErrorCode::InvalidAcl));
    }

    #[test]
    fn the_super_digest_gives_both_identities() {
        let digest = digest_id(proto::DigestAlgorithm::Sha1, "super:admin");
        let rules = Rules {
            digest: Some(Digest { super_digest: Some(digest.clone()), ..Digest::default() }),
            ..Rules::default()
        };
        let got = rules.authenticate("digest", Some(b"super:admin"), [127, 0, 0, 1].into());
        let emit = vec![Id::new("super", ""), Id::new("digest", &digest)];
        assert_eq!(got, Outcome::Accepted(emit));
    }

    #[test]
    fn acls_know_who_logged_in_if_the_scheme_is_there() {
        let ids = [Id::new("sasl", "bob")];
        let bobs = acl(31, "sasl", "bob");
        assert_eq!(fix_up(Some(&bobs), &ids), Err(ErrorCode::InvalidAcl));
        assert_eq!(rules().check("/", &bobs, perms::READ, &ids), Err(ErrorCode::NoAuth));

        let sasl = Sasl { anybody: Some("any".to_owned()) };
        let rules = Rules { sasl: Some(sasl), ..Rules::default() };
        assert_eq!(rules.fix_up(Some(&acl(31, "auth", "")), &ids, &mut 1000).as_ref(), Ok(&bobs));
        assert_eq!(
            rules.fix_up(Some(&acl(31, "sasl", "a@b@c")), &ids, &mut 1000),
            Err(ErrorCode::InvalidAcl)
        );
        let may_read = |acl: &AclList, user| rules.may_read("/", acl, &[Id::new("sasl", user)]);
        assert!(may_read(&bobs, "bob") && !may_read(&bobs, "eve") && may_read(&bobs, "super"));
        assert!(may_read(&acl(1, "sasl", "any"), "eve"));
        assert!(!rules.may_read("/", &acl(1, "sasl", "any"), &[Id::new("digest", "any")]));
    }

    #[test]
    fn an_unknown_ensemble_name_is_dropped() {
        let names = Some(vec!["a".to_owned()]);
        let rules = Rules { ensemble: Some(Ensemble { names }), ..Rules::default() };
        let address = [127, 0, 0, 1].into();
        assert_eq!(rules.authenticate("ensemble", Some(b"b"), address), Outcome::Dropped);
        assert_eq!(rules.authenticate("ensemble", Some(b"a"), address), Outcome::Accepted(vec![]));
        assert_eq!(Rules::default().authenticate("ensemble", None, address), Outcome::Failed);
    }
}
