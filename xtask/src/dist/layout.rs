//! The files of the Debian package and of the RPM, where Debian's zookeeper package has them.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::{copy, copy_files, copy_manual};

const SCRIPTS: &str = "usr/share/zookeeper/bin";
const DOCS: &str = "usr/share/doc/oxkeeper";
pub const CONF: &str = "etc/zookeeper/conf";
/// The installation scripts of both packages read it.
pub const SETUP: &str = "usr/share/zookeeper/package-setup.sh";

/// Lays out the files below `data` as they will be on the machine.
pub fn fill(root: &Path, distribution: &Path, data: &Path) -> Result<()> {
    let sources = root.join("packaging/common");
    for folder in ["usr/bin", "usr/lib/systemd/system", SCRIPTS, DOCS, CONF] {
        let folder = data.join(folder);
        fs::create_dir_all(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
    }
    copy(&distribution.join("lib/oxkeeper"), &data.join("usr/bin/oxkeeper"))?;
    copy_files(&distribution.join("bin"), &data.join(SCRIPTS), "sh")?;
    // Relative, so that the scripts find it in an unpacked tree too.
    symlink("../../../etc/zookeeper/conf", data.join("usr/share/zookeeper/conf"))?;
    let unit = "usr/lib/systemd/system/zookeeper.service";
    copy(&sources.join("zookeeper.service"), &data.join(unit))?;
    copy(&sources.join("zookeeper-env.sh"), &data.join(CONF).join("zookeeper-env.sh"))?;
    copy(&sources.join("package-setup.sh"), &data.join(SETUP))?;
    configure(distribution, &data.join(CONF).join("zoo.cfg"))?;
    copy_manual(distribution, &data.join(DOCS))?;
    copy(&distribution.join("LICENSE"), &data.join(DOCS).join("copyright"))?;
    copy(&distribution.join("THIRD-PARTY.txt"), &data.join(DOCS).join("THIRD-PARTY.txt"))
}

/// The sample, with the data where Debian keeps it.
fn configure(distribution: &Path, to: &Path) -> Result<()> {
    let sample = fs::read_to_string(distribution.join("conf/zoo_sample.cfg"))?;
    let lines = sample.lines().filter(|line| !line.contains("copy it to zoo.cfg"));
    let mut text = String::new();
    // The remark about /tmp stands right before the folder, and goes with it.
    for block in lines.collect::<Vec<_>>().join("\n").trim_start().split("\n\n") {
        if block.contains("dataDir=/tmp/zookeeper") {
            text += "# Where snapshots and, without dataLogDir, transaction logs are kept.\n\
                             dataDir=/var/lib/zookeeper"
        } else {
            text += block.trim_end()
        }
        text += "\n\n";
    }
    ensure!(text.contains("dataDir=/var/lib/zookeeper"), "the sample configuration has no dataDir");
    fs::write(to, text.trim_end().to_owned() + "\n").context("cannot write zoo.cfg")
}
