//! Keeps the lines typed at a terminal between runs.

use std::env;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::PathBuf;

use bounded::Limit;
use command_line::state_dir;

/// How many lines are loaded. The file is cut back to this when it holds twice as many.
pub(crate) const LINES_MAX: usize = 1000;

/// The history is a convenience, so errors of its file are ignored.
pub(crate) struct HistoryFile(PathBuf);

impl HistoryFile {
    /// `OXKEEPER_HISTORY` names another file; if it is empty there is none.
    pub fn locate() -> Option<Self> {
        match env::var_os("OXKEEPER_HISTORY") {
            Some(path) => (!path.is_empty()).then(|| HistoryFile(path.into())),
            None => state_dir().map(|dir| HistoryFile(dir.join("history"))),
        }
    }

    pub fn load(&self) -> Vec<String> {
        let bytes = bounded::read(&self.0, Limit::Command).unwrap_or_default();
        let mut lines: Vec<_> = String::from_utf8_lossy(&bytes).lines().map(Into::into).collect();
        let excess = lines.drain(..lines.len().saturating_sub(LINES_MAX)).count();
        if excess > LINES_MAX {
            let _ = fs::write(&self.0, lines.join("\n") + "\n");
        }
        lines
    }

    /// Skips lines that may hold credentials, and lines that begin with a space.
    pub fn append(&self, line: &str) {
        let is_secret = line.to_lowercase().contains("addauth") || line.contains("digest");
        if !(is_secret || line.is_empty() || line.starts_with(' ')) {
            let _ = self.try_append(line);
        }
    }

    fn try_append(&self, line: &str) -> io::Result<()> {
        self.0.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut options = OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        options.create(true).append(true).open(&self.0)?.write_all(format!("{line}\n").as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_kept_without_credentials_and_up_to_a_limit() {
        let dir = tempfile::tempdir().unwrap();
        let history = HistoryFile(dir.path().join("new/history"));
        for line in
            ["ls /", "addauth digest a:b", "setAcl /a digest:a:b:r", " set /key k", "get /a"]
        {
            history.append(line);
        }
        assert_eq!(history.load(), ["ls /", "get /a"]);
        fs::write(&history.0, "ls /\n".repeat(2 * LINES_MAX) + "last\n").unwrap();
        assert_eq!(history.load().last().unwrap(), "last");
        assert_eq!(fs::read_to_string(&history.0).unwrap().lines().count(), LINES_MAX);
    }
}
