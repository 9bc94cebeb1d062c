//! The setting `oxkeeper.console`.

use config::{Config, Source};
use tracing::warn;

use crate::settings::own_setting;

const SETTING: &str = "oxkeeper.console";

/// What the console and its API may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsoleMode {
    /// They are not served.
    Off,
    /// They change nothing.
    ReadOnly,
    /// They do what the caller may do on the client port.
    ReadWrite,
}

impl ConsoleMode {
    /// The configured mode. A mistyped value is `Off`, because that may be what was meant.
    pub fn of(config: &Config) -> Self {
        let value = own_setting(config, SETTING).map(str::to_ascii_lowercase);
        match value.as_deref() {
            _ if is_displaced(config) => ConsoleMode::Off,
            None if config.source == Source::Embedded => ConsoleMode::ReadWrite,
            None | Some("read-only") => ConsoleMode::ReadOnly,
            Some("read-write") => ConsoleMode::ReadWrite,
            Some(_) => ConsoleMode::Off,
        }
    }

    /// The value of the setting.
    pub fn name(self) -> &'static str {
        match self {
            ConsoleMode::Off => "off",
            ConsoleMode::ReadOnly => "read-only",
            ConsoleMode::ReadWrite => "read-write",
        }
    }
}

/// Logs why the console is off although the setting does not say so.
pub(in crate::admin) fn explain(config: &Config) {
    let value = own_setting(config, SETTING).unwrap_or_default();
    if ConsoleMode::of(config) != ConsoleMode::Off || value.eq_ignore_ascii_case("off") {
        return;
    }
    match is_displaced(config) {
        true => warn!("The console is off, because admin.commandURL has taken /api or /console"),
        false => warn!(
            "The console is off: {SETTING} is {value:?}, but must be off, read-only or read-write"
        ),
    }
}

/// Whether `admin.commandURL` has taken the console's paths.
pub(super) fn is_displaced(config: &Config) -> bool {
    let first = config.admin.command_url.trim_start_matches('/').split('/').next();
    matches!(first, Some("api" | "console"))
}
