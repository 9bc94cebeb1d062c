//! Reads the directory that is pushed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use command_line::Failure;

use super::child_prefix;
use super::exclude::{Pattern, is_bookkeeping};

/// The data of each file by its znode path; `None` for a directory.
pub(super) type Files = BTreeMap<String, Option<Vec<u8>>>;

/// Reads everything before anything is written, so that a bad entry changes nothing.
pub(super) fn read(
    dir: &Path,
    root: &str,
    excluded: &[Pattern],
    file_bytes_max: usize,
) -> Result<Files, Failure> {
    let real = fs::canonicalize(dir).map_err(|error| Failure::file("read", dir, &error))?;
    let mut reader = Reader {
        prefix: child_prefix(root),
        excluded,
        files: Files::new(),
        ancestors: Vec::new(),
        file_bytes_max,
    };
    reader.directory(dir, real, root)?;
    Ok(reader.files)
}

struct Reader<'a> {
    /// Of all znodes below the root.
    prefix: String,
    excluded: &'a [Pattern],
    files: Files,
    /// The resolved directories from the pushed one to the current one.
    ancestors: Vec<PathBuf>,
    file_bytes_max: usize,
}

impl Reader<'_> {
    fn directory(&mut self, dir: &Path, real: PathBuf, znode: &str) -> Result<(), Failure> {
        if self.ancestors.contains(&real) {
            return Err(rejected(dir, "the symbolic link forms a loop; remove it"));
        }
        self.files.insert(znode.to_owned(), None);
        self.ancestors.push(real);
        let failed = |error| Failure::file("read", dir, &error);
        for entry in fs::read_dir(dir).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let lossy = child_prefix(znode) + &entry.file_name().to_string_lossy();
            let relative = &lossy[self.prefix.len()..];
            if is_bookkeeping(relative)
                || self.excluded.iter().any(|pattern| pattern.covers(relative))
            {
                continue;
            }
            let child = entry.file_name().to_str().map(|name| child_prefix(znode) + name);
            let child =
                child.filter(|path| client::path::check(path).is_ok() && path != "/zookeeper");
            let invalid = || rejected(&entry.path(), "not a valid znode name; rename it");
            self.entry(&entry.path(), child.ok_or_else(invalid)?)?;
        }
        self.ancestors.pop();
        Ok(())
    }

    fn entry(&mut self, path: &Path, znode: String) -> Result<(), Failure> {
        let failed = |error| Failure::file("read", path, &error);
        let real = fs::canonicalize(path).map_err(failed)?;
        if !real.starts_with(&self.ancestors[0]) {
            let reason = "the symbolic link leads out of the directory; replace it with a copy";
            return Err(rejected(path, reason));
        }
        let metadata = fs::metadata(&real).map_err(failed)?;
        if metadata.is_dir() {
            return self.directory(path, real, &znode);
        }
        if !metadata.is_file() {
            return Err(rejected(path, "not a regular file; remove it"));
        }
        let size = metadata.len();
        let limit = self.file_bytes_max.saturating_sub(znode.len());
        if size > limit as u64 {
            let reason = format!(
                "too large for a znode ({size} bytes, at most {limit}); split it, or raise \
                 jute.maxbuffer on the servers and pass -Djute.maxbuffer"
            );
            return Err(rejected(path, &reason));
        }
        self.files.insert(znode, Some(fs::read(&real).map_err(failed)?));
        Ok(())
    }
}

fn rejected(path: &Path, reason: &str) -> Failure {
    Failure::new(format!("cannot push {}: {reason}", path.display()))
}
