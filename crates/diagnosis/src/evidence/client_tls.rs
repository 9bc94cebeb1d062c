//! The keys with which the doctor queries a TLS port.

use std::error::Error;
use std::iter;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use config::SystemProperties;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ClientConnection};
use tls::{Family, Settings};

use super::Evidence;
use super::parallel::{Job, run_parallel};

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
    let has_keys = |properties: &&SystemProperties| {
        let names = ["zookeeper.ssl.trustStore.location", tls::folder::PROPERTY];
        names.iter().any(|name| properties.value(name).is_some())
    };
    let properties = iter::once(&client).chain(configured.clone()).find(has_keys);
    let properties = properties.ok_or("no trust store is configured")?;
    let settings = Settings::read(Family::Clients, |name| properties.value(name));
    let mut settings = settings.map_err(|error| error.to_string())?;
    // The server reads JVMFLAGS too, so the pipe may be the server's.
    let server = SystemProperties::from_process([]);
    let mut of_server = iter::once(&server).chain(configured).flat_map(special_files);
    if settings.has_pipe() && of_server.any(|file| real_paths(&settings).contains(&file)) {
        return Err("a store or password file of the server is a named pipe".to_owned());
    }
    // Servers are probed by address, which their certificates need not name.
    settings.checks_server_names = false;
    Ok(settings)
}

/// The TLS files of a server that are no regular files.
fn special_files(properties: &SystemProperties) -> Vec<PathBuf> {
    let read = |family| Settings::read(family, |name| properties.value(name)).ok();
    let all = [Family::Clients, Family::Servers].into_iter().filter_map(read);
    all.flat_map(|settings| real_paths(&settings)).filter(|file| !file.is_file()).collect()
}

fn real_paths(settings: &Settings) -> Vec<PathBuf> {
    settings.files().into_iter().map(|file| file.canonicalize().unwrap_or(file)).collect()
}

fn load(settings: Settings, timeout: Duration) -> Result<Arc<ClientConfig>, String> {
    let has_pipe = settings.has_pipe();
    let read = move || tls::fixed_client_config(&settings).map_err(|error| error.to_string());
    if !has_pipe {
        return read();
    }
    let (mut done, _) = run_parallel(vec![Job::new("", read)], Instant::now() + timeout);
    done.pop().unwrap_or_else(|| {
        let advice = "raise --seconds if its writer is slow";
        Err(format!("a named pipe in CLIENT_JVMFLAGS was not written in {timeout:?}; {advice}"))
    })
}
