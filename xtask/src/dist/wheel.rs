//! The Python wheel: the program as a script of the environment, and `packaging/python`.
//!
//! `maturin` would compile a program of its own. This packs the one that all other artifacts have.

use std::path::{Path, PathBuf};

use anyhow::Result;
use tempfile::TempDir;
use testkit::java::target_dir;
use xshell::{Shell, cmd};

use super::{System, VERSION, copy_files, cross, python_tools};

const PACKER: &str = "wheel==0.48.0";
/// What the tests of the package and the guide's examples need.
const TEST_TOOLS: [&str; 2] = ["pytest==9.2.0", "kazoo==2.11.0"];

/// Packs the program of the assembled distribution in `folder`.
pub(super) fn pack(sh: &Shell, folder: &Path, out: &Path, system: &System) -> Result<PathBuf> {
    let program = folder.join("lib").join(system.program);
    let tag = format!("py3-none-{}", platform(sh, system, &program));
    let temp = TempDir::new()?;
    let files = temp.path();
    let scripts = sh.create_dir(files.join(format!("oxkeeper-{VERSION}.data/scripts")))?;
    let info = files.join(format!("oxkeeper-{VERSION}.dist-info"));
    for ending in ["py", "typed"] {
        copy_files(sh, Path::new("packaging/python/oxkeeper"), &files.join("oxkeeper"), ending)?;
    }
    sh.copy_file(&program, scripts)?;
    for name in ["LICENSE", "THIRD-PARTY.txt"] {
        sh.copy_file(folder.join(name), sh.create_dir(info.join("licenses"))?)?;
    }
    for (name, text) in [
        ("METADATA", metadata()),
        (
            "WHEEL",
            format!("Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\nTag: {tag}\n"),
        ),
        ("entry_points.txt", "[pytest11]\noxkeeper = oxkeeper.pytest_plugin\n".to_owned()),
    ] {
        sh.write_file(info.join(name), text)?;
    }
    let bin = python_tools(sh, &target_dir().join("wheel"), &[PACKER])?;
    cmd!(sh, "{bin}/wheel pack {files} --dest-dir {out}").run()?;
    Ok(out.join(format!("oxkeeper-{VERSION}-{tag}.whl")))
}

/// A program that needs a later glibc than 2.17 claims no portability.
fn platform(sh: &Shell, system: &System, program: &Path) -> String {
    if system.is_windows() {
        "win_amd64".to_owned()
    } else if cross::check_glibc(sh, program).is_ok() {
        format!("manylinux2014_{}", system.processor())
    } else {
        format!("linux_{}", system.processor())
    }
}

fn metadata() -> String {
    format!(
        "Metadata-Version: 2.4
Name: oxkeeper
Version: {VERSION}
Summary: A ZooKeeper-compatible server in one program, with fixtures for pytest
License-Expression: {}
License-File: LICENSE
License-File: THIRD-PARTY.txt
Requires-Python: >=3.9
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
",
        env!("CARGO_PKG_LICENSE")
    )
}

/// Installs the wheel into a new environment, and runs the package's tests and the guide's there.
pub(super) fn check(sh: &Shell, wheel: &Path) -> Result<()> {
    let temp = TempDir::new()?;
    let bin = python_tools(sh, temp.path(), &TEST_TOOLS)?;
    cmd!(sh, "{bin}/pip install --quiet --disable-pip-version-check --no-index {wheel}").run()?;
    cmd!(sh, "{bin}/oxkeeper version").run()?;
    cmd!(sh, "{bin}/pytest --quiet -p no:cacheprovider packaging/python/tests examples/python")
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .run()?;
    Ok(())
}
