//! How long the certificate chains of ports and key stores are valid.

use jiff::Timestamp;
use tls::Validity;

/// The dates of some certificates, and the time at which they were read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateDates {
    /// The dates.
    pub certificates: Vec<Validity>,
    /// In seconds since 1970.
    pub now_s: i64,
}

impl CertificateDates {
    pub(super) fn new(certificates: Vec<Validity>) -> Self {
        CertificateDates { certificates, now_s: Timestamp::now().as_second() }
    }
}
