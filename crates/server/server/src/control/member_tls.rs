//! How a server that has only a secure client port reaches that of the other members.

use std::sync::{Arc, OnceLock};

use config::Config;
use tls::rustls::ClientConfig;
use tls::{Family, Settings};

/// The key store and trust store of `ssl.*`, as a client uses them. The configuration follows its
/// files by itself.
#[derive(Default)]
pub(crate) struct MemberTls(OnceLock<Arc<ClientConfig>>);

impl MemberTls {
    pub(crate) fn get(&self, config: &Config) -> Result<Arc<ClientConfig>, tls::Error> {
        if let Some(loaded) = self.0.get() {
            return Ok(loaded.clone());
        }
        let settings = Settings::read(Family::Clients, |name| config.tls_setting(name));
        let loaded = tls::client_config(&settings?)?;
        Ok(self.0.get_or_init(|| loaded).clone())
    }
}
