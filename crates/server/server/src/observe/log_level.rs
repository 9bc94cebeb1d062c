//! Runtime control of the log level.

use std::sync::OnceLock;

use config::Config;

/// The names of the levels, most verbose first.
pub const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF"];

/// Reads and sets the log level of the process.
pub trait LogLevel: Send + Sync {
    /// The current level, one of [`LEVELS`].
    fn get(&self) -> &'static str;
    /// Sets it to one of [`LEVELS`].
    fn set(&self, level: &'static str);
    /// Takes `console.threshold` from `new`. A log file gets its level of the `start` back.
    fn reload(&self, start: &Config, new: &Config);
}

static CONTROL: OnceLock<Box<dyn LogLevel>> = OnceLock::new();

/// Registers the control that the admin server's `/log_level` uses.
pub fn control_log_level(control: impl LogLevel + 'static) {
    // A process has one logger, so the first registration wins.
    let _ = CONTROL.set(Box::new(control));
}

/// The registered control; `None` if the process has no logger of ours.
pub fn log_level_control() -> Option<&'static dyn LogLevel> {
    CONTROL.get().map(AsRef::as_ref)
}
