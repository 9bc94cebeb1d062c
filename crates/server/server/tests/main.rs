//! The integration tests of this crate, in one program so that they are linked once.

mod admin;
mod admin_ensemble;
mod admin_like_java;
mod common;
mod disk_limit;
mod failure_metrics;
mod four_letter;
mod history;
mod metrics;
mod overload;
mod sasl;
mod secrets;
mod secure_http;
mod secure_port;
mod serving;
