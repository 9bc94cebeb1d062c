//! Profile-guided optimization (PGO) of the program that is shipped and benchmarked.
//!
//! An instrumented build runs the [`workload`]; the final build is compiled with its profile.

pub mod workload;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use testkit::io_threads;
use testkit::java::{target_dir, workspace_root};
use xshell::{Cmd, Shell, cmd};

use crate::dist::{PROFILE, cargo_rustc, cross};
use crate::process::shell;

/// Builds what has changed since the last time, and returns the program.
pub fn build() -> Result<PathBuf> {
    optimize(&train(&shell()?)?)
}

/// Where the profile with which `program` was optimized is kept.
pub fn profile_of(program: &Path) -> PathBuf {
    let mut name = program.as_os_str().to_owned();
    name.push(".profdata");
    name.into()
}

fn folder() -> PathBuf {
    target_dir().join("pgo")
}

/// Makes a new profile, unless the last one is of these sources.
fn train(sh: &Shell) -> Result<PathBuf> {
    let host = cmd!(sh, "rustc --print host-tuple").read()?;
    let merger = merger(sh, &host)?;
    let (counts, profile) = (folder().join("counts"), folder().join("oxkeeper.profdata"));
    eprintln!("PGO 1/3: building the instrumented program");
    // It runs on this machine only, so this machine's linker will do.
    let command = cargo_rustc(sh, PROFILE, &host);
    let instrumented =
        compile(command, &host, &folder().join("instrumented"), ("generate", &counts))?;
    let xtask = std::env::current_exe()?;
    if modified(&profile) < modified(&instrumented).max(modified(&xtask)) {
        eprintln!("PGO 2/3: running the training workload");
        sh.remove_path(&counts)?;
        cmd!(sh, "{xtask} pgo-workload")
            .env("OXKEEPER_BIN", instrumented)
            .env_remove("LLVM_PROFILE_FILE")
            .env_remove(io_threads::VARIABLE)
            .run()?;
        cmd!(sh, "{merger} merge -o {profile} {counts}").run()?;
    }
    Ok(profile)
}

/// Builds the program. No two training runs give the same profile, so a copy is kept beside it.
pub fn optimize(profile: &Path) -> Result<PathBuf> {
    eprintln!("PGO 3/3: building the optimized program");
    let sh = shell()?;
    let bytes = sh.read_binary_file(profile)?;
    let host = cmd!(sh, "rustc --print host-tuple").read()?;
    // mimalloc has the time of its compilation in a message.
    let command = cross::rustc_for_old_glibc(&sh, PROFILE, &host)?.env("SOURCE_DATE_EPOCH", "0");
    // Cargo goes by the file's time, and would take an older profile for the one that it has used.
    let used = folder().join("used.profdata");
    if sh.read_binary_file(&used).ok().as_ref() != Some(&bytes) {
        sh.write_file(&used, &bytes)?;
    }
    let program = compile(command, &host, &folder().join("final"), ("use", &used))?;
    cross::check_glibc(&sh, &program)?;
    sh.write_file(profile_of(&program), bytes)?;
    Ok(program)
}

/// Generates or uses a profile. With a target named, build scripts and macros are left alone.
fn compile(
    command: Cmd<'_>,
    host: &str,
    folder: &Path,
    (verb, path): (&str, &Path),
) -> Result<PathBuf> {
    let given = std::env::var("RUSTFLAGS").unwrap_or_default();
    let mut flags: Vec<String> = given.split_whitespace().map(str::to_owned).collect();
    flags.push(format!("-Cprofile-{verb}={}", path.display()));
    // Panic messages have the paths of the sources. The last match applies.
    for (local, name) in [(&*workspace_root(), "."), (&*cargo_home()?, "cargo"), (folder, "target")]
    {
        flags.push(format!("--remap-path-prefix={}={name}", local.display()));
    }
    let flags = flags.join("\x1f");
    command.env("CARGO_TARGET_DIR", folder).env("CARGO_ENCODED_RUSTFLAGS", flags).run()?;
    Ok(folder.join(host).join(PROFILE).join("oxkeeper"))
}

fn cargo_home() -> Result<PathBuf> {
    let given = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    given.or_else(|| Some(std::env::home_dir()?.join(".cargo"))).context("set CARGO_HOME")
}

/// `llvm-profdata` has to be of the compiler's own LLVM.
fn merger(sh: &Shell, host: &str) -> Result<PathBuf> {
    let sysroot = cmd!(sh, "rustc --print sysroot").read()?;
    let merger = Path::new(&sysroot).join("lib/rustlib").join(host).join("bin/llvm-profdata");
    if !merger.exists() {
        // If it fails, the error below explains what to do.
        let _ = cmd!(sh, "rustup component add llvm-tools").run();
    }
    ensure!(
        merger.exists(),
        "{} is not there: install Rust's llvm-tools, or pass --no-pgo",
        merger.display()
    );
    Ok(merger)
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|file| file.modified()).ok()
}
