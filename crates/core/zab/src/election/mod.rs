//! Fast Leader Election.
//!
//! Every looking server sends its vote to every voter; better votes are adopted and rebroadcast,
//! and a quorum of equal votes decides. A server that has a leader replies to looking servers with
//! its final vote, so that a new server joins the existing leader.
//!
//! ```text
//!           Start                    a quorum agrees
//!  Idle ──────────► Looking(round) ──────────────────► Settled(vote)
//!     ▲                                                     │ Stop
//!     └─────────────────────────────────────────────────────┘
//! ```
//!
//! A wrong decision costs time, never data: discovery refuses a leader whose history is behind.
//!
//! Source: `FastLeaderElection`, `Vote`.

mod io;
mod looking;
mod machine;
mod vote;

pub use io::{Input, Output, Settings};
pub use machine::Election;
pub use vote::{HistoryEnd, Vote};
