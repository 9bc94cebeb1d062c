//! `SHA256SUMS` for this version's artifacts, including those of earlier runs for other targets.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use super::VERSION;

const FILE: &str = "SHA256SUMS";
/// What follows the version in an artifact's name. A prerelease's `-rc.1` is not among them.
const KINDS: [&str; 6] = ["-bin", "-image-", "-py3-", "-1.", "_", ".tgz"];
const ENDINGS: [&str; 8] =
    [".tar.gz", ".cdx.json", ".profdata.xz", ".tar", ".rpm", ".deb", ".tgz", ".whl"];

/// Writes the file from scratch, and returns its path.
pub fn write(sh: &Shell, out: &Path) -> Result<PathBuf> {
    let _in_out = sh.push_dir(out);
    let paths = sh.read_dir(out)?;
    let names = paths.iter().filter_map(|path| path.file_name()?.to_str());
    let mut names = Vec::from_iter(names.filter(|name| is_artifact(name)));
    names.sort_unstable();
    ensure!(!names.is_empty(), "{} has no artifact of version {VERSION}", out.display());
    sh.write_file(FILE, cmd!(sh, "sha256sum {names...}").read()? + "\n")?;
    Ok(out.join(FILE))
}

/// Verifies the artifacts as an operator does.
pub fn check(sh: &Shell, out: &Path) -> Result<()> {
    let _in_out = sh.push_dir(out);
    Ok(cmd!(sh, "sha256sum --check --strict {FILE}").run()?)
}

fn is_artifact(name: &str) -> bool {
    let rest = name.strip_prefix("oxkeeper-").or_else(|| name.strip_prefix("oxkeeper_"));
    let Some(rest) = rest.and_then(|rest| rest.strip_prefix(VERSION)) else { return false };
    KINDS.iter().any(|kind| rest.starts_with(kind))
        && ENDINGS.iter().any(|ending| rest.ends_with(ending))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn all_targets_of_this_version_are_listed_and_nothing_else() {
        let temp = tempfile::TempDir::new().unwrap();
        let (sh, out) = (&Shell::new().unwrap(), temp.path());
        let name = |end: &str| format!("oxkeeper{}", end.replace('V', VERSION));
        let ours =
            ["-V-1.aarch64.rpm", "-V-bin.profdata.xz", "-V-bin.tar.gz", "-V.tgz", "_V_amd64.deb"]
                .map(name);
        let others = ["-V-rc.1-bin.tar.gz", "-V1.tgz", "-V-bin", "-V.tgz.asc"].map(name);
        for file in ours.iter().chain(&others) {
            fs::write(out.join(file), file).unwrap();
            write(sh, out).unwrap();
        }
        let sums = fs::read_to_string(out.join(FILE)).unwrap();
        let listed: Vec<String> = sums.lines().map(|line| line[66..].to_owned()).collect();
        assert_eq!(listed, ours);
        check(sh, out).unwrap();
        fs::write(out.join(&ours[0]), "damaged").unwrap();
        assert!(check(sh, out).is_err());
    }
}
