//! A client's TLS configuration, which follows its key store and trust store.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};
use tracing::warn;

use crate::key_manager::KeyManager;
use crate::pkix::{Refusal, Use, Validator};
use crate::{Error, ReloadError, Reloadable, ServerKeys, Settings, StoreFile, hostname};

/// Builds a client's TLS configuration from the trust store and the optional key store. Each
/// handshake uses the stores as they are then; if they have become unusable, it logs a warning and
/// uses their last content.
///
/// # Errors
/// [`Error`], one variant per cause.
pub fn client_config(settings: &Settings) -> Result<Arc<ClientConfig>, Error> {
    reporting_client_config(settings, |error| warn!("{error}"))
}

/// As [`client_config`], for a program without a log.
///
/// # Errors
/// As [`client_config`].
pub fn reporting_client_config(
    settings: &Settings,
    report: fn(&ReloadError),
) -> Result<Arc<ClientConfig>, Error> {
    build(settings, Some(report))
}

/// As [`client_config`], but the stores are read only now.
///
/// # Errors
/// As [`client_config`].
pub fn fixed_client_config(settings: &Settings) -> Result<Arc<ClientConfig>, Error> {
    build(settings, None)
}

fn build(
    settings: &Settings,
    report: Option<fn(&ReloadError)>,
) -> Result<Arc<ClientConfig>, Error> {
    let own = settings.clone();
    let stores = Reloadable::new(settings.files(), move || Stores::load(&own))?;
    config_of(settings, ClientSide { stores, report, checks_names: settings.checks_server_names })
}

impl ServerKeys {
    /// The configuration for connecting to other servers. Host names are left to
    /// [`crate::QuorumHostCheck`], which needs the peer's address.
    ///
    /// # Errors
    /// As [`client_config`].
    pub fn connecting(&self, settings: &Settings) -> Result<Arc<ClientConfig>, Error> {
        let validator = self.trust.of_servers.clone().ok_or_else(|| no_trust_store(settings))?;
        let stores = Stores { validator, keys: Some(self.client_keys.clone()) };
        let stores = Reloadable::new(Vec::new(), move || Ok::<_, Error>(stores.clone()))?;
        config_of(settings, ClientSide { stores, report: None, checks_names: false })
    }
}

fn config_of(settings: &Settings, side: ClientSide) -> Result<Arc<ClientConfig>, Error> {
    let path = trust_store(settings)?.path.display().to_string();
    let side = Arc::new(side);
    let mut config = ClientConfig::builder_with_provider(settings.suites.provider())
        .with_protocol_versions(&settings.versions.0)
        .map_err(|source| Error::Refused { path, source })?
        .dangerous()
        .with_custom_certificate_verifier(side.clone())
        .with_client_cert_resolver(side);
    // A resumed session would keep the old identity and the old trust.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

pub(crate) fn trust_store(settings: &Settings) -> Result<&StoreFile, Error> {
    let store = settings.trust_store.as_ref().or(settings.default_trust_store.as_ref());
    store.ok_or_else(|| no_trust_store(settings))
}

fn no_trust_store(settings: &Settings) -> Error {
    Error::NoClientTrustStore(format!("{}trustStore.location", settings.family.prefix()))
}

#[derive(Clone)]
struct Stores {
    validator: Arc<Validator>,
    keys: Option<Arc<KeyManager>>,
}

impl Stores {
    fn load(settings: &Settings) -> Result<Self, Error> {
        let validator = trust_store(settings)?.validator(settings)?;
        let keys =
            settings.client_key_store.as_ref().map(|store| KeyManager::load(store, settings));
        Ok(Stores { validator: Arc::new(validator), keys: keys.transpose()?.map(Arc::new) })
    }
}

/// Verifies the server's certificate, and presents the client's.
#[derive(Debug)]
struct ClientSide {
    stores: Reloadable<Stores>,
    /// `None` if the stores are not reloaded.
    report: Option<fn(&ReloadError)>,
    checks_names: bool,
}

impl ClientSide {
    fn reload(&self) {
        if let Some(report) = self.report
            && let Err(error) = self.stores.refresh()
        {
            report(&error);
        }
    }
}

impl ResolvesClientCert for ClientSide {
    fn resolve(&self, issuers: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        // In TLS 1.3, the key is chosen before the server's certificate is verified.
        self.reload();
        self.stores.current().keys.as_ref()?.resolve(issuers, schemes)
    }

    fn has_certs(&self) -> bool {
        self.stores.current().keys.is_some()
    }
}

impl ServerCertVerifier for ClientSide {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.reload();
        let validated = self.stores.current().validator.validate(own, issuers, Use::Server, now);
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
        self.stores.current().validator.verify_handshake(message, cert, signature, false)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.stores.current().validator.verify_handshake(message, cert, signature, true)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.stores.current().validator.handshake_schemes()
    }
}
