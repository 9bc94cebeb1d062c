//! Transaction logs (`FileTxnLog`): written with group commit, and read with every byte validated.

mod chain;
mod format;
mod kept;
mod reader;
mod repeats;
mod selection;
mod sort;
mod stored;
mod tail;
mod truncate;
mod writer;

pub use chain::{LogChain, TornTail};
pub use reader::{LogReader, LogRecord, Tail};
pub use selection::{Selection, select_logs};
pub use truncate::{Truncated, truncate};
pub use writer::{CommitStats, LogOptions, LogWriter};

pub(crate) use format::HEADER_LEN;
pub(crate) use kept::{keep, release_padding};
pub(crate) use sort::sort;
pub(crate) use tail::data_end;
pub(crate) use truncate::{cut, keep_beyond, sync};
