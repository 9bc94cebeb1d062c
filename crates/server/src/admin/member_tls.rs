//! How a server that has only a secure client port reaches that of the other members.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use config::Config;
use tls::rustls::ClientConfig;
use tls::{Family, Settings};

/// Reading a key store is slow, but certificates are renewed.
const AGE_MAX: Duration = Duration::from_secs(60);

type Loaded = Result<Arc<ClientConfig>, String>;

/// The key store and trust store of `ssl.*`, as a client uses them.
#[derive(Default)]
pub(super) struct MemberTls(Mutex<Option<(Instant, Loaded)>>);

impl MemberTls {
    pub(super) fn get(&self, config: &Config) -> Loaded {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(loaded, _)| loaded.elapsed() > AGE_MAX);
        let load = || {
            let settings = Settings::read(Family::Clients, |name| config.properties.value(name));
            let loaded = settings.and_then(|settings| tls::client_config(&settings));
            (Instant::now(), loaded.map_err(|error| error.to_string()))
        };
        last.get_or_insert_with(load).1.clone()
    }
}
