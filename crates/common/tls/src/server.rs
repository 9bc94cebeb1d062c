use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::WebPkiClientVerifier;

use crate::client_verifier::ClientVerifier;
use crate::key_manager::KeyManager;
use crate::{ClientAuth, Error, Problem, Reloadable, Settings, folder};

/// A listener's TLS configuration, and what it presents.
#[derive(Debug)]
pub struct ServerKeys {
    /// For new connections.
    pub config: Arc<ServerConfig>,
    /// The certificate of each key.
    pub certificates: Vec<CertificateDer<'static>>,
    /// When the presented chain expires, in seconds since 1970.
    pub expiry_s: i64,
}

impl ServerKeys {
    /// Loads the keys so that they can follow their files.
    ///
    /// # Errors
    /// As [`server_keys`].
    pub fn reloadable(settings: Settings) -> Result<Reloadable<Self>, Error> {
        Reloadable::new(settings.files(), move || server_keys(&settings))
    }
}

/// The configuration of [`server_keys`].
///
/// # Errors
/// [`Error`], one variant per cause.
pub fn server_config(settings: &Settings) -> Result<Arc<ServerConfig>, Error> {
    server_keys(settings).map(|keys| keys.config)
}

/// Builds a listener's TLS configuration from the key store and the trust store.
///
/// # Errors
/// [`Error`], one variant per cause.
pub fn server_keys(settings: &Settings) -> Result<ServerKeys, Error> {
    let prefix = settings.family.prefix();
    let key_store = settings.key_store.as_ref();
    let key_store =
        key_store.ok_or_else(|| Error::NoKeyStore(format!("{prefix}keyStore.location")))?;
    let provider = settings.suites.provider();
    let key_manager = Arc::new(KeyManager::load(key_store, settings)?);
    let (certificates, expiry_s) = (key_manager.certificates(), key_manager.expiry_s());
    // Java starts with any key store, so only a folder is checked.
    if key_store.name == folder::SETTING && certificates.iter().any(is_only_for_clients) {
        return Err(key_store.error(Problem::ClientCertificate));
    }
    let verifier = match (settings.client_auth, &settings.trust_store) {
        (ClientAuth::None, _) => WebPkiClientVerifier::no_client_auth(),
        (_, None) => return Err(Error::NoTrustStore(format!("{prefix}trustStore.location"))),
        (auth, Some(store)) => {
            Arc::new(ClientVerifier::new(store.validator(settings)?, auth == ClientAuth::Want))
        }
    };
    let refused = |source| Error::Refused { path: key_store.path.display().to_string(), source };
    let config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&settings.versions.0)
        .map_err(refused)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(key_manager);
    Ok(ServerKeys { config: Arc::new(config), certificates, expiry_s })
}

fn is_only_for_clients(certificate: &CertificateDer<'_>) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return false };
    matches!(parsed.extended_key_usage(), Ok(Some(it)) if !it.value.any && !it.value.server_auth)
}
