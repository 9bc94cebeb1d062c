//! The files of the Debian package and of the RPM, where Debian's zookeeper package has them.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use anyhow::{Context, Result};

use super::{copy, copy_files, copy_manual};

const SCRIPTS: &str = "usr/share/zookeeper/bin";
const DOCS: &str = "usr/share/doc/oxkeeper";
pub const CONF: &str = "etc/zookeeper/conf";
/// The first installation copies these files to [`CONF`]. No package owns the copies, so no upgrade
/// can replace them.
pub const SAMPLES: &str = "usr/share/zookeeper/samples";
/// The installation scripts of both packages read it.
pub const SETUP: &str = "usr/share/zookeeper/package-setup.sh";

/// Lays out the files below `data` as they will be on the machine.
pub fn fill(root: &Path, distribution: &Path, data: &Path) -> Result<()> {
    let sources = root.join("packaging/common");
    for folder in ["usr/bin", "usr/lib/systemd/system", SCRIPTS, DOCS, CONF, SAMPLES] {
        let folder = data.join(folder);
        fs::create_dir_all(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
    }
    copy(&distribution.join("lib/oxkeeper"), &data.join("usr/bin/oxkeeper"))?;
    copy_files(&distribution.join("bin"), &data.join(SCRIPTS), "sh")?;
    // Relative, so that the scripts find it in an unpacked tree too.
    symlink("../../../etc/zookeeper/conf", data.join("usr/share/zookeeper/conf"))?;
    let unit = "usr/lib/systemd/system/zookeeper.service";
    copy(&sources.join("zookeeper.service"), &data.join(unit))?;
    copy(&sources.join("zookeeper-env.sh"), &data.join(SAMPLES).join("zookeeper-env.sh"))?;
    copy(&sources.join("package-setup.sh"), &data.join(SETUP))?;
    copy(&sources.join("reload.sh"), &data.join("usr/share/zookeeper/reload.sh"))?;
    configure(distribution, &data.join(SAMPLES).join("zoo.cfg"))?;
    copy_manual(distribution, &data.join(DOCS))?;
    copy(&distribution.join("LICENSE"), &data.join(DOCS).join("copyright"))?;
    copy(&distribution.join("THIRD-PARTY.txt"), &data.join(DOCS).join("THIRD-PARTY.txt"))
}

/// The sample, without the advice to copy it.
fn configure(distribution: &Path, to: &Path) -> Result<()> {
    let sample = fs::read_to_string(distribution.join("conf/zoo_sample.cfg"))?;
    let (_, settings) = sample.split_once("\n\n").context("the sample has no heading")?;
    fs::write(to, settings).context("cannot write zoo.cfg")
}
