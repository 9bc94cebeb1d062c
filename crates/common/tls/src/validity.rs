//! The periods in which a server's certificates are valid.

use std::collections::BTreeMap;

use rustls::pki_types::{CertificateDer, UnixTime};

use crate::pkix::Certificate;
use crate::subject;

/// When one certificate is valid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Validity {
    /// The subject, as in ACLs.
    pub subject: String,
    /// The start, in seconds since 1970.
    pub start_s: i64,
    /// The expiry, in seconds since 1970.
    pub end_s: i64,
    /// Whether every peer checks these dates. A peer may not need an intermediate certificate, may
    /// ignore the dates of a self-signed one that it trusts, or may choose a key of another type.
    pub is_always_checked: bool,
}

impl Validity {
    /// Omits the root, because peers use their own copy of that.
    pub(crate) fn of_chain<'a>(
        chain: impl IntoIterator<Item = &'a CertificateDer<'a>>,
    ) -> Vec<Self> {
        let own = |(at, der): (usize, &CertificateDer<'_>)| {
            let one = Certificate::parse(der).ok().filter(|it| at == 0 || !it.is_self_issued())?;
            Some(Validity {
                subject: subject(der).unwrap_or_default(),
                start_s: one.parsed.validity().not_before.timestamp(),
                end_s: one.parsed.validity().not_after.timestamp(),
                is_always_checked: at == 0 && !one.is_self_issued(),
            })
        };
        chain.into_iter().enumerate().filter_map(own).collect()
    }

    /// Of one chain for each type of key: preferably one that is valid now, then the longest-lasting.
    pub(crate) fn of_store<'a>(
        chains: impl IntoIterator<Item = &'a [CertificateDer<'a>]>,
    ) -> Vec<Self> {
        let now = now();
        let is_valid =
            |chain: &Vec<Self>| chain.iter().all(|it| (it.start_s..=it.end_s).contains(&now));
        let rank = |chain: &Vec<Self>| (is_valid(chain), chain.iter().map(|it| it.end_s).min());
        let mut by_type = BTreeMap::<_, Vec<_>>::new();
        for chain in chains {
            by_type.entry(key_type(chain)).or_default().push(Self::of_chain(chain));
        }
        let best = by_type.into_values().filter_map(|chains| chains.into_iter().max_by_key(rank));
        let best = Vec::from_iter(best);
        let has_choice = best.len() > 1 && best.iter().any(is_valid);
        let all = best.into_iter().flatten();
        all.map(|it| Validity { is_always_checked: it.is_always_checked && !has_choice, ..it })
            .collect()
    }
}

fn key_type(chain: &[CertificateDer<'_>]) -> Option<String> {
    let own = Certificate::parse(chain.first()?).ok()?;
    Some(own.parsed.public_key().algorithm.algorithm.to_id_string())
}

/// In seconds since 1970.
pub(crate) fn now() -> i64 {
    UnixTime::now().as_secs() as i64
}
