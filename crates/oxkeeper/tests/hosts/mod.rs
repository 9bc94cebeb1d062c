//! The server on hosts with other name services, address families, file systems and owners.

mod addresses;
mod demo;
mod doctor_flags;
mod doctor_keys;
mod doctor_login;
mod examples;
mod file_systems;
mod host;
mod maintenance;
mod readme;
mod site;
mod target;
mod terminal;
mod tls;
mod workstation;
