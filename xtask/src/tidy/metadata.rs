use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

/// A package as `cargo metadata` reports it.
#[derive(Debug, Deserialize)]
pub struct Package {
    /// Its name.
    pub name: String,
    /// Its `Cargo.toml`.
    pub manifest_path: PathBuf,
    /// Where it comes from; none for our own.
    pub source: Option<String>,
    /// The native library that it links.
    pub links: Option<String>,
    /// What it depends on.
    pub dependencies: Vec<Dependency>,
    /// Its library, programs and tests.
    pub targets: Vec<Target>,
}

/// A library, program or test of a package.
#[derive(Debug, Deserialize)]
pub struct Target {
    /// Whether the examples in its documentation are tested.
    pub doctest: bool,
}

impl Package {
    /// Whether it is part of this workspace.
    pub fn is_ours(&self) -> bool {
        self.source.is_none()
    }
}

/// One line below `[dependencies]`.
#[derive(Debug, Deserialize)]
pub struct Dependency {
    /// The package's name.
    pub name: String,
    /// `dev`, `build` or none.
    pub kind: Option<String>,
}

impl Dependency {
    /// Whether the crate itself needs it, not only its tests.
    pub fn is_normal(&self) -> bool {
        self.kind.as_deref() != Some("dev")
    }
}

#[derive(Debug, Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

/// All packages of the lock file.
pub fn read(root: &Path) -> Result<Vec<Package>> {
    let output = Command::new(crate::cargo_program())
        .args(["metadata", "--format-version", "1"])
        .current_dir(root)
        .output()
        .context("cannot run cargo metadata")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Metadata = serde_json::from_slice(&output.stdout)?;
    Ok(metadata.packages)
}
