use std::path::PathBuf;

use anyhow::Result;
use serde::Deserialize;
use xshell::Shell;

use crate::process::cargo;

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
pub fn read(sh: &Shell) -> Result<Vec<Package>> {
    let json = cargo(sh, "metadata --format-version 1").read()?;
    Ok(serde_json::from_str::<Metadata>(&json)?.packages)
}
