//! Linearizable reads: a read waits for a read barrier that began after the read had arrived.
//!
//! ```text
//!  I/O thread ── Input::ReadBarrier ──► core ── READBARRIER ──► leader ── PING ──► followers
//!  I/O thread ◄─ IoItem::ReadBarrier ── core, once the commits before the answer are applied
//! ```
//!
//! [`LinearizableReads`] says which reads wait. Their connections wait in an I/O thread's
//! [`BarrierQueue`] and are then served like any other, so the order of replies and events needs no
//! further care. The core has one barrier in flight for all threads and observers (`barriers`).

mod barriers;
mod queue;
mod scope;

pub(crate) use barriers::{ReadBarriers, Waiter};
pub use queue::{Admission, BarrierQueue, BarrierTicket};
pub use scope::LinearizableReads;
