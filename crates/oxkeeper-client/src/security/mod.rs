//! TLS and SASL, each behind its cargo feature.
//!
//! Without the feature, a module of uninhabited types takes its place, so the rest of the client
//! needs no `cfg`.

#[cfg_attr(not(feature = "sasl"), path = "sasl_disabled.rs")]
mod sasl;
#[cfg_attr(not(feature = "tls"), path = "tls_disabled.rs")]
mod tls;
#[cfg(feature = "tls")]
pub(crate) mod tls_dir;

pub(crate) use self::sasl::{Identity, SaslClient, start_sasl};
pub(crate) use self::tls::{TlsConfig, TlsSession};
