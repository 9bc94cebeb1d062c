//! SASL as ZooKeeper's clients and servers use it: the mechanisms DIGEST-MD5 and GSSAPI, the login
//! configuration of Java that says who may log in.
//!
//! Nothing here knows a socket, a file or a random source: messages, texts and random bytes come in
//! as values.
//!
//! | module | what it decides |
//! | --- | --- |
//! | [`DigestServer`], [`DigestClient`] | the two sides of an exchange with a password |
//! | [`GssapiServer`], [`GssapiClient`] | those of one with a ticket of Kerberos |
//! | [`Names`] | what such a client is called in ACLs |
//! | [`LoginConfig`] | what a JAAS file says |
//! | [`Users`], [`Credentials`], [`KerberosLogin`] | what ZooKeeper takes from one of its sections |

mod client;
mod client_side;
mod directives;
mod error;
#[cfg(feature = "kerberos")]
mod gssapi;
mod jaas;
mod lexer;
mod login;
#[cfg(feature = "kerberos")]
mod names;
mod proof;
mod server;

pub use client::DigestClient;
pub use client_side::ClientSide;
pub use error::Error;
#[cfg(feature = "kerberos")]
pub use gssapi::{GssapiAnswer, GssapiClient, GssapiServer};
pub use jaas::{JaasError, LoginConfig, LoginModule};
pub use login::{Credentials, KerberosLogin, LoginError, Users};
#[cfg(feature = "kerberos")]
pub use names::{Names, RuleError};
pub use proof::{RANDOM_BYTES, Service};
pub use server::{Answer, DigestServer};
