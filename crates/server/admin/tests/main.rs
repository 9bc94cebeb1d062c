//! The integration tests of this crate, in one program so that they are linked once.

mod admin;
mod admin_ensemble;
mod admin_like_java;
mod api;
#[path = "../../server/tests/common/mod.rs"]
mod common;
mod feed;
mod secure_http;
