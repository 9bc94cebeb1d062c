//! The former name of [`oxkeeper_client`], kept so that existing programs build unchanged.
//!
//! New programs should depend on `oxkeeper-client`, where TLS, SASL and Kerberos are optional.

pub use oxkeeper_client::*;
