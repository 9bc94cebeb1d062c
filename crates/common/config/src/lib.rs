//! Loads and validates a server's configuration from `zoo.cfg`, `-D` properties and arguments.
//!
//! [`Config`] is what the server starts from. [`Config::from_file`] reads a file the way Java does:
//! explicit keys are strict, every other key becomes a property `zookeeper.<key>`, and properties
//! are lenient, except those about security.
//! [`keys`] is the table of all settings. Checks that write to the disk or resolve
//! host names are in [`preflight`].
//!
//! This crate prints and starts nothing: warnings are returned as [`Note`]s, fatal problems as an
//! [`Error`].

pub mod cgroup;
mod config;
mod console;
mod effective;
mod ensemble;
pub mod environment;
mod error;
mod exit_code;
mod extensions;
mod jaas_file;
mod java_command;
mod jmx_attributes;
mod jvm_options;
pub mod keys;
mod krb5_conf;
mod linearizable_reads;
mod list_choice;
mod load;
mod membership;
mod note;
mod origin;
pub mod preflight;
mod prometheus;
mod properties_file;
mod protection;
mod quorum_tuning;
mod reread;
mod sasl_settings;
pub mod secrets;
mod sections;
mod security;
mod settings;
mod static_file;
mod stored_list;
mod suggest;
mod system_properties;
pub mod text;
mod tls_dir;
mod values;

pub use ::membership::{
    Entry, ListenAddress, MalformedEscape, Member, Membership, PeerAddress, Properties, Quorum,
    Role,
};
pub use config::{
    Admin, Audit, Auth, AuthProvider, Compression, Config, ConnectionThrottle, FourLetterWords,
    Limits, Listeners, Metrics, MetricsProvider, PathStats, Purge, RequestThrottle, Size, Source,
    Storage, Tree,
};
pub use console::{Console, ConsoleMode};
pub use effective::{Effective, Value, of_server_list};
pub use ensemble::{Ensemble, MultiAddress, QuorumSasl, QuorumTls};
pub use error::Error;
pub use exit_code::ExitCode;
pub use extensions::Extensions;
pub use jaas_file::{
    JaasUsersError, LoginFileError, is_jaas_pipe, jaas_users, login_config, path_of_url,
};
pub use java_command::{JavaCommand, is_main_class};
pub use jmx_attributes::JmxAttributes;
pub use krb5_conf::Krb5Conf;
pub use load::config_version_of_name;
pub use membership::read_members;
pub use note::Note;
pub use origin::Origin;
pub use prometheus::{HttpProtocol, InvalidPort, MetricsPort, Prometheus};
pub use properties_file::{escape as escape_non_ascii, parse_properties};
pub use proto::{DigestAlgorithm, ServerId};
pub use quorum_tuning::QuorumTuning;
pub use sasl_settings::SaslSettings;
pub use stored_list::StoredList;
pub use suggest::key as nearest_key;
pub use system_properties::{Property, SystemProperties};
pub use values::{
    lenient_i64 as decode_long, purge_interval as parse_purge_interval, size as parse_size,
};
