//! Java's names of protocol versions and cipher suites.

use std::sync::Arc;

use bounded::shorten;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::version::{TLS12, TLS13};
use rustls::{CipherSuite, SupportedCipherSuite, SupportedProtocolVersion};
use tracing::warn;

/// The enabled protocol versions, at least one.
#[derive(Debug, Clone)]
pub struct Versions(pub Vec<&'static SupportedProtocolVersion>);

impl Versions {
    pub fn all() -> Self {
        Versions(vec![&TLS13, &TLS12])
    }

    /// Reads a list such as `TLSv1.2,TLSv1.3`. Older versions are left out.
    pub fn parse(list: &str) -> Result<Self, &'static str> {
        let mut versions: Vec<&SupportedProtocolVersion> = Vec::new();
        for name in names(list) {
            match name.to_ascii_uppercase().as_str() {
                "TLSV1.3" => versions.push(&TLS13),
                "TLSV1.2" => versions.push(&TLS12),
                "TLS" => versions.extend(Self::all().0),
                _ => warn!(
                    "Ignoring the unsupported protocol {}; only TLSv1.2 and TLSv1.3 are supported",
                    shorten(name)
                ),
            }
        }
        if versions.is_empty() {
            Err("only TLSv1.2 and TLSv1.3 are supported")
        } else {
            Ok(Versions(versions))
        }
    }
}

/// The cipher suites to offer; `None` for all that are safe.
#[derive(Debug, Clone, Default)]
pub struct Suites(Option<Vec<SupportedCipherSuite>>);

impl Suites {
    /// Reads a list of Java's names. Those that are unsafe today are left out.
    pub fn parse(list: Option<&str>) -> Result<Self, String> {
        let Some(list) = list else { return Ok(Suites(None)) };
        let known = aws_lc_rs::ALL_CIPHER_SUITES;
        let mut suites = Vec::new();
        for name in names(list) {
            match known.iter().find(|suite| java_name(suite.suite()).eq_ignore_ascii_case(name)) {
                Some(suite) => suites.push(*suite),
                None => warn!("Ignoring the unsupported cipher suite {}", shorten(name)),
            }
        }
        if suites.is_empty() {
            let all: Vec<String> = known.iter().map(|suite| java_name(suite.suite())).collect();
            return Err(format!(
                "none of these cipher suites is supported; choose from {}",
                all.join(", ")
            ));
        }
        Ok(Suites(Some(suites)))
    }

    /// The crypto provider restricted to these suites.
    pub fn provider(&self) -> Arc<CryptoProvider> {
        let mut provider = aws_lc_rs::default_provider();
        if let Some(suites) = &self.0 {
            provider.cipher_suites.clone_from(suites);
        }
        Arc::new(provider)
    }
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|name| !name.is_empty())
}

/// The library marks the suites of TLS 1.3, Java does not.
fn java_name(suite: CipherSuite) -> String {
    format!("{suite:?}").replacen("TLS13_", "TLS_", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_has_the_jdks_suites_for_tls_12_with_chacha20() {
        let provider = Suites::default().provider();
        let names = Vec::from_iter(provider.cipher_suites.iter().map(|it| java_name(it.suite())));
        for key in ["ECDSA", "RSA"] {
            assert!(names.contains(&format!("TLS_ECDHE_{key}_WITH_CHACHA20_POLY1305_SHA256")));
        }
    }

    #[test]
    fn a_list_of_javas_names_selects_those_suites() {
        let list = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,\
                    TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,\
                    TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256,TLS_CHACHA20_POLY1305_SHA256";
        let suites = Suites::parse(Some(list)).unwrap();
        assert_eq!(suites.provider().cipher_suites.len(), 7);
        assert_eq!(Suites::parse(Some("A, TLS_AES_256_GCM_SHA384")).unwrap().0.unwrap().len(), 1);
    }

    #[test]
    fn old_versions_are_left_out() {
        assert_eq!(Versions::parse("TLSv1.1, TLSv1.2").unwrap().0.len(), 1);
        assert!(Versions::parse("SSLv3").is_err());
    }
}
