//! Makes the server known to `jps`, for scripts that look for a `QuorumPeerMain` there.
//!
//! A JVM publishes performance counters in a file, `/tmp/hsperfdata_USER/PID`. `jps`
//! needs one of them: the command.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

const MAIN_CLASS: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
const COUNTER: &str = "sun.rt.javaCommand";
/// Readers map the file, and need whole pages.
const FILE_LEN: usize = 4096;
const PROLOGUE_LEN: usize = 32;
const ENTRY_LEN: usize = 20;

/// The counter file; dropping the value removes it.
#[derive(Debug)]
pub(crate) struct PerfData {
    path: PathBuf,
    /// Java removes files that nobody has locked.
    _locked: File,
}

impl PerfData {
    /// Writes the file of this process.
    pub(crate) fn publish() -> io::Result<Self> {
        // `jps` reads all of these directories, so the name matters little. USER may be inherited
        // from root, whose directory must not become ours.
        let uid = geteuid();
        let is_usable = |user: &String| !user.contains('/') && (user != "root" || uid.is_root());
        let user = std::env::var("USER").ok().filter(is_usable);
        let by_number = || own_directory(&uid.as_raw().to_string());
        let folder = user.and_then(|user| own_directory(&user).ok()).map_or_else(by_number, Ok)?;
        remove_stale_files(&folder);
        let path = folder.join(std::process::id().to_string());
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
        let published = file.write_all(&content()).and_then(|()| file.lock());
        let data = PerfData { path, _locked: file };
        published.map(|()| data)
    }
}

/// Anybody can create the directory first, or a link in its place.
fn own_directory(user: &str) -> io::Result<PathBuf> {
    let folder = PathBuf::from(format!("/tmp/hsperfdata_{user}"));
    fs::DirBuilder::new().recursive(true).mode(0o755).create(&folder)?;
    let meta = fs::symlink_metadata(&folder)?;
    if meta.is_dir() && meta.uid() == geteuid().as_raw() {
        Ok(folder)
    } else {
        Err(io::Error::other(format!("{} belongs to another user", folder.display())))
    }
}

/// A server that was killed leaves its file, and a host without Java has nobody else to remove it.
fn remove_stale_files(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else {
            continue;
        };
        let is_gone = pid == std::process::id() || !super::is_running(pid);
        // A process of another container has no pid here, but holds the lock.
        let is_unlocked = || File::open(entry.path()).is_ok_and(|file| file.try_lock().is_ok());
        if is_gone && entry.file_type().is_ok_and(|kind| kind.is_file()) && is_unlocked() {
            let _ = fs::remove_file(entry.path());
        }
    }
}

impl Drop for PerfData {
    fn drop(&mut self) {
        // One that stays is removed by the next server or Java process of this user.
        let _ = fs::remove_file(&self.path);
    }
}

/// The prologue, one entry, its name and its value (`perfMemory.hpp` of HotSpot, version 2.0).
fn content() -> Vec<u8> {
    let name_at = ENTRY_LEN;
    let value_at = name_at + COUNTER.len() + 1;
    let value_len = MAIN_CLASS.len() + 1;
    // The next entry, of length 0, ends the list, and has to be aligned.
    let entry_len = (value_at + value_len).next_multiple_of(8);
    let mut content = Vec::with_capacity(FILE_LEN);
    let number = |content: &mut Vec<u8>, number: usize| {
        content.extend_from_slice(&(number as u32).to_be_bytes());
    };
    content.extend_from_slice(&0xcafe_c0c0_u32.to_be_bytes());
    // Big-endian, version 2.0, ready to be read.
    content.extend_from_slice(&[0, 2, 0, 1]);
    number(&mut content, PROLOGUE_LEN + entry_len);
    // No overflow, and no time of a change.
    content.extend_from_slice(&[0; 12]);
    number(&mut content, PROLOGUE_LEN);
    number(&mut content, 1);

    number(&mut content, entry_len);
    number(&mut content, name_at);
    number(&mut content, value_len);
    // Bytes, a supported counter, a text that does not change.
    content.extend_from_slice(&[b'B', 1, 5, 1]);
    number(&mut content, value_at);
    for text in [COUNTER, MAIN_CLASS] {
        content.extend_from_slice(text.as_bytes());
        content.push(0);
    }
    content.resize(FILE_LEN, 0);
    content
}
