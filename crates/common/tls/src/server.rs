//! A listener's TLS configuration.

use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::WebPkiClientVerifier;

use crate::client_verifier::ClientVerifier;
use crate::key_manager::KeyManager;
use crate::renewal::{OwnHostCheck, Peers};
use crate::{
    ClientAuth, Error, Problem, Reloadable, Settings, StoreFile, Use, Validator, client, folder,
};

/// A listener's TLS configuration, and what it presents.
#[derive(Debug)]
pub struct ServerKeys {
    /// For new connections.
    pub config: Arc<ServerConfig>,
    /// The certificate of each key.
    pub certificates: Vec<CertificateDer<'static>>,
    /// Those that a member presents when it connects; the same without a client key store.
    pub client_certificates: Vec<CertificateDer<'static>>,
    /// When the first presented chain expires, in seconds since 1970.
    pub expiry_s: i64,
    pub(crate) key_manager: Arc<KeyManager>,
    pub(crate) client_keys: Arc<KeyManager>,
    pub(crate) trust: Trust,
}

/// The trust stores that a port has a use for.
#[derive(Debug, Clone)]
pub(crate) struct Trust {
    /// For the certificates of those who connect.
    pub of_callers: Option<Arc<Validator>>,
    /// For the certificates of listeners.
    pub of_servers: Option<Arc<Validator>>,
}

impl ServerKeys {
    /// The keys that are presented for this use.
    pub(crate) fn keys(&self, usage: Use) -> &KeyManager {
        match usage {
            Use::Server => &self.key_manager,
            Use::Client => &self.client_keys,
        }
    }

    /// The trust store that judges the certificates for this use.
    pub(crate) fn validator(&self, usage: Use) -> Option<&Validator> {
        match usage {
            Use::Server => self.trust.of_servers.as_deref(),
            Use::Client => self.trust.of_callers.as_deref(),
        }
    }

    /// Loads the keys so that they can follow their files, except to a certificate that clients
    /// would refuse.
    ///
    /// # Errors
    /// As [`server_keys`].
    pub fn reloadable(settings: Settings) -> Result<Reloadable<Self>, Error> {
        let peers = Peers::clients(settings.clone());
        let keys = Reloadable::new(settings.files(), move || server_keys(&settings))?;
        Ok(keys.reviewed_by(move |old, new| peers.review(old, new)))
    }

    /// As [`Self::reloadable`], for the quorum ports, whose peers are the other servers.
    ///
    /// # Errors
    /// As [`Self::for_quorum`].
    pub fn reloadable_for_quorum(
        settings: Settings,
        own_host: Arc<OwnHostCheck>,
    ) -> Result<Reloadable<Self>, Error> {
        let peers = Peers::servers(settings.clone(), own_host);
        let keys = Reloadable::new(settings.files(), move || Self::for_quorum(&settings))?;
        Ok(keys.reviewed_by(move |old, new| peers.review(old, new)))
    }

    /// A member also connects to others, so it needs the stores of both sides.
    ///
    /// # Errors
    /// As [`server_keys`].
    pub fn for_quorum(settings: &Settings) -> Result<Self, Error> {
        let ServerKeys { key_manager, mut client_keys, mut trust, .. } = server_keys(settings)?;
        if trust.of_servers.is_none() {
            trust.of_servers = Some(Arc::new(client::trust_store(settings)?.validator(settings)?));
        }
        if let Some(store) = &settings.client_key_store
            && settings.client_key_store != settings.key_store
        {
            client_keys = Arc::new(KeyManager::load(store, settings)?);
        }
        Self::new(settings, key_manager, client_keys, trust)
    }

    pub(crate) fn new(
        settings: &Settings,
        key_manager: Arc<KeyManager>,
        client_keys: Arc<KeyManager>,
        trust: Trust,
    ) -> Result<Self, Error> {
        let verifier = match (settings.client_auth, &trust.of_callers) {
            (ClientAuth::None, _) => WebPkiClientVerifier::no_client_auth(),
            (_, None) => {
                let prefix = settings.family.prefix();
                return Err(Error::NoTrustStore(format!("{prefix}trustStore.location")));
            }
            (auth, Some(validator)) => {
                Arc::new(ClientVerifier::new(validator.clone(), auth == ClientAuth::Want))
            }
        };
        let path = key_store(settings)?.path.display().to_string();
        let config = ServerConfig::builder_with_provider(settings.suites.provider())
            .with_protocol_versions(&settings.versions.0)
            .map_err(|source| Error::Refused { path, source })?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(key_manager.clone());
        Ok(ServerKeys {
            config: Arc::new(config),
            certificates: key_manager.certificates(),
            client_certificates: client_keys.certificates(),
            expiry_s: key_manager.expiry_s().min(client_keys.expiry_s()),
            key_manager,
            client_keys,
            trust,
        })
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
    let key_store = key_store(settings)?;
    let key_manager = Arc::new(KeyManager::load(key_store, settings)?);
    // Java starts with any key store, so only a folder is checked.
    if key_store.name == folder::SETTING
        && key_manager.certificates().iter().any(is_only_for_clients)
    {
        return Err(key_store.error(Problem::ClientCertificate));
    }
    let validator = match &settings.server_trust_store {
        Some(store) if settings.client_auth != ClientAuth::None => Some(store.validator(settings)?),
        // Only to check a renewal with.
        Some(store) if store.name == folder::SETTING => store.validator(settings).ok(),
        _ => None,
    };
    let of_callers = validator.map(Arc::new);
    let is_one_store = settings.server_trust_store == settings.trust_store;
    let of_servers = if is_one_store { of_callers.clone() } else { None };
    ServerKeys::new(settings, key_manager.clone(), key_manager, Trust { of_callers, of_servers })
}

fn key_store(settings: &Settings) -> Result<&StoreFile, Error> {
    let missing = || Error::NoKeyStore(format!("{}keyStore.location", settings.family.prefix()));
    settings.key_store.as_ref().ok_or_else(missing)
}

fn is_only_for_clients(certificate: &CertificateDer<'_>) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return false };
    matches!(parsed.extended_key_usage(), Ok(Some(it)) if !it.value.any && !it.value.server_auth)
}
