//! Names the client of each write for the log.

use std::net::IpAddr;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::{Id, Writer};

use super::Rules;

/// The cache starts afresh at this size.
const CACHE_MAX_BYTES: usize = 2 << 20;
/// An identity in the cache, without its text.
const ID_BYTES: usize = 128;

/// The writers of recent clients. They are cached because naming a digest identity takes a hash.
#[derive(Debug)]
pub(crate) struct Writers {
    known: HashMap<Box<[Id]>, Option<Writer>, FixedState>,
    bytes: usize,
}

impl Writers {
    pub(crate) fn new(seed: u64) -> Self {
        Writers { known: HashMap::with_hasher(FixedState::with_seed(seed)), bytes: 0 }
    }

    /// The writer with these identities; `None` for the server's own writes, which have no address.
    pub(crate) fn of(&mut self, ids: &[Id], rules: &Rules) -> Option<Writer> {
        if let Some(known) = self.known.get(ids) {
            return known.clone();
        }
        if self.bytes > CACHE_MAX_BYTES {
            self.known.clear();
            self.bytes = 0;
        }
        let writer = describe(ids, rules);
        self.bytes += ids.iter().map(|id| ID_BYTES + id.text().len()).sum::<usize>();
        self.known.insert(ids.into(), writer.clone());
        writer
    }
}

fn describe(ids: &[Id], rules: &Rules) -> Option<Writer> {
    let address = ids.iter().find(|id| id.scheme() == "ip")?.text();
    // A Java follower adds the scope of an IPv6 address.
    let address: IpAddr = address.split('%').next()?.parse().ok()?;
    // Anybody can add digest identities, so those that were verified come first.
    let super_digest = rules.digest.as_ref().and_then(|digest| digest.super_digest.as_deref());
    let mut ids = ids.to_vec();
    ids.sort_by_key(|id| match id.scheme() {
        rbac::USER_SCHEME => 0,
        "digest" if Some(id.text()) != super_digest => 2,
        _ => 1,
    });
    Writer::new(&address.to_string(), &rules.identity_names(&ids))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invented_names_do_not_displace_a_verified_one() {
        let mut ids = vec![Id::new("ip", "0:0:0:0:0:0:0:1")];
        ids.extend((0..9).map(|n| Id::new("digest", &format!("other\n{n}:HASH"))));
        ids.push(Id::new("sasl", "alice"));
        let writer = Writers::new(0).of(&ids, &Rules::default()).unwrap();
        assert_eq!((writer.address(), writer.user()), ("::1", Some("alice")));
        assert_eq!(writer.identities().nth(1), Some("digest:other?0"));
    }
}
