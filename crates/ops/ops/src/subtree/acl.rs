//! ACL entries as they are typed: `scheme:id:perms`.

use base64::prelude::{BASE64_STANDARD, Engine};
use client::{Acl, AclList, Id, perms};
use serde_json::Value;

const LETTERS: [(i32, char); 5] = [
    (perms::CREATE, 'c'),
    (perms::DELETE, 'd'),
    (perms::READ, 'r'),
    (perms::WRITE, 'w'),
    (perms::ADMIN, 'a'),
];

/// Permissions as letters.
pub fn permissions(bits: i32) -> String {
    LETTERS.iter().filter(|(bit, _)| bits & bit != 0).map(|(_, letter)| letter).collect()
}

/// The bit of a letter.
pub fn permission(letter: char) -> Option<i32> {
    LETTERS.iter().find(|(_, known)| *known == letter).map(|(bit, _)| *bit)
}

/// An ACL entry as it is typed: `scheme:id:perms`.
pub fn acl_word(entry: &Acl) -> String {
    format!("{}:{}:{}", entry.id.scheme(), entry.id.text(), permissions(entry.perms))
}

pub fn acl_json(entries: &[Acl]) -> Value {
    entries.iter().map(acl_word).collect()
}

/// Parses entries of the form `scheme:id:perms`.
pub fn parse_acl(words: &[String]) -> Option<AclList> {
    let entry = |word: &String| {
        let (scheme, rest) = word.split_once(':')?;
        let (id, letters) = rest.rsplit_once(':')?;
        let bits: Option<Vec<i32>> = letters.chars().map(permission).collect();
        let perms = bits?.into_iter().fold(0, |perms, bit| perms | bit);
        Some(Acl { perms, id: Id::new(scheme, id) })
    };
    let entries: Option<Vec<Acl>> = words.iter().map(entry).collect();
    entries.map(AclList::from)
}

/// Parses an ACL that a user has typed. A password in the place of a digest would lock its user out.
/// `hash_len` is the length of the server's hashes, if that is known.
pub fn parse_typed_acl(words: &[String], hash_len: Option<usize>) -> Result<AclList, &'static str> {
    let acl = parse_acl(words).filter(|_| !words.is_empty());
    let acl = acl.ok_or("an ACL must be SCHEME:ID:PERMISSIONS, such as world:anyone:r")?;
    let mut digests = acl.entries().iter().filter(|entry| entry.id.scheme() == "digest");
    if digests.all(|entry| {
        entry.id.text().split_once(':').is_some_and(|(_, hash)| is_hash(hash, hash_len))
    }) {
        Ok(acl)
    } else {
        Err("a digest ACL holds a hash, not the password; log in as that user, and use auth::cdrwa")
    }
}

fn is_hash(text: &str, hash_len: Option<usize>) -> bool {
    /// From MD5 to SHA-512.
    const HASH_BYTES: [usize; 6] = [16, 20, 28, 32, 48, 64];
    let has_size = BASE64_STANDARD.decode(text).is_ok_and(|hash| HASH_BYTES.contains(&hash.len()));
    // A generated password in hex is valid Base64 too.
    let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    // The server writes this for a stored user.
    text == "stored-password"
        || (has_size && !is_hex && hash_len.is_none_or(|len| len == text.len()))
}

/// Whether the scheme `auth` stands for this identity. An address and the server's token are no login.
pub fn is_login(id: &Id) -> bool {
    !matches!(id.scheme(), "ip" | admin_types::token::SCHEME)
}

/// Whether the ACL lets every client read the node.
pub fn is_world_readable(acl: &AclList) -> bool {
    acl.entries().iter().any(|entry| entry.id.is_anyone() && entry.perms & perms::READ != 0)
}

/// Whether the server has hidden a digest of this ACL. Nobody could use a copy of it.
pub fn is_masked(acl: &AclList) -> bool {
    acl.entries().iter().any(|it| it.id.scheme() == "digest" && it.id.text().ends_with(":x"))
}

/// Whether the ACL that a server shows is `wanted`.
pub fn is_same_acl(shown: &AclList, wanted: &AclList) -> bool {
    let is_same = |(shown, wanted): (&Acl, &Acl)| {
        shown.perms == wanted.perms && is_same_id(&shown.id, &wanted.id)
    };
    let shown = shown.entries();
    let wanted = wanted.entries();
    shown.len() == wanted.len() && shown.iter().zip(wanted).all(is_same)
}

/// The permissions that `new` gives to somebody who lacks them under `old`.
pub fn gained_permissions(old: &AclList, new: &AclList) -> i32 {
    let gained = |entry: &Acl| {
        let own =
            old.entries().iter().filter(|it| it.id.is_anyone() || is_same_id(&it.id, &entry.id));
        own.fold(entry.perms, |gained, had| gained & !had.perms)
    };
    new.entries().iter().fold(0, |all, entry| all | gained(entry))
}

/// Without the permission ADMIN, a server shows `x` in place of a digest.
fn is_same_id(shown: &Id, wanted: &Id) -> bool {
    let user = shown.text().strip_suffix('x').filter(|user| user.ends_with(':'));
    let is_masked = (shown.scheme(), wanted.scheme()) == ("digest", "digest")
        && user.is_some_and(|user| wanted.text().starts_with(user));
    shown == wanted || is_masked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_digest_must_be_a_hash() {
        let parses = |id: &str| parse_typed_acl(&[format!("digest:{id}:cdrwa")], None).is_ok();
        let of_md5 = ["digest:a:lK75jTNcA+U9vtVEw5vB5w==:r".to_owned()];
        assert!(
            parse_typed_acl(&of_md5, None).is_ok() && parse_typed_acl(&of_md5, Some(28)).is_err()
        );
        assert!(!parses(&format!("carol:{}", "9f".repeat(32))));
        assert!(parses("super:lK75jTNcA+U9vtVEw5vB51mj/w4=") && parses("app:stored-password"));
        for id in ["carol", "carol:x", "carol:mypassword", "carol:correct-horse-battery-staple-9"] {
            assert!(!parses(id), "{id}");
        }
    }

    #[test]
    fn a_permission_is_gained_only_by_who_lacked_it() {
        let acl = |text: &str| parse_acl(&Vec::from_iter(text.split(',').map(Into::into))).unwrap();
        for (old, new, gained) in [
            ("world:anyone:cdrwa", "digest:a:h:cdrwa", ""),
            ("digest:a:h:r,digest:a:h:w", "digest:a:h:rw", ""),
            ("digest:a:x:r", "digest:a:h:r", ""),
            ("digest:a:h:cdrwa", "world:anyone:r", "r"),
            ("digest:a:h:r", "digest:a:other:r", "r"),
            ("world:anyone:r,sasl:a:w", "sasl:a:rw,sasl:b:rwa", "wa"),
        ] {
            assert_eq!(permissions(gained_permissions(&acl(old), &acl(new))), gained, "{new}");
        }
    }
}
