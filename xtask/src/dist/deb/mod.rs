//! The Debian package: the same files where Debian's zookeeper package has them, with a service.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;

use super::{VERSION, copy, copy_files, done};

const SCRIPTS: &str = "usr/share/zookeeper/bin";
const DOCS: &str = "usr/share/doc/oxkeeper";
const CONF: &str = "etc/zookeeper/conf";
const MAINTAINER_SCRIPTS: [&str; 4] = ["preinst", "postinst", "prerm", "postrm"];

#[cfg(all(test, target_os = "linux"))]
mod tests;

/// Makes the package from the assembled distribution; its path.
pub fn pack(root: &Path, distribution: &Path, out: &Path, processor: &str) -> Result<PathBuf> {
    let architecture = architecture(processor)?;
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    let sources = root.join("packaging/deb");
    let data = temp.path().join("data");
    fill(&data, distribution, &sources)?;
    let control = temp.path().join("control");
    describe(&control, architecture)?;
    for script in MAINTAINER_SCRIPTS {
        copy(&sources.join(script), &control.join(script))?;
    }

    fs::write(temp.path().join("debian-binary"), "2.0\n")?;
    for part in [&data, &control] {
        let mut tar = Command::new("tar");
        tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
        // Whatever the umask of the checkout was.
        tar.args(["--mode=u=rwX,go=rX", "-czf"]).arg(part.with_extension("tar.gz"));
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

/// The name of a processor in Debian and in container images.
pub fn architecture(processor: &str) -> Result<&'static str> {
    match processor {
        "x86_64" => Ok("amd64"),
        "aarch64" => Ok("arm64"),
        other => bail!("no name of Debian's is known for the processor {other}"),
    }
}

/// Lays out the files below `data` as they will be on the machine.
fn fill(data: &Path, distribution: &Path, sources: &Path) -> Result<()> {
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
    configure(distribution, &data.join(CONF).join("zoo.cfg"))?;
    copy_files(&distribution.join("docs"), &data.join(DOCS).join("docs"), "md")?;
    copy_files(&distribution.join("docs"), &data.join(DOCS).join("docs"), "png")?;
    copy(&distribution.join("LICENSE"), &data.join(DOCS).join("copyright"))?;
    for name in ["README.md", "CHANGELOG.md", "THIRD-PARTY.txt"] {
        copy(&distribution.join(name), &data.join(DOCS).join(name))?;
    }
    Ok(())
}

/// The sample, with the data where Debian keeps it.
fn configure(distribution: &Path, to: &Path) -> Result<()> {
    let sample = fs::read_to_string(distribution.join("conf/zoo_sample.cfg"))?;
    let lines = sample.lines().filter(|line| !line.contains("copy it to zoo.cfg"));
    let mut text = String::new();
    // The remark about /tmp stands right before the folder, and goes with it.
    for block in lines.collect::<Vec<_>>().join("\n").trim_start().split("\n\n") {
        match block.contains("dataDir=/tmp/zookeeper") {
            true => {
                text += "# Where snapshots and, without dataLogDir, transaction logs are kept.\n\
                             dataDir=/var/lib/zookeeper"
            }
            false => text += block.trim_end(),
        }
        text += "\n\n";
    }
    ensure!(text.contains("dataDir=/var/lib/zookeeper"), "the sample configuration has no dataDir");
    fs::write(to, text.trim_end().to_owned() + "\n").context("cannot write zoo.cfg")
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
    let files = ["zoo.cfg", "zookeeper-env.sh"].map(|name| format!("/{CONF}/{name}\n"));
    fs::write(control.join("conffiles"), files.concat())?;
    Ok(())
}
