//! The user's own folders.

use std::env;
use std::path::PathBuf;

/// The directory for per-user state: `$XDG_STATE_HOME/oxkeeper`, by default below
/// `~/.local/state`.
pub fn state_dir() -> Option<PathBuf> {
    let configured = env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    let default = || Some(env::home_dir()?.join(".local").join("state"));
    Some(configured.filter(|dir| dir.is_absolute()).or_else(default)?.join("oxkeeper"))
}

/// The directory for per-user settings: `$XDG_CONFIG_HOME/oxkeeper`, by default below `~/.config`,
/// or below `%APPDATA%`.
pub(crate) fn config_dir() -> Option<PathBuf> {
    let named = |name| env::var_os(name).map(PathBuf::from).filter(|dir| dir.is_absolute());
    let windows = || named("APPDATA").filter(|_| cfg!(windows));
    let default = || Some(env::home_dir()?.join(".config"));
    Some(named("XDG_CONFIG_HOME").or_else(windows).or_else(default)?.join("oxkeeper"))
}
