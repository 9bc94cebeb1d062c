//! The Helm chart as an archive.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Result;
use testkit::java::interop_dir;

use super::optional::has_or_skip;
use super::{VERSION, done};

/// `None` without Helm.
pub fn pack(root: &Path, out: &Path) -> Result<Option<PathBuf>> {
    let mut program = interop_dir().join("deploy/bin/helm");
    if !program.is_file() {
        if !has_or_skip("helm", "kazoo deploy", "the Helm chart")? {
            return Ok(None);
        }
        program = PathBuf::from("helm");
    }
    let mut helm = Command::new(program);
    helm.arg("package").arg(root.join("deploy/helm/oxkeeper"));
    helm.args(["--version", VERSION, "--app-version", VERSION, "--destination"]).arg(out);
    done(helm.stdout(Stdio::null()), "helm package")?;
    Ok(Some(out.join(format!("oxkeeper-{VERSION}.tgz"))))
}
