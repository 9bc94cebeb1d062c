//! The least level of log lines, which can be changed while the server runs.

use std::sync::OnceLock;

/// The words for a level, in their order.
pub const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF"];

/// What changes the level of the process's log.
pub trait LogLevel: Send + Sync {
    /// The level in force, one of [`LEVELS`].
    fn get(&self) -> &'static str;
    /// Sets it to one of [`LEVELS`].
    fn set(&self, level: &'static str);
}

static CONTROL: OnceLock<Box<dyn LogLevel>> = OnceLock::new();

/// Says who has the log of this process; operators can change its level then.
pub fn control_log_level(control: impl LogLevel + 'static) {
    // A process has one log: whoever came first has it.
    let _ = CONTROL.set(Box::new(control));
}

pub(crate) fn control() -> Option<&'static dyn LogLevel> {
    CONTROL.get().map(AsRef::as_ref)
}
