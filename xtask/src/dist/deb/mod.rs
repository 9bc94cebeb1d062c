//! The Debian package.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use tempfile::TempDir;

use super::optional::run_or_skip;
use super::{VERSION, copy, done};

const MAINTAINER_SCRIPTS: [&str; 4] = ["preinst", "postinst", "prerm", "postrm"];

#[cfg(all(test, target_os = "linux"))]
mod tests;

/// Makes the package from the `files` of [`super::layout`], and returns its path.
pub fn pack(root: &Path, files: &Path, out: &Path, processor: &str) -> Result<PathBuf> {
    let architecture = architecture(processor)?;
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    let sources = root.join("packaging/deb");
    let control = temp.path().join("control");
    describe(&control, architecture)?;
    for script in MAINTAINER_SCRIPTS {
        copy(&sources.join(script), &control.join(script))?;
    }

    fs::write(temp.path().join("debian-binary"), "2.0\n")?;
    for (part, archive) in [(files, "data.tar.gz"), (control.as_path(), "control.tar.gz")] {
        let mut tar = Command::new("tar");
        tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
        // Whatever the umask of the checkout was.
        tar.args(["--mode=u=rwX,go=rX", "-czf"]).arg(temp.path().join(archive));
        done(tar.arg("-C").arg(part).arg("."), "tar")?;
    }
    let package = out.join(format!("oxkeeper_{VERSION}_{architecture}.deb"));
    if package.exists() {
        fs::remove_file(&package)?;
    }
    let mut ar = Command::new("ar");
    ar.arg("rcDS").arg(std::path::absolute(&package)?).current_dir(temp.path());
    // The order is part of the format.
    done(ar.args(["debian-binary", "control.tar.gz", "data.tar.gz"]), "ar (of binutils)")?;
    Ok(package)
}

/// Installs, upgrades and purges the package on three hosts made of namespaces.
pub fn check_under_systemd(root: &Path, package: &Path) -> Result<()> {
    let mut script = Command::new(root.join("packaging/deb/tests/run.sh"));
    run_or_skip(script.arg(package), "the test of the Debian package under systemd").map(drop)
}

/// The name of a processor in Debian and in container images.
pub fn architecture(processor: &str) -> Result<&'static str> {
    match processor {
        "x86_64" => Ok("amd64"),
        "aarch64" => Ok("arm64"),
        other => bail!("no name of Debian's is known for the processor {other}"),
    }
}

fn describe(control: &Path, architecture: &str) -> Result<()> {
    let text = format!(
        "Package: oxkeeper\n\
         Version: {VERSION}\n\
         Architecture: {architecture}\n\
         Maintainer: The Oxkeeper contributors\n\
         Section: net\n\
         Priority: optional\n\
         Depends: passwd, libc6 (>= 2.17)\n\
         Provides: zookeeper\n\
         Conflicts: zookeeper, zookeeperd\n\
         Replaces: zookeeper, zookeeperd\n\
         Description: server for the clients of Apache ZooKeeper\n \
         Oxkeeper does the job of Apache ZooKeeper as one small native program. It reads\n \
         the same configuration and data directories and needs no Java.\n"
    );
    fs::create_dir_all(control)?;
    fs::write(control.join("control"), text)?;
    Ok(())
}
