//! TLS as ZooKeeper configures it: key and trust stores of Java, names of protocols and cipher
//! suites, and who is let in. What comes out are configurations for `rustls`.
//!
//! | module | what it decides |
//! | --- | --- |
//! | [`Settings`] | which properties say what, for clients, servers and metrics |
//! | [`StoreFile`] | how a PEM, PKCS12 or JKS file becomes keys and certificates |
//! | [`server_config`], [`client_config`] | whose certificates are accepted |
//! | [`Validator`] | whether a trust store vouches for a certificate chain |
//! | [`subject`] | how a certificate's owner is written in ACLs |
//! | [`Witness`] | what a server shows to somebody who trusts nobody yet |

mod asn1;
mod client;
mod direct;
mod error;
mod identity;
mod names;
mod protocol;
mod server;
mod settings;
mod short_key;
mod signature;
mod store;
mod subject;
mod trust;
mod witness;

pub use client::client_config;
pub use direct::{Refusal, Use, Validator};
pub use error::{Error, Problem};
pub use names::CallerNames;
pub use rustls;
pub use server::server_config;
pub use settings::{ClientAuth, Family, Settings};
pub use store::{Identity, Password, StoreFile, StoreKind, Trusted};
pub use subject::subject;
pub use witness::{Shown, Witness};
