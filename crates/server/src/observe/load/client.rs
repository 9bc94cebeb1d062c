use std::net::SocketAddr;

use peer::auth::{Rules, digest_id};
use proto::{Id, SessionId};
use tenancy::report;

/// A connection's further identities are not accounted.
const IDENTITIES_MAX: usize = 4;
/// Longer identities are cut.
const IDENTITY_MAX_BYTES: usize = 200;

/// Who is behind a connection.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct ClientLabel {
    pub(crate) session: SessionId,
    pub(crate) address: SocketAddr,
    pub(crate) identities: Vec<Box<str>>,
}

impl ClientLabel {
    pub(crate) fn new(session: SessionId, address: SocketAddr, ids: &[Id], rules: &Rules) -> Self {
        let mut shown: Vec<Box<str>> = Vec::new();
        let named = ids.iter().filter(|id| !lacks_user(id, rules));
        for (scheme, name) in identities(named).take(IDENTITIES_MAX) {
            let name = &name[..name.floor_char_boundary(IDENTITY_MAX_BYTES)];
            let identity = format!("{scheme}:{}", name.replace(char::is_control, "?")).into();
            if !shown.contains(&identity) {
                shown.push(identity);
            }
        }
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        ClientLabel { session, address, identities: shown }
    }

    pub(crate) fn to_report(&self, server: i64) -> report::Client {
        report::Client {
            session: self.session.to_string(),
            server,
            address: self.address.ip().to_string(),
            port: self.address.port(),
            identities: self.identities.iter().map(|identity| identity.to_string()).collect(),
        }
    }
}

/// The scheme and name of each authenticated user, without the digest of a password.
pub(crate) fn identities<'a>(
    ids: impl IntoIterator<Item = &'a Id>,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    ids.into_iter().filter_map(|id| match id.scheme() {
        "digest" => Some(("digest", id.text().split(':').next()?)),
        scheme @ ("sasl" | "x509") => Some((scheme, id.text())),
        _ => None,
    })
}

/// Digest credentials without a colon become the user's name as a whole, and are probably a
/// password.
fn lacks_user(id: &Id, rules: &Rules) -> bool {
    match (id.scheme(), id.text().split_once(':'), &rules.digest) {
        ("digest", Some((user, _)), Some(digest)) => digest_id(digest.algorithm, user) == id.text(),
        _ => false,
    }
}
