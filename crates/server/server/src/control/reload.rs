//! Shows the running settings, and applies the reloadable ones of a changed file.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use admin_types::settings::{Reloaded, Report, Setting, State};
use config::{Config, Effective, Origin, Source, Value, environment, keys};
use tracing::info;

use crate::control::ServerHandle;
use crate::live::Reloadable;
use crate::observe::log_level::log_level_control;
use crate::settings;

const TLS_MODE: &str = "oxkeeper.tls.mode";
/// The default of this key follows from [`TLS_MODE`].
const UNIFIED_PORT: &str = "client.portUnification";
const SET_BY_COMMAND: &str = "an administrator's command";

/// The settings as they are in force.
pub(super) struct Running {
    values: Mutex<Effective>,
    /// Of those that should be alike. Monitoring must not wait for a reload that reads its file.
    checksum: AtomicU32,
}

impl Running {
    pub(super) fn new(config: &Config) -> Self {
        let values = config.effective();
        Running { checksum: checksum_of(&values).into(), values: Mutex::new(values) }
    }

    fn lock(&self) -> MutexGuard<'_, Effective> {
        self.values.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ServerHandle {
    /// The values of the settings that a reload changes.
    pub fn reloadable(&self) -> Arc<Reloadable> {
        self.shared.live.get()
    }

    /// A number that is equal on members that agree in the settings that should be alike.
    pub(crate) fn settings_checksum(&self) -> u32 {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.running.checksum.load(Relaxed));
        for (_, text) in config::of_server_list(&self.status().members()) {
            hasher.update(text.as_bytes());
        }
        hasher.finalize()
    }

    /// Records that a command has changed a reloadable setting.
    pub fn note_override(&self, key: &'static str, value: String) {
        self.shared.live.overrides().insert(key, value);
    }

    /// The running settings, compared with the file as it is now. It blocks.
    pub fn settings(&self) -> Report {
        let has_file = matches!(self.config().source, Source::File(_));
        let file = has_file.then(|| self.config().read_again()).transpose();
        let settings =
            self.compare(&self.running.lock(), file.as_ref().ok().and_then(Option::as_ref));
        Report {
            server: self.id(),
            file_error: file.err().map(|error| error.to_string()),
            settings,
        }
    }

    /// Applies the reloadable settings of the file. It blocks.
    ///
    /// # Errors
    /// If the file cannot be used. Nothing has changed then.
    pub fn reload(&self) -> Result<Reloaded, config::Error> {
        // Of two reloads, the one that has read the file last must apply it last.
        let mut in_force = self.running.lock();
        let new = self.config().read_again()?;
        let mut pending = self.compare(&in_force, Some(&new));
        pending.retain(|setting| setting.state != State::Applied);
        let (applied, needs_restart): (Vec<Setting>, _) =
            pending.into_iter().partition(|setting| setting.state == State::ReloadPending);
        self.apply(&new, |key| applied.iter().any(|setting| setting.key == key));
        for (key, value) in new.effective() {
            if self.is_reloadable(&key, &new) {
                in_force.insert(key, value);
            }
        }
        self.running.checksum.store(checksum_of(&in_force), Relaxed);
        self.shared.live.overrides().clear();
        for Setting { key, value, pending, .. } in &applied {
            info!("Reloaded {key}: {value} is now {}", pending.as_deref().unwrap_or_default());
        }
        let known = self.config().notes.iter().map(text_without_place).collect::<Vec<_>>();
        let notes =
            new.notes.iter().filter(|it| !it.is_info() && !known.contains(&text_without_place(it)));
        let mut warnings = Vec::from_iter(notes.map(ToString::to_string));
        if applied.is_empty() && new.file_text.starts_with(environment::GENERATED) {
            warnings.push(
                "its file was written from variables, which change only with a restart".into(),
            );
        }
        Ok(Reloaded { server: self.id(), applied, needs_restart, warnings })
    }

    fn apply(&self, new: &Config, is_changed: impl Fn(&str) -> bool) {
        let shared = &self.shared;
        let before = shared.live.get();
        let mut values = Reloadable::of(new);
        if !self.is_reloadable(TLS_MODE, new) {
            values.is_client_port_secure = before.is_client_port_secure;
        }
        if !self.is_reloadable("oxkeeper.console", new) {
            values.console_mode = before.console_mode;
        }
        let ends_plain_text = values.is_client_port_secure && !before.is_client_port_secure;
        self.clients.connections.set_limits(values.max_client_cnxns, values.max_cnxns);
        shared.live.set(values);
        shared.disk.wake();
        if is_changed("oxkeeper.memoryLimit") {
            let limit = settings::memory_limit(new);
            shared.memory.set_limit(limit);
            shared.history.set_memory_max(settings::recent_history_bytes(limit));
            shared.memory.update_watches(&mut shared.watches());
        }
        shared.slow_requests.configure(new.limits.slow_request_threshold_ms);
        if let Some(log) = log_level_control().filter(|_| is_changed("console.threshold")) {
            log.reload(self.config(), new);
        }
        if ends_plain_text {
            let plain = self.connections().into_iter().filter(|conn| conn.is_plain == Some(true));
            plain.for_each(|conn| self.close_connection(conn.id));
        }
    }

    fn is_reloadable(&self, key: &str, new: &Config) -> bool {
        // The mode decides about `clientPort` only if that is the one port, and has keys already.
        let follows_mode = |config: &Config| {
            let listeners = &config.listeners;
            listeners.is_client_port_secure
                || listeners.is_unified_with_tls_dir && listeners.secure.is_none()
        };
        match key {
            TLS_MODE | UNIFIED_PORT => {
                // Members that connect without TLS need a restart before any port requires it.
                let is_ready =
                    !self.config().is_distributed() || self.config().ensemble.tls.enabled;
                is_ready && follows_mode(self.config()) && follows_mode(new)
            }
            // The console's routes exist only if they were free at the start.
            "oxkeeper.console" => {
                !self.config().admin.console.is_displaced && !new.admin.console.is_displaced
            }
            _ => keys::RELOADABLE.contains(&key),
        }
    }

    fn compare(&self, in_force: &Effective, file: Option<&Config>) -> Vec<Setting> {
        let mut running = in_force.clone();
        let overrides = self.shared.live.overrides().clone();
        for (key, text) in config::of_server_list(&self.status().members()) {
            running.insert(key.to_owned(), Value { text, origin: None });
        }
        let in_file = file.map(Config::effective).unwrap_or_default();
        let unset = Value { text: String::new(), origin: None };
        for key in in_file.keys() {
            running.entry(key.clone()).or_insert_with(|| unset.clone());
        }
        let describe = |(key, mut value): (String, Value)| {
            let mut origin = value.origin.as_ref().map_or("default".to_owned(), Origin::to_string);
            if let Some(text) = overrides.get(&*key) {
                value.text.clone_from(text);
                SET_BY_COMMAND.clone_into(&mut origin);
            }
            let wanted = in_file.get(&key).unwrap_or(&unset);
            let state = match file {
                Some(_) if wanted.text == value.text || self.is_reconfigured(&key) => {
                    State::Applied
                }
                Some(file) if self.is_reloadable(&key, file) => State::ReloadPending,
                Some(_) => State::RestartPending,
                None => State::Applied,
            };
            let pending = (state != State::Applied).then(|| wanted.shown(&key));
            Setting { value: value.shown(&key), origin, state, pending, key }
        };
        running.into_iter().map(describe).collect()
    }

    /// Whether a reconfiguration changes this setting, and then rewrites the file.
    fn is_reconfigured(&self, key: &str) -> bool {
        const KEYS: [&str; 6] = [
            "server.N",
            "group.N",
            "clientPort",
            "clientPortAddress",
            "secureClientPort",
            "secureClientPortAddress",
        ];
        self.config().ensemble.reconfig_enabled && KEYS.contains(&key)
    }
}

/// Without the server list, which a reconfiguration changes. A secret counts only as set or unset.
fn checksum_of(values: &Effective) -> u32 {
    let is_counted = |key: &str| keys::harm_of_difference(key).is_some() && !key.ends_with(".N");
    let counted = values.iter().filter(|(key, _)| is_counted(key));
    let lines: String =
        counted.map(|(key, value)| format!("{key}={}\n", value.shown(key))).collect();
    crc32fast::hash(lines.as_bytes())
}

/// An edit moves the lines below it, which does not make their warnings new.
fn text_without_place(note: &config::Note) -> String {
    let text = note.to_string();
    text.split_once(": ").map_or(text.clone(), |(_, rest)| rest.to_owned())
}
