//! Where a process of ours depends on its operating system: how it is told to stop, and what is
//! there on one system only.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod here;

pub(crate) use here::{
    Ends, PerfData, ask_to_stop, end_with_parent, is_running, load, make_stoppable,
};
