//! Whom a certificate was issued to, for comparing two certificates.

use std::collections::BTreeSet;

use x509_parser::asn1_rs::{Any, FromDer};
use x509_parser::oid_registry::OID_X509_EXT_SUBJECT_ALT_NAME;
use x509_parser::prelude::X509Certificate;

/// Equal for a certificate and its renewal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Holder {
    Named {
        subject: String,
        /// Each in DER, so that every kind of name counts.
        alternative_names: BTreeSet<Vec<u8>>,
    },
    /// A whole certificate whose names are missing or unreadable. It equals only itself.
    Unnamed(Vec<u8>),
}

impl Holder {
    pub fn of(der: &[u8]) -> Self {
        Self::named(der).unwrap_or_else(|| Holder::Unnamed(der.to_vec()))
    }

    fn named(der: &[u8]) -> Option<Self> {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let subject = crate::subject::name(certificate.subject());
        let mut alternative_names = BTreeSet::new();
        let extension = certificate.get_extension_unique(&OID_X509_EXT_SUBJECT_ALT_NAME).ok()?;
        if let Some(extension) = extension {
            let (_, sequence) = Any::from_der(extension.value).ok()?;
            let mut unread = sequence.data;
            while !unread.is_empty() {
                let (rest, _) = Any::from_der(unread).ok()?;
                alternative_names.insert(unread[..unread.len() - rest.len()].to_vec());
                unread = rest;
            }
        }
        let has_name = !subject.is_empty() || !alternative_names.is_empty();
        has_name.then_some(Holder::Named { subject, alternative_names })
    }
}
