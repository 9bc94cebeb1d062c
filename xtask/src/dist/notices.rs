//! The licence texts of the packages that are part of the program, which most of them ask for.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::dependencies::Dependencies;

const INTRODUCTION: &str = "\
The program oxkeeper contains the packages below. Each is named with its licence and the texts
that it comes with. Oxkeeper's own licence is in the file LICENSE.
";

/// All texts in one.
pub fn text(dependencies: &Dependencies) -> Result<String> {
    let mut out = INTRODUCTION.to_owned();
    for package in &dependencies.crates {
        let name = format!("{} {}", package.name, package.version);
        let licence = package.license.as_deref().unwrap_or("not named");
        let line = "-".repeat(78);
        let _ = write!(out, "\n{line}\n{name}: {licence}\n{line}\n");
        let folder = package.manifest_path.parent().context("a manifest has no folder")?;
        for file in licence_files(folder.as_std_path())? {
            let bytes =
                fs::read(&file).with_context(|| format!("cannot read {}", file.display()))?;
            let _ = write!(out, "\n{}\n", String::from_utf8_lossy(&bytes).trim_end());
        }
    }
    Ok(out + &dependencies.console_notices)
}

fn licence_files(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries =
        fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?;
    let is_licence = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_uppercase();
        let known = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE", "UNLICENSE"];
        path.is_file() && known.iter().any(|start| name.starts_with(start))
    };
    let mut files: Vec<PathBuf> =
        entries.filter_map(|entry| Some(entry.ok()?.path())).filter(is_licence).collect();
    files.sort();
    Ok(files)
}
