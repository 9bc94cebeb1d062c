//! The settings of the web console: `oxkeeper.console` and `oxkeeper.console.hosts`.

use crate::Source;
use crate::settings::Settings;

const MODE: &str = "oxkeeper.console";

/// The web console and its API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Console {
    /// The mode in force. A mistyped value gives `Off`, because that may be what was meant.
    pub mode: ConsoleMode,
    /// Whether `admin.commandURL` has taken the console's paths.
    pub is_displaced: bool,
    /// Why the console is off although its setting does not say so. The admin server logs it.
    pub warning: Option<String>,
    /// Further names of this server, or patterns such as `*.example.com`, without ports.
    pub hosts: Vec<String>,
}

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
    /// The value of the setting.
    pub fn name(self) -> &'static str {
        match self {
            ConsoleMode::Off => "off",
            ConsoleMode::ReadOnly => "read-only",
            ConsoleMode::ReadWrite => "read-write",
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let all = [ConsoleMode::Off, ConsoleMode::ReadOnly, ConsoleMode::ReadWrite];
        all.into_iter().find(|mode| mode.name().eq_ignore_ascii_case(text))
    }
}

impl Console {
    pub(crate) fn read(settings: Settings<'_>, source: &Source, command_url: &str) -> Self {
        let first_segment = command_url.trim_start_matches('/').split('/').next();
        let is_displaced = matches!(first_segment, Some("api" | "console"));
        let default = if *source == Source::Embedded {
            ConsoleMode::ReadWrite
        } else {
            ConsoleMode::ReadOnly
        };
        let text = settings.own(MODE).unwrap_or(default.name());
        let wanted = ConsoleMode::parse(text);
        let warning = match wanted {
            Some(ConsoleMode::Off) => None,
            _ if is_displaced => Some(
                "The console is off, because admin.commandURL has taken /api or /console"
                    .to_owned(),
            ),
            Some(_) => None,
            None => Some(format!(
                "The console is off: {MODE} is {text:?}, but must be off, read-only or read-write"
            )),
        };
        let mode = match wanted {
            Some(mode) if !is_displaced => mode,
            _ => ConsoleMode::Off,
        };
        Console { mode, is_displaced, warning, hosts: hosts(settings) }
    }
}

fn hosts(settings: Settings<'_>) -> Vec<String> {
    let list = settings.own("oxkeeper.console.hosts").unwrap_or_default();
    let entries = list.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    // A name may have been copied with its port.
    entries.map(|entry| entry.split_once(':').map_or(entry, |(name, _)| name).to_owned()).collect()
}
