//! `SHA256SUMS` for this version's artifacts, including those of earlier runs for other targets.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::{VERSION, done};

const FILE: &str = "SHA256SUMS";
/// What follows the version in an artifact's name. A prerelease's `-rc.1` is not among them.
const KINDS: [&str; 6] = ["-bin", "-image-", "-py3-", "-1.", "_", ".tgz"];
const ENDINGS: [&str; 7] = [".tar.gz", ".cdx.json", ".tar", ".rpm", ".deb", ".tgz", ".whl"];

/// Writes the file from scratch, and returns its path.
pub fn write(out: &Path) -> Result<PathBuf> {
    let mut names = Vec::new();
    for entry in fs::read_dir(out).with_context(|| format!("cannot read {}", out.display()))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| is_artifact(name));
    names.sort();
    ensure!(!names.is_empty(), "{} has no artifact of version {VERSION}", out.display());
    let path = out.join(FILE);
    let file = File::create(&path).with_context(|| format!("cannot write {}", path.display()))?;
    done(Command::new("sha256sum").args(names).current_dir(out).stdout(file), "sha256sum")?;
    Ok(path)
}

/// Verifies the artifacts as an operator does.
pub fn check(out: &Path) -> Result<()> {
    let mut command = Command::new("sha256sum");
    done(command.args(["--check", "--strict", FILE]).current_dir(out), "sha256sum --check")
}

fn is_artifact(name: &str) -> bool {
    let rest = name.strip_prefix("oxkeeper-").or_else(|| name.strip_prefix("oxkeeper_"));
    let Some(rest) = rest.and_then(|rest| rest.strip_prefix(VERSION)) else { return false };
    KINDS.iter().any(|kind| rest.starts_with(kind))
        && ENDINGS.iter().any(|ending| rest.ends_with(ending))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn all_targets_of_this_version_are_listed_and_nothing_else() {
        let temp = tempfile::TempDir::new().unwrap();
        let out = temp.path();
        let name = |end: &str| format!("oxkeeper{}", end.replace('V', VERSION));
        let ours = ["-V-1.aarch64.rpm", "-V-bin.tar.gz", "-V.tgz", "_V_amd64.deb"].map(name);
        let others = ["-V-rc.1-bin.tar.gz", "-V1.tgz", "-V-bin", "-V.tgz.asc"].map(name);
        for file in ours.iter().chain(&others) {
            fs::write(out.join(file), file).unwrap();
            write(out).unwrap();
        }
        let sums = fs::read_to_string(out.join(FILE)).unwrap();
        let listed: Vec<String> = sums.lines().map(|line| line[66..].to_owned()).collect();
        assert_eq!(listed, ours);
        check(out).unwrap();
        fs::write(out.join(&ours[0]), "damaged").unwrap();
        assert!(check(out).is_err());
    }
}
