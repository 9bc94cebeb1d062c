//! Java's admin commands, below `admin.commandURL`.

pub(super) mod dispatch;
mod ensemble;
mod execute;
pub(super) mod json;
pub(super) mod rate_limiter;
mod response;
mod restore;
mod session_notation;
mod sessions;
mod settings;
mod shed;
mod snapshot;
mod stats;
pub(super) mod table;
