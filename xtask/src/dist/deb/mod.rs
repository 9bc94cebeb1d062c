//! The Debian package.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use tempfile::TempDir;
use xshell::{Shell, cmd};

use super::optional::run_or_skip;
use super::{ANONYMOUS, VERSION};

const MAINTAINER_SCRIPTS: [&str; 4] = ["preinst", "postinst", "prerm", "postrm"];

#[cfg(all(test, target_os = "linux"))]
mod tests;

/// Makes the package from the `files` of [`super::layout`], and returns its path.
pub fn pack(sh: &Shell, files: &Path, out: &Path, processor: &str) -> Result<PathBuf> {
    let architecture = architecture(processor)?;
    let temp = TempDir::new()?;
    let control = temp.path().join("control");
    describe(&control, architecture)?;
    for script in MAINTAINER_SCRIPTS {
        sh.copy_file(Path::new("packaging/deb").join(script), &control)?;
    }

    let _in_temp = sh.push_dir(temp.path());
    sh.write_file("debian-binary", "2.0\n")?;
    for (part, archive) in [(files, "data.tar.gz"), (control.as_path(), "control.tar.gz")] {
        // The modes must not depend on the umask of the checkout.
        cmd!(sh, "tar {ANONYMOUS...} --mode=u=rwX,go=rX -czf {archive} -C {part} .").run()?;
    }
    let package = out.join(format!("oxkeeper_{VERSION}_{architecture}.deb"));
    sh.remove_path(&package)?;
    // The order is part of the format.
    cmd!(sh, "ar rcDS {package} debian-binary control.tar.gz data.tar.gz").run()?;
    Ok(package)
}

/// Installs, upgrades and purges the package on three hosts made of namespaces.
pub fn check_under_systemd(sh: &Shell, package: &Path) -> Result<()> {
    let script = cmd!(sh, "packaging/deb/tests/run.sh {package}");
    run_or_skip(script, "the test of the Debian package under systemd").map(drop)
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
