//! Operations on a running ensemble, for the commands, the shell and the console's API.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`subtree`] | walk, delete, copy, export and import |
//! | [`access`] | users and roles |
//! | [`limits`] | the limits of tenants |
//! | [`reports`] | load, slow requests and events |
//! | [`survey`] | the role and the health of every member |
//! | [`admin_port`] | the HTTP client of the admin port |
//!
//! Invariant: this code also runs inside a server, so it returns values. It prints nothing, and asks
//! no user.

pub mod access;
pub mod admin_port;
mod backoff;
mod failure;
mod fingerprint;
pub mod limits;
mod moment;
mod path_checks;
pub mod reports;
pub mod runtime;
pub mod subtree;
pub mod survey;
mod text;
pub mod trust;
pub mod values;

pub use backoff::Backoff;
pub use failure::{Failure, FailureKind, code_name, exit_code};
pub use fingerprint::Fingerprint;
pub use moment::{Moment, time_text};
pub use path_checks::{check_local_dir, complete_path, lenient_znode_path, znode_path};
pub use text::{closest_name, counted, escape_controls, grouped, said_once, shell_word};
