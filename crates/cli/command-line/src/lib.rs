//! What all subcommands of `oxkeeper` share: the target with its login and TLS options, output,
//! errors and exit codes, questions, progress, and one parser for each kind of value.

mod addressing;
mod backoff;
mod client_port;
mod client_settings;
mod connection;
mod failure;
mod folders;
mod input;
mod moment;
mod output;
mod paths;
mod progress;
pub mod prompt;
mod runtime;
mod time;
mod tls_probe;
mod typo;
mod usage;
mod values;

pub use addressing::{Contexts, Settings, Target, TargetArgs, parse_servers};
pub use backoff::Backoff;
pub use client_port::ClientPort;
pub use client_settings::{ClientSettings, tls_for_words};
pub use connection::{CLEANUP_TIMEOUT, Connection, outage};
pub use failure::{Failure, Outcome, code_name, exit_code};
pub use folders::state_dir;
pub use input::{check_piped_value, literal_value, oversize_hint, read_value};
pub use moment::{Moment, time_text};
pub use output::{Output, escape_controls, write_stdout};
pub use paths::{check_local_dir, complete_path, lenient_znode_path, local_dir, znode_path};
pub use progress::Progress;
pub use runtime::block_on;
pub use typo::closest_name;
pub use usage::exit_with_usage;
pub use values::{count, duration, duration_with_unit, positive_count, positive_duration, size};
