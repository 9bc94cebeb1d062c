//! Transaction logs (`FileTxnLog`): written with group commit, and read with every byte validated.

mod chain;
mod first_log;
mod format;
mod reader;
mod repeats;
mod tail;
mod truncate;
mod writer;

pub use chain::{LogChain, TornTail};
pub use first_log::first_log;
pub use reader::{LogReader, LogRecord, Tail};
pub use truncate::{Truncated, truncate};
pub use writer::{CommitStats, LogOptions, LogWriter};

pub(crate) use format::HEADER_LEN;
pub(crate) use truncate::{cut, sync};
