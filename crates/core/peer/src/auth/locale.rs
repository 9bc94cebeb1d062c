//! Digest logins outside ASCII, as Java before 18 hashes them: it decodes them in its locale's
//! encoding. Such a login gets that hash as a second id, so that Java's ACLs keep matching.
//!
//! The decoding may lose characters. So the second id only matches: no new ACL is made from it.

use proto::Id;

use super::{Digest, digest_id};

/// The scheme of an id that marks the `digest` id with the same text as such a second one. Java
/// ignores it, so a Java leader can check the second id like any other.
const MARK: &str = "digest-locale";
/// Longer logins get no second id, because decoding is slow.
const LOGIN_MAX_BYTES: usize = 1024;

impl Digest {
    /// The second id of a login, and its mark. Nothing for most logins.
    pub(super) fn locale_ids(&self, login: &[u8]) -> Vec<Id> {
        let Some(charset) = self.locale else { return Vec::new() };
        if login.is_ascii() || login.len() > LOGIN_MAX_BYTES {
            return Vec::new();
        }
        let decoded = charset.decode(login);
        if decoded == String::from_utf8_lossy(login) {
            return Vec::new();
        }
        let text = digest_id(self.algorithm, &decoded);
        vec![Id::new("digest", &text), Id::new(MARK, &text)]
    }
}

/// The ids without the second ones and their marks.
pub fn primary_ids(ids: &[Id]) -> impl DoubleEndedIterator<Item = &Id> {
    let marked: Vec<&str> = ids.iter().filter(|id| id.scheme() == MARK).map(Id::text).collect();
    let is_second =
        move |id: &Id| matches!(id.scheme(), "digest" | MARK) && marked.contains(&id.text());
    ids.iter().filter(move |id| !is_second(id))
}

#[cfg(test)]
mod tests {
    use proto::{Acl, AclList};
    use tree::Charset;

    use super::*;
    use crate::auth::{Outcome, Rules};

    fn rules(encoding: &str) -> Rules {
        let digest = Digest { locale: Charset::named(encoding), ..Digest::default() };
        Rules { digest: Some(digest), ..Rules::default() }
    }

    fn login(rules: &Rules, login: &str) -> Vec<Id> {
        match rules.authenticate("digest", Some(login.as_bytes()), [127, 0, 0, 1].into()) {
            Outcome::Accepted(ids) => ids,
            other => panic!("{other:?}"),
        }
    }

    fn acl(scheme: &str, id: &str) -> AclList {
        AclList::from(vec![Acl { perms: 31, id: Id::new(scheme, id) }])
    }

    /// The ids are those of ZooKeeper 3.9 on Java 17 with that `file.encoding`.
    #[test]
    fn an_acl_of_java_matches_in_the_same_encoding_only() {
        for (encoding, id) in [
            ("US-ASCII", "bob:RI585POne6vGyX/n3xHb6toxMQk="),
            ("ISO-8859-1", "bob:tYW9hUKPz/k2FWMg4Gp5QA9esiE="),
            ("windows-1252", "bob:H1XZZxkOhm1R8yCYtfg5p6y3pR0="),
            ("GBK", "bob:YLFENXYt24mc4pM3ESgm4/HQZ9U="),
            ("GB18030", "bob:YLFENXYt24mc4pM3ESgm4/HQZ9U="),
            ("Shift_JIS", "bob:jkL8lrzRLFb7h5HBp+X9cNl0WJY="),
            ("Big5", "bob:FIuLqEPCa1Zgx1yK5eJkmdvQsdo="),
        ] {
            let may_read = |encoding, password| {
                let rules = rules(encoding);
                rules.may_read("/", &acl("digest", id), &login(&rules, password))
            };
            assert!(may_read(encoding, "bob:pä密码1"), "{encoding}");
            assert!(!may_read(encoding, "bob:pä密码2"), "{encoding}");
            assert!(!may_read("UTF-8", "bob:pä密码1"), "{encoding}");
        }
    }

    #[test]
    fn a_new_acl_admits_no_password_that_only_decodes_alike() {
        let (rules, mut budget_bytes) = (rules("US-ASCII"), 1000);
        let ids = login(&rules, "bob:päss");
        let stored = rules.fix_up(Some(&acl("auth", "")), &ids, &mut budget_bytes).unwrap();
        assert_eq!(stored.entries().len(), 1);
        assert!(rules.may_read("/", &stored, &ids));
        assert!(!rules.may_read("/", &stored, &login(&rules, "bob:pöss")));
    }
}
