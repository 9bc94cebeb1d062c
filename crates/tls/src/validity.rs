//! The period in which a certificate chain is valid.

use rustls::pki_types::{CertificateDer, UnixTime};

use crate::pkix::Certificate;
use crate::subject;

/// A date of a chain, and the certificate that sets it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateDate {
    /// The certificate's subject, as in ACLs.
    pub subject: String,
    /// In seconds since 1970.
    pub time_s: i64,
}

/// When all certificates of a chain are valid. Its root does not count, because peers use their own
/// copy of that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Validity {
    /// The latest start.
    pub start: CertificateDate,
    /// The earliest expiry.
    pub end: CertificateDate,
}

impl Validity {
    /// `None` if no certificate can be parsed.
    pub(crate) fn of<'a>(chain: impl IntoIterator<Item = &'a CertificateDer<'a>>) -> Option<Self> {
        let own = |(at, der): (usize, &CertificateDer<'_>)| {
            let one = Certificate::parse(der).ok().filter(|it| at == 0 || !it.is_self_issued())?;
            let date =
                |time_s| CertificateDate { subject: subject(der).unwrap_or_default(), time_s };
            let dates = one.parsed.validity();
            let (start, end) = (dates.not_before.timestamp(), dates.not_after.timestamp());
            Some(Validity { start: date(start), end: date(end) })
        };
        chain.into_iter().enumerate().filter_map(own).reduce(|first, next| Validity {
            start: if next.start.time_s > first.start.time_s { next.start } else { first.start },
            end: if next.end.time_s < first.end.time_s { next.end } else { first.end },
        })
    }

    /// Of a key store's chains, the one that lasts longest among those that are valid now, or else
    /// among all.
    pub(crate) fn best<'a>(
        chains: impl IntoIterator<Item = &'a [CertificateDer<'a>]>,
    ) -> Option<Self> {
        let now = now();
        let rank =
            |it: &Validity| ((it.start.time_s..=it.end.time_s).contains(&now), it.end.time_s);
        chains.into_iter().filter_map(Validity::of).max_by_key(rank)
    }
}

/// In seconds since 1970.
pub(crate) fn now() -> i64 {
    UnixTime::now().as_secs() as i64
}
