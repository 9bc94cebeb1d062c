//! The identities of a connection as reports show them.

use proto::Id;

use super::permissions::digest_user;
use super::{Rules, digest_id};

/// The most identities that are shown for one connection.
const SHOWN_MAX: usize = 4;
/// Longer identities are cut.
const NAME_MAX_BYTES: usize = 200;

/// The scheme and name of each authenticated user, without the digest of a password.
pub fn identities<'a>(
    ids: impl IntoIterator<Item = &'a Id>,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    ids.into_iter().filter_map(|id| match id.scheme() {
        scheme @ ("digest" | rbac::USER_SCHEME) => Some((scheme, digest_user(id))),
        scheme @ ("sasl" | "x509") => Some((scheme, id.text())),
        _ => None,
    })
}

impl Rules {
    /// The first few identities as `scheme:name`, fit for one line of text.
    pub fn identity_names(&self, ids: &[Id]) -> Vec<Box<str>> {
        let mut shown: Vec<Box<str>> = Vec::new();
        let named = ids.iter().filter(|id| !self.lacks_user(id));
        for (scheme, name) in identities(named).take(SHOWN_MAX) {
            let name = &name[..name.floor_char_boundary(NAME_MAX_BYTES)];
            let identity = format!("{scheme}:{}", name.replace(char::is_control, "?")).into();
            if !shown.contains(&identity) {
                shown.push(identity);
            }
        }
        shown
    }

    /// Digest credentials without a colon become the user's name as a whole, and are probably a
    /// password.
    fn lacks_user(&self, id: &Id) -> bool {
        let digest = self.digest.as_ref().filter(|_| id.scheme() == "digest");
        digest.is_some_and(|digest| digest_id(digest.algorithm, digest_user(id)) == id.text())
    }
}
