//! Why a TLS handshake failed, in an operator's terms, and a rate-limited log line for it.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::LazyLock;

use rustls::{CertificateError, Error, InvalidMessage, PeerIncompatible};
use tracing::warn;

use crate::address::java_address;
use crate::log_rate_limiter::LogRateLimiter;

/// Logs at most once a minute for each port, peer IP address and reason.
pub fn log_refused_handshake(port: &'static str, peer: SocketAddr, reason: &str) {
    static LOGGED: LazyLock<LogRateLimiter> = LazyLock::new(LogRateLimiter::default);
    if LOGGED.should_log(port, format!("{} {reason}", peer.ip())) {
        warn!("Unsuccessful handshake with {} on the {port}: {reason}", java_address(peer));
    }
}

/// The cause of a failed handshake and what to check.
pub fn handshake_failure(error: &io::Error) -> String {
    let Some(cause) = error.get_ref().and_then(|cause| cause.downcast_ref::<Error>()) else {
        return match error.kind() {
            ErrorKind::TimedOut => "the handshake timed out".to_owned(),
            _ => error.to_string(),
        };
    };
    let advice = match cause {
        Error::InvalidCertificate(CertificateError::Other(refusal)) => return refusal.to_string(),
        Error::NoCertificatesPresented => {
            "a client certificate is required; give the peer a key store with a certificate of a \
             trusted CA"
        }
        Error::PeerIncompatible(
            PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::Tls12NotOfferedOrEnabled
            | PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::SignatureAlgorithmsExtensionRequired
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
        ) => {
            "no TLS protocol version in common; compare protocol and enabledProtocols of both sides"
        }
        Error::PeerIncompatible(
            PeerIncompatible::NoCipherSuitesInCommon | PeerIncompatible::NoKxGroupsInCommon,
        ) => "no cipher suite in common; compare ciphersuites of both sides",
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "the peer does not use TLS; enable it there, or use the plaintext port"
        }
        Error::AlertReceived(_) => "the peer refused the handshake; see its log and trust store",
        _ => return cause.to_string(),
    };
    format!("{advice} ({cause})")
}
