//! The packages that Cargo knows.

use anyhow::Result;
use cargo_metadata::{MetadataCommand, Package};
use testkit::java::workspace_root;

/// All packages of the lock file.
pub fn packages() -> Result<Vec<Package>> {
    Ok(MetadataCommand::new().current_dir(workspace_root()).exec()?.packages)
}

/// The packages of this workspace.
pub fn ours() -> Result<Vec<Package>> {
    Ok(MetadataCommand::new().current_dir(workspace_root()).no_deps().exec()?.packages)
}
