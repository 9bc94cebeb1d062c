//! What a push leaves out.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use command_line::Failure;
use ops::subtree::WildMatch;

/// Of version control, Kubernetes' volumes, editors, file systems and `config pull`.
const BOOKKEEPING: &[&str] = &[
    ".git",
    ".hg",
    ".svn",
    ".bzr",
    ".jj",
    "..data",
    "..data_tmp",
    "..????_??_??_*",
    ".*.swp",
    ".#*",
    ".DS_Store",
    "lost+found",
    ".oxkeeper-??????",
];

/// The value of `--exclude`.
#[derive(Debug, Clone)]
pub(super) struct Pattern {
    names: Vec<WildMatch>,
    /// Whether it matches only from the top of the directory.
    is_anchored: bool,
}

impl Pattern {
    pub fn parse(text: &str) -> Result<Self, String> {
        let whole = text.trim_end_matches("/**").trim_end_matches('/');
        let (rest, is_anchored) = match whole.strip_prefix("**/") {
            Some(rest) => (rest, false),
            None => (whole.trim_start_matches("./").trim_start_matches('/'), whole.contains('/')),
        };
        let names: Vec<_> = rest.split('/').collect();
        let is_odd = |name: &&str| matches!(*name, "" | "." | "..") || name.contains("**");
        if names.iter().any(is_odd) || text.contains(['[', '{', '\\', ',']) || text.starts_with('!')
        {
            return Err("expected a name such as '*.bak', or a path below DIR such as \
                        'certs/*.key'; the wildcards are * and ?, and the option may be repeated"
                .to_owned());
        }
        Ok(Pattern { names: names.into_iter().map(WildMatch::new).collect(), is_anchored })
    }

    /// Refuses a pattern that begins with the pushed directory or with the subtree's root, as a
    /// shell completes it. It would match nothing, and the file that was meant would be pushed.
    pub fn check_start(&self, dir: &Path, root: &str) -> Result<(), Failure> {
        let first = &self.names[0];
        let is_first = |entry: fs::DirEntry| first.matches(&entry.file_name().to_string_lossy());
        if !self.is_anchored || fs::read_dir(dir).into_iter().flatten().flatten().any(is_first) {
            return Ok(());
        }
        let real = |path: &str| fs::canonicalize(path).ok();
        let dir = fs::canonicalize(dir).ok();
        let names = Vec::from_iter(self.names.iter().map(WildMatch::pattern));
        for end in (1..names.len()).rev() {
            let start = names[..end].join("/");
            let rest = names[end..].join("/");
            let absolute = format!("/{start}");
            if absolute == root || dir.is_some() && [real(&start), real(&absolute)].contains(&dir) {
                return Err(Failure::new(format!(
                    "--exclude takes a path below the directory, without {start}: write '/{rest}'"
                )));
            }
        }
        Ok(())
    }

    /// Whether it matches a relative path or one of its ancestors.
    pub fn covers(&self, relative: &str) -> bool {
        let names: Vec<_> = relative.split('/').collect();
        let starts = if self.is_anchored { 1 } else { names.len() };
        names
            .windows(self.names.len())
            .take(starts)
            .any(|names| self.names.iter().zip(names).all(|(pattern, name)| pattern.matches(name)))
    }
}

/// Whether a relative path is a directory's bookkeeping, or lies in it.
pub(super) fn is_bookkeeping(relative: &str) -> bool {
    static PATTERNS: LazyLock<Vec<WildMatch>> =
        LazyLock::new(|| BOOKKEEPING.iter().copied().map(WildMatch::new).collect());
    relative.split('/').any(|name| PATTERNS.iter().any(|pattern| pattern.matches(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_at_any_depth_and_a_path_from_the_top() {
        for (pattern, covered, other) in [
            ("*.bak", "a/b.bak", "a/b.bak2"),
            ("tmp/", "a/tmp/b", "a/tmp2"),
            ("./tmp", "tmp/b", "a/tmp"),
            ("/a/*.key", "a/b.key", "a/c/b.key"),
            ("**/a/b", "x/a/b/c", "x/a/c/b"),
        ] {
            let parsed = Pattern::parse(pattern).unwrap();
            assert!(parsed.covers(covered) && !parsed.covers(other), "{pattern}");
        }
        for pattern in ["", "/", "../a", "a/**/b", "*.sw[po]", "*.{a,b}", "!keep", "*.a,*.b"] {
            assert!(Pattern::parse(pattern).is_err(), "{pattern}");
        }
    }
}
