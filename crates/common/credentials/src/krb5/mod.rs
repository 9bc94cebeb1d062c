//! The I/O of Kerberos: keytab files, the ticket cache, the KDC, DNS and the clock.

mod canonical_host;
mod kdc_client;
mod keytab_file;
mod tickets;

use std::time::{SystemTime, UNIX_EPOCH};

use kerberos::Timestamp;

pub use canonical_host::canonical_host;
pub use keytab_file::{KeytabError, KeytabFile};
pub use tickets::{Kdcs, TicketError, Tickets};

pub(crate) fn now() -> Timestamp {
    // A clock before 1970 counts as 1970, at which no ticket is valid.
    Timestamp(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}
