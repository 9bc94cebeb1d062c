//! The files of a page in `docs/development/benchmarks` whose results are merged over several runs.

use std::path::PathBuf;
use std::{fs, io};

use anyhow::{Context, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;
use testkit::java::workspace_root;

/// The recorded results; none if there is no file.
pub fn read<T: DeserializeOwned + Default>(name: &str) -> Result<T> {
    let path = path(name, "json");
    match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(T::default()),
        read => serde_json::from_slice(&read?)
            .with_context(|| format!("cannot add to {}; choose another --name", path.display())),
    }
}

pub fn write(name: &str, results: &impl Serialize, markdown: &str) -> Result<()> {
    fs::write(path(name, "json"), serde_json::to_string_pretty(results)? + "\n")?;
    Ok(fs::write(path(name, "md"), markdown)?)
}

pub fn path(name: &str, extension: &str) -> PathBuf {
    workspace_root().join("docs/development/benchmarks").join(format!("{name}.{extension}"))
}
