//! The integration tests of this crate, in one program so that they are linked once.

mod access;
mod blocked_output;
mod certificates;
mod cluster;
mod common;
mod controller;
mod data_files;
mod docs;
mod doctor;
mod ensemble;
#[cfg(target_os = "linux")]
mod hosts;
mod incidents;
mod java_command_line;
mod members;
mod program;
mod scripts;
mod settings;
mod starved;
mod stop;
mod systemd;
mod temporary;
