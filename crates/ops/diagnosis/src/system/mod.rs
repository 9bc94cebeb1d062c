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

/// Whether a command line begins as that of an Oxkeeper server. This program may have been renamed.
pub fn runs_oxkeeper_server(program: &str, first_argument: &str) -> bool {
    let name = std::path::Path::new(program).file_name().unwrap_or_default();
    let is_own_name = || std::env::current_exe().is_ok_and(|own| own.file_name() == Some(name));
    (first_argument == "server" || first_argument.ends_with(".cfg"))
        && (name.to_string_lossy().starts_with("oxkeeper") || is_own_name())
}
