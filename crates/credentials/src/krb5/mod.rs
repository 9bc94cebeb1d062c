//! The I/O of Kerberos: keytab files, the ticket cache, the KDC, DNS and the clock.

mod canonical;
mod kdc_link;
mod keytab_file;
mod tickets;

use std::time::{SystemTime, UNIX_EPOCH};

use kerberos::Moment;

pub use canonical::canonical_host;
pub use keytab_file::{KeytabError, KeytabFile};
pub use tickets::{Centres, TicketError, Tickets};

pub(crate) fn now() -> Moment {
    // A clock before 1970 counts as 1970, at which no ticket is valid.
    Moment(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}
