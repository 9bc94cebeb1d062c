//! What logins with SASL need beside the messages: files with keys, random bytes, a clock, and the
//! centre that gives tickets.
//!
//! | type | what it is |
//! | --- | --- |
//! | [`Gate`] | how a service lets others in |
//! | [`Identity`] | who this process is for others |

#[cfg(feature = "kerberos")]
mod gate;
mod identity;
#[cfg(feature = "kerberos")]
mod krb5;
mod random;

#[cfg(feature = "kerberos")]
pub use gate::{Gate, GateError, Said, Visit, Who};
pub use identity::{Identity, IdentityError};
#[cfg(feature = "kerberos")]
pub use krb5::{Centres, KeytabError, KeytabFile, TicketError, Tickets, canonical_host};
pub use random::login_random;
