//! How Windows creates and opens the token's file. `unix.rs` has the same functions.

use std::fs::File;
use std::io;
use std::os::windows::fs::OpenOptionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

const FILE_FLAG_OPEN_REPARSE_POINT: u32 = 0x0020_0000;
/// Full access for the file's owner and for the group Administrators.
const GRANTS: [&str; 2] = ["*S-1-3-4:F", "*S-1-5-32-544:F"];

/// Creates a file that no other account can read.
pub(super) fn create_private(path: &Path) -> io::Result<File> {
    // Without sharing, nobody opens the file for reading before it has its ACL.
    let file = File::options().write(true).create_new(true).share_mode(0).open(path)?;
    let mut icacls = Command::new("icacls");
    icacls.arg(path).args(["/inheritance:r", "/grant:r"]).args(GRANTS);
    if !icacls.stdout(Stdio::null()).stderr(Stdio::null()).status()?.success() {
        return Err(io::Error::other("icacls cannot make the file private"));
    }
    Ok(file)
}

/// Opens a file for reading. It follows no link.
pub(super) fn open_without_link(path: &Path) -> io::Result<File> {
    File::options().read(true).custom_flags(FILE_FLAG_OPEN_REPARSE_POINT).open(path)
}
