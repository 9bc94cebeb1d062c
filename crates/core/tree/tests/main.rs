//! The integration tests of this crate, in one program so that they are linked once.

mod common;
mod encodings;
mod large;
mod loading;
mod model;
mod quotas;
mod transactions;
mod watching;
