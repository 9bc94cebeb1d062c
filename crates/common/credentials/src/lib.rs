//! The I/O that SASL needs: keytabs, ticket caches, the KDC, random bytes and the clock. The
//! mechanisms themselves are in the sans-IO crates `sasl` and `kerberos`.
//!
//! | type | purpose |
//! | --- | --- |
//! | [`Authenticator`] | the server side: authenticates clients by password or ticket |
//! | [`Identity`] | the client side: this process's own credentials |
//! | [`Tickets`] | fetches and caches Kerberos service tickets |
//! | [`KeytabFile`] | a keytab that is reloaded when it changes |
//!
//! Without the `kerberos` feature only [`Identity`] with a password remains, for the client.

#[cfg(feature = "kerberos")]
mod authenticator;
mod identity;
#[cfg(feature = "kerberos")]
mod krb5;
mod random;

#[cfg(feature = "kerberos")]
pub use authenticator::{Authenticator, AuthenticatorError, ServerExchange, ServerStep, Subject};
pub use identity::{Identity, IdentityError};
#[cfg(feature = "kerberos")]
pub use krb5::{Kdcs, KeytabError, KeytabFile, TicketError, Tickets, canonical_host};
pub use random::login_random;
