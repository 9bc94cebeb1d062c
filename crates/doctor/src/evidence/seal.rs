use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use config::SystemProperties;
use tls::rustls::{self, ClientConfig};
use tls::{Family, Settings, Shown, Witness};

use super::ConfigFile;

/// A port that speaks TLS, as far as it shows itself to everybody.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seal {
    /// The owner of its certificate.
    pub owner: Option<String>,
    /// How long that is still valid; negative when it is not any more.
    pub valid_for_s: Option<i64>,
    /// Why it did not answer over TLS; `None` when it did.
    pub refusal: Option<String>,
}

impl Seal {
    /// Looks at the certificate of a port; `None` when it does not speak TLS.
    pub(super) fn look(host: &str, port: u16, patience: Duration) -> Option<Self> {
        let (witness, config) = Witness::new().ok()?;
        let error = net::ask_word_tls(host, port, "ruok", patience, config).err()?;
        let shown = witness.shown();
        (shown.is_some() || is_of_tls(&error)).then(|| Seal {
            valid_for_s: shown.as_ref().map(|shown| valid_for_s(shown, SystemTime::now())),
            owner: shown.map(|shown| shown.owner),
            refusal: None,
        })
    }
}

fn valid_for_s(shown: &Shown, now: SystemTime) -> i64 {
    let now = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    shown.valid_until_s.saturating_sub_unsigned(now)
}

/// Whether the other side has answered in TLS, if only to refuse.
fn is_of_tls(error: &net::WordError) -> bool {
    let error = error.source().and_then(|source| source.downcast_ref::<io::Error>());
    let inner = error.and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
    inner.is_some_and(|inner| !matches!(inner, rustls::Error::InvalidMessage(_)))
}

/// What to speak TLS with, or why there is nothing.
#[derive(Debug, Clone)]
pub(super) struct Keys(Result<Arc<ClientConfig>, String>);

impl Keys {
    /// Those of `CLIENT_JVMFLAGS`, which `zkServer.sh status` uses too, or else those of a
    /// configuration: a server usually trusts the certificates of its own kind.
    pub(super) fn find(configs: &[ConfigFile]) -> Self {
        let client = SystemProperties::from_client_process([]);
        let loaded = configs.iter().filter_map(|config| config.loaded.as_ref().ok());
        let all = std::iter::once(&client).chain(loaded.map(|config| &config.properties));
        let has_keys = |properties: &&SystemProperties| {
            properties.value("zookeeper.ssl.trustStore.location").is_some()
        };
        let nobody = "nothing names a trust store".to_owned();
        Keys(all.into_iter().find(has_keys).map_or(Err(nobody), |properties| {
            let settings = Settings::read(Family::Clients, |name| properties.value(name));
            let config = settings.and_then(|mut settings| {
                // Whoever asks for an address knows whom he asks.
                settings.checks_server_names = false;
                tls::client_config(&settings)
            });
            config.map_err(|error| error.to_string())
        }))
    }

    /// Asks with a word over TLS.
    pub(super) fn ask(
        &self,
        host: &str,
        port: u16,
        word: &str,
        patience: Duration,
    ) -> Result<String, String> {
        let answer = net::ask_word_tls(host, port, word, patience, self.0.clone()?);
        answer.map_err(|error| {
            error.source().map_or_else(|| error.to_string(), |source| source.to_string())
        })
    }
}
