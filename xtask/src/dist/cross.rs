//! Builds for other systems than this one: an old glibc, another processor.
//!
//! Zig is the C compiler and the linker, through `cargo-zigbuild`: it brings the headers and symbol
//! versions of every glibc.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use testkit::process::{four_letter_word, free_port, loopback};
use xshell::{Cmd, Shell, cmd};

use super::{python_tools, rustc};
use crate::process::Running;

/// The oldest glibc that the distributed program runs on, that of RHEL 7.
const GLIBC: [u32; 2] = [2, 17];
/// Both are published by their makers as Python packages.
const TOOLS: [&str; 2] = ["ziglang==0.15.2", "cargo-zigbuild==0.24.1"];
/// An emulated debug build on a busy machine is slow.
const EMULATED_START_TIMEOUT: Duration = Duration::from_secs(120);

/// Rust's name for Linux with glibc on this machine's processor.
pub fn host_target() -> String {
    format!("{}-unknown-linux-gnu", env::consts::ARCH)
}

/// Apart from ordinary builds, which another C compiler would invalidate.
pub fn target_dir() -> PathBuf {
    testkit::java::target_dir().join("cross")
}

/// Builds the program so that it needs no newer glibc than [`GLIBC`].
pub fn rustc_for_old_glibc<'a>(sh: &'a Shell, profile: &str, target: &str) -> Result<Cmd<'a>> {
    add_target(sh, target)?;
    let bin = python_tools(sh, &target_dir().join("tools"), &TOOLS)?;
    let target = format!("{target}.{}.{}", GLIBC[0], GLIBC[1]);
    Ok(rustc(sh, &bin.join("cargo-zigbuild"), profile, &target)
        .env("CARGO_ZIGBUILD_PYTHON_PATH", bin.join("python3"))
        .env("CARGO_TARGET_DIR", target_dir()))
}

/// Installs Rust's standard library for `target` if it is missing.
pub fn add_target(sh: &Shell, target: &str) -> Result<()> {
    let libraries = cmd!(sh, "rustc --print target-libdir --target {target}").read()?;
    if !Path::new(&libraries).is_dir() {
        cmd!(sh, "rustup target add {target}").run()?;
    }
    Ok(())
}

/// Fails unless the program is linked dynamically and needs no newer glibc than [`GLIBC`].
pub fn check_glibc(sh: &Shell, program: &Path) -> Result<()> {
    let needed = newest_glibc(&cmd!(sh, "readelf --version-info {program}").read()?);
    let needed = needed.with_context(|| format!("{} does not load glibc", program.display()))?;
    ensure!(needed[..] <= GLIBC[..], "{} needs glibc {needed:?}, not {GLIBC:?}", program.display());
    Ok(())
}

fn newest_glibc(version_info: &str) -> Option<Vec<u32>> {
    let versions = version_info.split_whitespace().filter_map(|word| word.strip_prefix("GLIBC_"));
    // GLIBC_ABI_DT_RELR and the like are features of recent releases.
    let numbers =
        |version: &str| version.split('.').map(|n| n.parse().unwrap_or(u32::MAX)).collect();
    versions.map(numbers).max()
}

/// Stores a node on a server built for another processor, with QEMU and Debian's `libc6-*-cross`.
pub fn check_emulated(sh: &Shell, program: &Path, processor: &str) -> Result<()> {
    let emulated = || cmd!(sh, "qemu-{processor} -L /usr/{processor}-linux-gnu {program}");
    let (folder, address) = (TempDir::new()?, loopback(free_port()?));
    let config = folder.path().join("zoo.cfg");
    let settings = format!(
        "dataDir={}\nclientPort={}\nclientPortAddress=localhost\nadmin.enableServer=false\n",
        folder.path().display(),
        address.port()
    );
    sh.write_file(&config, settings)?;
    let server = Command::from(emulated().arg("server").arg(config)).stdout(Stdio::null()).spawn();
    let mut server = Running(server.with_context(|| format!("cannot run qemu-{processor}"))?);
    let serves = || {
        four_letter_word(address, "srvr", Duration::from_secs(5))
            .is_ok_and(|text| text.contains("Mode"))
    };
    // The shell below reports a server that has not started.
    let _ = testkit::poll::holds_within(EMULATED_START_TIMEOUT, || {
        serves() || !matches!(server.0.try_wait(), Ok(None))
    });
    emulated().args(["cli", "-server", &address.to_string(), "create", "/checked"]).run()?;
    println!("dist: started and asked {} under qemu-{processor}", program.display());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn glibc_versions_are_compared_as_numbers() {
        let listing =
            "0x10: Name: GLIBC_2.2.5 Flags: none\n0x20: Name: GLIBC_2.17\nName: GLIBC_2.9";
        assert_eq!(newest_glibc(listing), Some(vec![2, 17]));
        assert_eq!(newest_glibc("No version information found in this file."), None);
    }

    #[test]
    fn a_program_for_this_machine_needs_too_new_a_glibc() {
        let error = check_glibc(&Shell::new().unwrap(), &env::current_exe().unwrap()).unwrap_err();
        assert!(error.to_string().contains("needs glibc"), "{error}");
    }
}
