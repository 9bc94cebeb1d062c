//! The values of the settings that a reload changes. They are read here, never from the configuration
//! of the start.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use config::{Config, ConsoleMode, FourLetterWords, Purge};
use proto::ServerId;

/// The reloadable settings at one moment.
#[derive(Debug, Clone)]
pub struct Reloadable {
    /// `None` for no limit.
    pub max_client_cnxns: Option<u32>,
    /// `None` for no limit.
    pub max_cnxns: Option<u32>,
    pub(crate) global_outstanding: u32,
    pub large_request_max_bytes: u32,
    /// `None` if no request is large.
    pub large_request_threshold_bytes: Option<u32>,
    pub(crate) four_letter_words: FourLetterWords,
    pub(crate) purge: Purge,
    pub(crate) fsync_warning_threshold_ms: u64,
    pub console_mode: ConsoleMode,
    /// Whether `oxkeeper.tls.mode` restricts `clientPort` to TLS.
    pub(crate) is_client_port_secure: bool,
    pub(crate) preferred_leaders: Vec<ServerId>,
}

impl Reloadable {
    pub(crate) fn of(config: &Config) -> Self {
        Reloadable {
            max_client_cnxns: config.listeners.max_client_cnxns,
            max_cnxns: config.listeners.max_cnxns,
            global_outstanding: config.limits.global_outstanding,
            large_request_max_bytes: config.limits.large_request_max_bytes,
            large_request_threshold_bytes: config.limits.large_request_threshold_bytes,
            four_letter_words: config.four_letter_words.clone(),
            purge: config.purge,
            fsync_warning_threshold_ms: config.storage.fsync_warning_threshold_ms,
            console_mode: config.admin.console.mode,
            is_client_port_secure: config.listeners.is_client_port_secure,
            preferred_leaders: config.preferred_leaders.clone(),
        }
    }
}

/// The current [`Reloadable`]. What each request needs of it can be read without a lock.
pub(crate) struct Live {
    current: RwLock<Arc<Reloadable>>,
    /// The values that a command has set until the next reload or restart, by key.
    overrides: Mutex<BTreeMap<&'static str, String>>,
    global_outstanding: AtomicU32,
    large_request_threshold_bytes: AtomicU32,
}

impl Live {
    pub(crate) fn new(values: Reloadable) -> Self {
        let live = Live {
            current: RwLock::new(Arc::new(values.clone())),
            overrides: Mutex::default(),
            global_outstanding: AtomicU32::default(),
            large_request_threshold_bytes: AtomicU32::default(),
        };
        live.set(values);
        live
    }

    pub(crate) fn get(&self) -> Arc<Reloadable> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set(&self, values: Reloadable) {
        let threshold = values.large_request_threshold_bytes.unwrap_or(u32::MAX);
        self.large_request_threshold_bytes.store(threshold, Relaxed);
        self.global_outstanding.store(values.global_outstanding, Relaxed);
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(values);
    }

    pub(crate) fn overrides(&self) -> MutexGuard<'_, BTreeMap<&'static str, String>> {
        self.overrides.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn global_outstanding(&self) -> u32 {
        self.global_outstanding.load(Relaxed)
    }

    pub(crate) fn is_large_request(&self, bytes: usize) -> bool {
        bytes > self.large_request_threshold_bytes.load(Relaxed) as usize
    }
}
