use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A log file with rotation by size: `x.log` becomes `x.log.1`, that becomes `x.log.2`, and the
/// oldest is deleted.
#[derive(Debug)]
pub(super) struct RollingFile {
    path: PathBuf,
    file: File,
    length_bytes: u64,
    max_bytes: u64,
    backups: u32,
    /// Whether the last write ended before a newline.
    is_within_line: bool,
}

impl RollingFile {
    /// Opens the file for appending, and creates its directory if needed.
    pub(super) fn open(path: &Path, max_bytes: u64, backups: u32) -> io::Result<Self> {
        if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            fs::create_dir_all(folder)?;
        }
        let file = append(path)?;
        let length_bytes = file.metadata()?.len();
        let (path, max_bytes) = (path.to_owned(), max_bytes.max(1));
        Ok(RollingFile { path, file, length_bytes, max_bytes, backups, is_within_line: false })
    }

    fn roll(&mut self) -> io::Result<()> {
        for number in (1..self.backups).rev() {
            // Not every backup exists yet.
            let _ = fs::rename(self.backup(number), self.backup(number + 1));
        }
        match self.backups {
            0 => fs::remove_file(&self.path)?,
            _ => fs::rename(&self.path, self.backup(1))?,
        }
        self.file = append(&self.path)?;
        Ok(())
    }

    fn backup(&self, number: u32) -> PathBuf {
        let mut name = self.path.clone().into_os_string();
        name.push(format!(".{number}"));
        name.into()
    }
}

impl Write for RollingFile {
    /// Writes as much as fits into the current file, and rotates only between lines.
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        let fits = |bytes: &[u8]| self.length_bytes + bytes.len() as u64 <= self.max_bytes;
        let line = text.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
        let part = if fits(text) { text } else { line };
        if !fits(part) && self.length_bytes > 0 && !self.is_within_line {
            // If rotation fails the file keeps growing, which is better than losing lines.
            let _ = self.roll();
            self.length_bytes = 0;
        }
        let count = self.file.write(part)?;
        self.length_bytes += count as u64;
        self.is_within_line = !part[..count].ends_with(b"\n");
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn append(path: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).append(true).open(path)
}

/// `256MB`, `10kb` or a number of bytes (`FileSize`); `None` if it is neither.
pub(super) fn parse_size(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_uppercase();
    let digits = text.find(|symbol: char| !symbol.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let factor: u64 = match unit.trim() {
        "" => 1,
        "K" | "KB" => 1 << 10,
        "M" | "MB" => 1 << 20,
        "G" | "GB" => 1 << 30,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_parsed_as_in_logback() {
        assert_eq!(parse_size("256MB"), Some(256 << 20));
        assert_eq!(parse_size("10 kb"), Some(10 << 10));
        assert_eq!(parse_size("77"), Some(77));
        for bad in ["", "MB", "1TB", "-1", "99999999999GB"] {
            assert_eq!(parse_size(bad), None, "{bad}");
        }
    }

    #[test]
    fn full_files_are_rotated_and_the_oldest_is_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("logs/x.log");
        let mut log = RollingFile::open(&path, 10, 2).unwrap();
        for text in ["line 0\nline 1\n", "line 2\nline", " 3\n"] {
            log.write_all(text.as_bytes()).unwrap();
        }
        drop(log);
        let read = |name: &str| fs::read_to_string(path.with_file_name(name)).unwrap();
        assert_eq!((read("x.log"), read("x.log.1")), ("line 3\n".into(), "line 2\n".into()));
        assert_eq!(read("x.log.2"), "line 1\n");
        assert!(!path.with_file_name("x.log.3").exists());
        // Reopening appends.
        RollingFile::open(&path, 14, 2).unwrap().write_all(b"line 4\n").unwrap();
        assert_eq!(read("x.log"), "line 3\nline 4\n");
    }
}
