//! The server on hosts with other name services, address families, file systems and owners.

mod addresses;
mod demo;
mod doctor_flags;
mod doctor_keys;
mod examples;
mod file_systems;
mod host;
mod readme;
mod target;
mod terminal;
mod tls;
mod workstation;
