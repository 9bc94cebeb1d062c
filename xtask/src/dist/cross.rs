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

use super::{done, python_tools, rustc};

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
pub fn rustc_for_old_glibc(profile: &str, target: &str) -> Result<Command> {
    let mut command = rustc(zigbuild(target)?, profile);
    command.args(["--target", &format!("{target}.{}.{}", GLIBC[0], GLIBC[1])]);
    Ok(command)
}

/// Installs Rust's standard library for `target` if it is missing.
pub fn add_target(target: &str) -> Result<()> {
    let libraries =
        Command::new("rustc").args(["--print", "target-libdir", "--target", target]).output();
    let libraries = String::from_utf8(libraries.context("cannot run rustc")?.stdout)?;
    if !Path::new(libraries.trim()).is_dir() {
        done(Command::new("rustup").args(["target", "add", target]), "rustup target add")?;
    }
    Ok(())
}

/// `cargo-zigbuild`, after installing it and Zig if they are missing.
fn zigbuild(target: &str) -> Result<Command> {
    add_target(target)?;
    let bin = python_tools(&target_dir().join("tools"), &TOOLS)?;
    let mut command = Command::new(bin.join("cargo-zigbuild"));
    command.env("CARGO_ZIGBUILD_PYTHON_PATH", bin.join("python3"));
    command.env("CARGO_TARGET_DIR", target_dir());
    Ok(command)
}

/// Fails unless the program is linked dynamically and needs no newer glibc than [`GLIBC`].
pub fn check_glibc(program: &Path) -> Result<()> {
    let output = Command::new("readelf").arg("--version-info").arg(program).output();
    let output = output.context("cannot run readelf (of binutils)")?;
    let needed = newest_glibc(&String::from_utf8_lossy(&output.stdout));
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
pub fn check_emulated(program: &Path, processor: &str) -> Result<()> {
    let emulated = || {
        let mut command = Command::new(format!("qemu-{processor}"));
        command.arg("-L").arg(format!("/usr/{processor}-linux-gnu")).arg(program);
        command
    };
    let (folder, address) = (TempDir::new()?, loopback(free_port()?));
    let config = folder.path().join("zoo.cfg");
    let settings = format!(
        "dataDir={}\nclientPort={}\nclientPortAddress=localhost\nadmin.enableServer=false\n",
        folder.path().display(),
        address.port()
    );
    std::fs::write(&config, settings)?;
    let server = emulated().arg("server").arg(config).stdout(Stdio::null()).spawn();
    let mut server =
        server.with_context(|| format!("cannot run qemu-{processor} (of qemu-user)"))?;
    let serves = || {
        four_letter_word(address, "srvr", Duration::from_secs(5))
            .is_ok_and(|text| text.contains("Mode"))
    };
    // The shell below reports a server that has not started.
    let _ = testkit::poll::holds_within(EMULATED_START_TIMEOUT, || {
        serves() || !matches!(server.try_wait(), Ok(None))
    });
    let created = done(
        emulated().args(["cli", "-server", &address.to_string(), "create", "/checked"]),
        "the emulated shell",
    );
    // It may have ended by itself, which the shell has reported.
    let _ = server.kill();
    server.wait()?;
    created?;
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
        let error = check_glibc(&env::current_exe().unwrap()).unwrap_err();
        assert!(error.to_string().contains("needs glibc"), "{error}");
    }
}
