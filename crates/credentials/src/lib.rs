//! What logins with SASL need beside the messages: files with keys, random bytes, a clock, and the
//! centre that gives tickets.
//!
//! | type | what it is |
//! | --- | --- |
//! | [`Gate`] | how a service lets others in |
//! | [`Identity`] | who this process is for others |

mod canonical;
mod gate;
mod identity;
mod kdc_link;
mod keytab_file;
mod random;
mod tickets;

use std::time::{SystemTime, UNIX_EPOCH};

use kerberos::Moment;

pub use canonical::canonical_host;
pub use gate::{Gate, GateError, Said, Visit, Who};
pub use identity::{Identity, IdentityError};
pub use keytab_file::{KeytabError, KeytabFile};
pub use random::login_random;
pub use tickets::{Centres, TicketError, Tickets};

fn now() -> Moment {
    // A clock before 1970 is no clock; nobody is let in with it.
    Moment(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}
