use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};

use crate::key_manager::KeyManager;
use crate::pkix::{Refusal, Use, Validator};
use crate::{Error, Settings, hostname};

/// Builds a client's TLS configuration from the trust store and the optional key store.
///
/// # Errors
/// [`Error`], one variant per cause.
pub fn client_config(settings: &Settings) -> Result<Arc<ClientConfig>, Error> {
    let prefix = settings.family.prefix();
    let store = settings.trust_store.as_ref().or(settings.default_trust_store.as_ref());
    let store =
        store.ok_or_else(|| Error::NoClientTrustStore(format!("{prefix}trustStore.location")))?;
    let provider = settings.suites.provider();
    let validator = store.validator(settings)?;
    let verifier = ServerVerifier { validator, checks_names: settings.checks_server_names };
    let refused = |source| Error::Refused { path: store.path.display().to_string(), source };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&settings.versions.0)
        .map_err(refused)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let config = match &settings.key_store {
        None => builder.with_no_client_auth(),
        Some(store) => {
            builder.with_client_cert_resolver(Arc::new(KeyManager::load(store, settings)?))
        }
    };
    Ok(Arc::new(config))
}

/// Verifies server certificates against a trust store.
#[derive(Debug)]
struct ServerVerifier {
    validator: Validator,
    checks_names: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let validated = self.validator.validate(own, issuers, Use::Server, now);
        validated.map_err(Refusal::into_standard_error)?;
        if self.checks_names && !hostname::has_name(own, name) {
            return Err(CertificateError::NotValidForName.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.validator.verify_handshake(message, cert, signature, false)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.validator.verify_handshake(message, cert, signature, true)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.validator.handshake_schemes()
    }
}
