//! SASL as ZooKeeper uses it: the mechanisms DIGEST-MD5 and GSSAPI, and Java's JAAS configuration.
//!
//! This crate is sans-IO: tokens, file contents and random bytes come in as values. GSSAPI is
//! behind the `kerberos` feature.
//!
//! | type | purpose |
//! | --- | --- |
//! | [`DigestServer`], [`DigestClient`] | password authentication |
//! | [`GssapiServer`], [`GssapiClient`] | Kerberos authentication |
//! | [`AuthToLocal`] | maps principals to ACL ids |
//! | [`LoginConfig`] | a parsed JAAS file |
//! | [`Users`], [`Credentials`], [`KerberosLogin`] | the settings in one of its sections |
//!
//! Invariant: a failed authentication leaves no state for the next one.

#[cfg(feature = "kerberos")]
mod auth_to_local;
mod client_side;
mod digest;
mod error;
#[cfg(feature = "kerberos")]
mod gssapi;
mod jaas;

#[cfg(feature = "kerberos")]
pub use auth_to_local::{AuthToLocal, RuleError};
pub use client_side::ClientSide;
pub use digest::{Answer, DigestClient, DigestServer, RANDOM_BYTES, Service};
pub use error::Error;
#[cfg(feature = "kerberos")]
pub use gssapi::{GssapiAnswer, GssapiClient, GssapiServer};
pub use jaas::section::{Credentials, KerberosLogin, LoginError, Users};
pub use jaas::{JaasError, LoginConfig, LoginModule};
