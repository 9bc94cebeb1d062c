//! The keys with which the doctor queries a TLS port.

use std::error::Error;
use std::iter;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use config::SystemProperties;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ClientConnection};
use tls::{Family, Settings, folder};

use super::parallel::{Job, run_parallel};
use super::{ConfigFile, Evidence};
use crate::system::is_same_file;

/// The TLS client configuration, or why there is none. The stores are read once, when the first
/// port needs them: a named pipe gives its content only once.
#[derive(Debug, Clone)]
pub(super) struct ClientTls {
    settings: Result<Settings, String>,
    config: Arc<OnceLock<Result<Arc<ClientConfig>, String>>>,
}

impl ClientTls {
    pub(super) fn find(evidence: &Evidence) -> Self {
        let find = || ClientTls {
            settings: settings(evidence),
            config: Arc::new(evidence.tls.clone().map(Ok).map(OnceLock::from).unwrap_or_default()),
        };
        evidence.client_tls.get_or_init(find).clone()
    }

    /// For the short diagnosis: `zkServer.sh status` needs the client's pipe after it.
    pub(super) fn without_pipes(mut self) -> Self {
        if self.settings.as_ref().is_ok_and(Settings::has_pipe) {
            self.settings = Err("a store or password file is a named pipe".to_owned());
        }
        self
    }

    fn config(&self, timeout: Duration) -> Result<Arc<ClientConfig>, String> {
        self.config.get_or_init(|| load(self.settings.clone()?, timeout)).clone()
    }

    /// The client's side of a new connection.
    pub(super) fn session(
        &self,
        host: &str,
        timeout: Duration,
    ) -> Result<ClientConnection, Box<dyn Error>> {
        Ok(ClientConnection::new(self.config(timeout)?, ServerName::try_from(host.to_owned())?)?)
    }

    /// Sends a four-letter word over TLS.
    pub(super) fn query(
        &self,
        host: &str,
        port: u16,
        word: &str,
        timeout: Duration,
    ) -> Result<String, String> {
        let answer = net::ask_word_tls(host, port, word, timeout, self.config(timeout)?);
        answer.map_err(|error| {
            error.source().map_or_else(|| error.to_string(), |source| source.to_string())
        })
    }
}

/// Uses the stores of `CLIENT_JVMFLAGS`, as `zkServer.sh status` does, or else those of a
/// configuration: a server usually trusts its own certificate.
fn settings(evidence: &Evidence) -> Result<Settings, String> {
    let client = SystemProperties::from_client_process([]);
    let loaded = evidence.configs.iter().filter_map(|config| config.loaded.as_ref().ok());
    let configured = loaded.map(|config| &config.properties);
    let properties = iter::once(&client).chain(configured).find(|properties| has_keys(properties));
    let properties = properties.ok_or("no trust store is configured")?;
    let settings = Settings::read(Family::Clients, |name| properties.value(name));
    let mut settings = settings.map_err(|error| error.to_string())?;
    if settings.has_pipe() && shares_pipe(&settings, &evidence.configs) {
        return Err("a store or password file of the server is a named pipe".to_owned());
    }
    ops::trust::fall_back_to_system(&mut settings);
    // Servers are probed by address, which their certificates need not name.
    settings.checks_server_names = false;
    Ok(settings)
}

/// Whether `CLIENT_JVMFLAGS` or `JVMFLAGS` names the keys for the TLS ports.
pub fn has_keys_in_flags() -> bool {
    has_keys(&SystemProperties::from_client_process([]))
}

fn has_keys(properties: &SystemProperties) -> bool {
    let names = ["zookeeper.ssl.trustStore.location", folder::PROPERTY];
    names.iter().any(|name| properties.value(name).is_some())
}

/// Whether a server names one of these pipes too. Its settings are taken as they are written,
/// because they may not load.
fn shares_pipe(client: &Settings, configs: &[ConfigFile]) -> bool {
    // The server reads JVMFLAGS too.
    let flags = SystemProperties::from_process([]);
    let loaded = configs.iter().filter_map(|config| Some(&config.loaded.as_ref().ok()?.properties));
    let properties = iter::once(&flags).chain(loaded).flat_map(SystemProperties::iter);
    let properties = properties.map(|(name, property)| (name, &*property.value));
    let lines =
        configs.iter().flat_map(ConfigFile::entries).map(|entry| (&*entry.key, entry.value.trim()));
    let server_dirs = configs.iter().filter_map(|config| config.process.as_ref()?.cwd.as_deref());
    let dirs = Vec::from_iter(server_dirs.chain([Path::new("")]));
    let named = properties.chain(lines).flat_map(|(name, value)| tls_files(name, value));
    let mut named = named.flat_map(|file| dirs.iter().map(move |dir| dir.join(&file)));
    let pipes = Vec::from_iter(client.files().into_iter().filter(|file| !file.is_file()));
    named.any(|file| pipes.iter().any(|pipe| is_same_file(pipe, &file)))
}

/// The files that a setting may name.
fn tls_files(name: &str, value: &str) -> Vec<PathBuf> {
    if name.trim().ends_with(folder::SETTING) {
        let files = [folder::AUTHORITY, folder::CERTIFICATE, folder::KEY];
        return files.map(|file| Path::new(value).join(file)).into();
    }
    Vec::from_iter(name.contains("ssl.").then(|| value.into()))
}

fn load(settings: Settings, timeout: Duration) -> Result<Arc<ClientConfig>, String> {
    let has_pipe = settings.has_pipe();
    let read = move || tls::fixed_client_config(&settings).map_err(|error| error.to_string());
    if !has_pipe {
        return read();
    }
    let (mut done, _) = run_parallel(vec![Job::new("", read)], Instant::now() + timeout);
    done.pop().unwrap_or_else(|| {
        let advice =
            "write it once for each store that names it, and raise --seconds if its writer is slow";
        Err(format!("a named pipe in CLIENT_JVMFLAGS was not written in {timeout:?}; {advice}"))
    })
}
