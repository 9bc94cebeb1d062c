//! Queries to the operating system.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod here;

pub use here::free_space;
pub(crate) use here::{
    copy_owner, create_private_dir, current_uid, is_same_file, is_server, listens_on, machine,
    may_write, owner_and_mode, path_in_process, private_file, server_processes, sync, user_name,
    user_of, working_dir,
};

/// The free space of a file system.
#[derive(Debug)]
pub struct FreeSpace {
    /// `None` if it is not known.
    pub free_bytes: Option<u64>,
    /// `None` where there is no such limit.
    pub free_files: Option<u64>,
}
