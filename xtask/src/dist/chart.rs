//! The Helm chart as an archive.

use std::path::{Path, PathBuf};

use anyhow::Result;
use testkit::java::interop_dir;
use xshell::{Shell, cmd};

use super::VERSION;
use super::optional::has_or_skip;

/// `None` without Helm.
pub fn pack(sh: &Shell, out: &Path) -> Result<Option<PathBuf>> {
    let mut helm = interop_dir().join("deploy/bin/helm");
    if !helm.is_file() {
        if !has_or_skip(sh, "helm", "kazoo deploy", "the Helm chart")? {
            return Ok(None);
        }
        helm = PathBuf::from("helm");
    }
    let versions = ["--version", VERSION, "--app-version", VERSION];
    cmd!(sh, "{helm} package deploy/helm/oxkeeper {versions...} --destination {out}").run()?;
    Ok(Some(out.join(format!("oxkeeper-{VERSION}.tgz"))))
}
