use std::sync::{Arc, Mutex, PoisonError};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};

use crate::protocol::Suites;
use crate::{Validity, subject};

/// What a server's certificate claims, unverified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertSummary {
    /// The subject, as in ACLs.
    pub subject: String,
    /// The dates of its chain.
    pub chain: Vec<Validity>,
    /// The certificate itself.
    pub der: CertificateDer<'static>,
}

/// Records a server's certificate and aborts the handshake, so no data is ever sent to the
/// unverified server.
#[derive(Debug)]
pub struct CertProbe {
    summary: Mutex<Option<CertSummary>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl CertProbe {
    /// Creates a probe and the client configuration for one handshake.
    ///
    /// # Errors
    /// When no TLS version is available.
    pub fn new() -> Result<(Arc<Self>, Arc<ClientConfig>), rustls::Error> {
        let provider = Suites::default().provider();
        let algorithms = provider.signature_verification_algorithms;
        let probe = Arc::new(CertProbe { summary: Mutex::new(None), algorithms });
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(probe.clone())
            .with_no_client_auth();
        Ok((probe, Arc::new(config)))
    }

    /// The certificate, if the handshake got that far.
    pub fn summary(&self) -> Option<CertSummary> {
        self.summary.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn refuse<T>() -> Result<T, rustls::Error> {
    Err(CertificateError::ApplicationVerificationFailure.into())
}

impl ServerCertVerifier for CertProbe {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(subject) = subject(own) {
            let chain = Validity::of_chain([own].into_iter().chain(issuers));
            *self.summary.lock().unwrap_or_else(PoisonError::into_inner) =
                Some(CertSummary { subject, chain, der: own.clone().into_owned() });
        }
        refuse()
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        refuse()
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        refuse()
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
