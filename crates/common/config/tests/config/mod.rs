//! Black-box tests of loading: files, flags and arguments in; values, notes and errors out.

mod common;
mod ensembles;
mod environment;
mod every_key;
mod extensions;
mod mistyped;
mod never_panics;
mod notes;
mod oversized;
mod preflight;
mod refused;
mod secrets;
mod security;
mod stored_list;
mod tls_dir;
mod untidy;
mod values;
mod volumes_and_edits;
