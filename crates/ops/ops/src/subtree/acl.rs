//! ACL entries as they are typed: `scheme:id:perms`.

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
