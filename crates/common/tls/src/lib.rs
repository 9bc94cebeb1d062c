//! TLS as ZooKeeper configures it: Java's key and trust stores, protocol and cipher suite names,
//! and certificate validation. The results are `rustls` configurations.
//!
//! | item | purpose |
//! | --- | --- |
//! | [`Settings`] | reads the `ssl.*` properties for clients, servers and metrics |
//! | [`StoreFile`] | loads keys and certificates from PEM, PKCS12 and JKS files |
//! | [`folder`] | names the files of `oxkeeper.tls.dir` |
//! | [`server_config`], [`client_config`] | build the `rustls` configurations |
//! | [`Validator`] | validates certificate chains as Java's PKIX validator does |
//! | [`QuorumHostCheck`] | verifies host names between servers |
//! | [`Reloadable`] | loads renewed files, and keeps the old keys if they are broken or peers would refuse them |
//! | [`subject`] | formats a certificate's subject for ACLs |
//! | [`CertProbe`] | reads a server's certificate without trusting it |

mod asn1;
mod cert_probe;
mod certificate_names;
mod client;
mod client_verifier;
mod error;
pub mod folder;
mod holder;
mod hostname;
mod key_manager;
mod pkix;
mod protocol;
mod quorum_hosts;
mod reload;
mod renewal;
mod server;
mod settings;
mod short_rsa_key;
mod signature;
mod store;
mod subject;
mod validity;

pub use cert_probe::{CertProbe, CertSummary};
pub use client::{client_config, fixed_client_config, reporting_client_config};
pub use error::{Error, Problem};
pub use hostname::ClientHostnameCheck;
pub use pkix::{Refusal, Use, Validator};
pub use quorum_hosts::{HostMismatch, QuorumHostCheck, Resolver};
pub use reload::{ReloadError, Reloadable};
pub use renewal::{OwnHostCheck, quorum_refusal};
pub use rustls;
pub use server::{ServerKeys, server_config, server_keys};
pub use settings::{ClientAuth, Family, Settings};
pub use store::{Identity, Password, StoreFile, StoreKind, Trusted};
pub use subject::subject;
pub use validity::Validity;
