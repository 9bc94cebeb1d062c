//! The Python wheel: the program as a script of the environment, and `packaging/python`.
//!
//! `maturin` would compile a program of its own. This packs the one that all other artifacts have.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use tempfile::TempDir;
use testkit::java::target_dir;

use super::{System, VERSION, copy, copy_files, cross, done, python_tools};

const PACKER: &str = "wheel==0.48.0";
/// What the tests of the package and the guide's examples need.
const TEST_TOOLS: [&str; 2] = ["pytest==9.2.0", "kazoo==2.11.0"];

/// Packs the program of the assembled distribution in `folder`.
pub(super) fn pack(root: &Path, folder: &Path, out: &Path, system: &System) -> Result<PathBuf> {
    let program = folder.join("lib").join(system.program);
    let tag = format!("py3-none-{}", platform(system, &program));
    let files = TempDir::new().context("cannot make a temporary folder")?;
    let package = files.path().join("oxkeeper");
    let scripts = files.path().join(format!("oxkeeper-{VERSION}.data/scripts"));
    let info = files.path().join(format!("oxkeeper-{VERSION}.dist-info"));
    for dir in [&scripts, &info.join("licenses")] {
        fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
    }
    for ending in ["py", "typed"] {
        copy_files(&root.join("packaging/python/oxkeeper"), &package, ending)?;
    }
    copy(&program, &scripts.join(system.program))?;
    for name in ["LICENSE", "THIRD-PARTY.txt"] {
        copy(&folder.join(name), &info.join("licenses").join(name))?;
    }
    for (name, text) in [
        ("METADATA", metadata()),
        (
            "WHEEL",
            format!("Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\nTag: {tag}\n"),
        ),
        ("entry_points.txt", "[pytest11]\noxkeeper = oxkeeper.pytest_plugin\n".to_owned()),
    ] {
        fs::write(info.join(name), text).with_context(|| format!("cannot write {name}"))?;
    }
    let mut packer =
        Command::new(python_tools(&target_dir().join("wheel"), &[PACKER])?.join("wheel"));
    packer.arg("pack").arg(files.path()).arg("--dest-dir").arg(out).stdout(Stdio::null());
    done(&mut packer, "wheel pack")?;
    Ok(out.join(format!("oxkeeper-{VERSION}-{tag}.whl")))
}

/// A program that needs a later glibc than 2.17 claims no portability.
fn platform(system: &System, program: &Path) -> String {
    if system.is_windows() {
        "win_amd64".to_owned()
    } else if cross::check_glibc(program).is_ok() {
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
pub(super) fn check(root: &Path, wheel: &Path) -> Result<()> {
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    let bin = python_tools(temp.path(), &TEST_TOOLS)?;
    let mut pip = Command::new(bin.join("pip"));
    pip.args(["install", "--quiet", "--disable-pip-version-check", "--no-index"]).arg(wheel);
    done(&mut pip, "pip install of the wheel")?;
    done(Command::new(bin.join("oxkeeper")).arg("version"), "the program of the wheel")?;
    let mut pytest = Command::new(bin.join("pytest"));
    pytest.args(["--quiet", "-p", "no:cacheprovider", "packaging/python/tests", "examples/python"]);
    done(pytest.env("PYTHONDONTWRITEBYTECODE", "1").current_dir(root), "the tests of the wheel")
}
