use std::sync::Arc;

use rustls::ServerConfig;
use rustls::server::WebPkiClientVerifier;

use crate::client_verifier::ClientVerifier;
use crate::key_manager::KeyManager;
use crate::{ClientAuth, Error, Settings};

/// Builds a listener's TLS configuration from the key store and the trust store.
///
/// # Errors
/// [`Error`], one variant per cause.
pub fn server_config(settings: &Settings) -> Result<Arc<ServerConfig>, Error> {
    let prefix = settings.family.prefix();
    let key_store = settings.key_store.as_ref();
    let key_store =
        key_store.ok_or_else(|| Error::NoKeyStore(format!("{prefix}keyStore.location")))?;
    let provider = settings.suites.provider();
    let key_manager = Arc::new(KeyManager::load(key_store, settings)?);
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
    Ok(Arc::new(config))
}
