//! The files of the Debian package and of the RPM, where Debian's zookeeper package has them.

use std::os::unix::fs::symlink;
use std::path::Path;

use anyhow::{Context, Result};
use xshell::Shell;

use super::{copy_files, copy_manual};

const SCRIPTS: &str = "usr/share/zookeeper/bin";
const DOCS: &str = "usr/share/doc/oxkeeper";
pub const CONF: &str = "etc/zookeeper/conf";
/// The first installation copies these files to [`CONF`]. No package owns the copies, so no upgrade
/// can replace them.
pub const SAMPLES: &str = "usr/share/zookeeper/samples";
/// The installation scripts of both packages read it.
pub const SETUP: &str = "usr/share/zookeeper/package-setup.sh";

/// Lays out the files below `data` as they will be on the machine.
pub fn fill(sh: &Shell, distribution: &Path, data: &Path) -> Result<()> {
    for folder in ["usr/bin", "usr/lib/systemd/system", SCRIPTS, DOCS, CONF, SAMPLES] {
        sh.create_dir(data.join(folder))?;
    }
    sh.copy_file(distribution.join("lib/oxkeeper"), data.join("usr/bin"))?;
    copy_files(sh, &distribution.join("bin"), &data.join(SCRIPTS), "sh")?;
    // Relative, so that the scripts find it in an unpacked tree too.
    symlink("../../../etc/zookeeper/conf", data.join("usr/share/zookeeper/conf"))?;
    sh.copy_file("packaging/common/zookeeper.service", data.join("usr/lib/systemd/system"))?;
    sh.copy_file("packaging/common/zookeeper-env.sh", data.join(SAMPLES))?;
    sh.copy_file("packaging/common/package-setup.sh", data.join(SETUP))?;
    sh.copy_file("packaging/common/reload.sh", data.join("usr/share/zookeeper"))?;
    configure(sh, distribution, &data.join(SAMPLES).join("zoo.cfg"))?;
    copy_manual(sh, distribution, &data.join(DOCS))?;
    sh.copy_file(distribution.join("LICENSE"), data.join(DOCS).join("copyright"))?;
    Ok(sh.copy_file(distribution.join("THIRD-PARTY.txt"), data.join(DOCS))?)
}

/// The sample, without the advice to copy it.
fn configure(sh: &Shell, distribution: &Path, to: &Path) -> Result<()> {
    let sample = sh.read_file(distribution.join("conf/zoo_sample.cfg"))?;
    let (_, settings) = sample.split_once("\n\n").context("the sample has no heading")?;
    Ok(sh.write_file(to, settings)?)
}
