//! What all subcommands of `oxkeeper` share: the target with its login and TLS options, output,
//! errors and exit codes, questions, progress, and one parser for each kind of value.
//!
//! The errors and values that libraries use too are defined in `ops`, and re-exported here.

mod addressing;
mod client_port;
mod client_settings;
mod connection;
pub mod exports;
mod folders;
mod grants;
mod input;
mod output;
pub mod private_file;
mod progress;
pub mod prompt;
mod runtime;
pub mod survey;
mod tls_probe;
mod usage;
mod values;

pub use addressing::{Contexts, Settings, Target, TargetArgs, parse_servers};
pub use client_port::ClientPort;
pub use client_settings::{ClientSettings, tls_for_words};
pub use connection::{CLEANUP_TIMEOUT, Connection, outage};
pub use folders::state_dir;
pub use grants::Grants;
pub use input::{check_piped_value, literal_value, oversize_hint, read_value};
pub use ops::values::{
    count, duration, duration_with_unit, positive_count, positive_duration, size,
};
pub use ops::{
    Failure, FailureKind, Moment, closest_name, complete_path, escape_controls, exit_code,
    lenient_znode_path, time_text, znode_path,
};
pub use output::{Lines, Output, write_stdout};
pub use progress::Progress;
pub use runtime::block_on;
pub use tls_probe::speaks_tls;
pub use usage::exit_with_usage;
pub use values::local_dir;

/// The exit code of a command, or why it failed.
pub type Outcome = Result<u8, Failure>;
