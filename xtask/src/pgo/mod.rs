//! Profile-guided optimization (PGO) of the program that is shipped and benchmarked.
//!
//! An instrumented build runs the [`workload`]; the final build is compiled with its profile.

pub mod workload;

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use testkit::io_threads;
use testkit::java::{target_dir, workspace_root};

use crate::dist::{PROFILE, cargo_rustc, cross, done};

/// Builds what has changed since the last time, and returns the program.
pub fn build() -> Result<PathBuf> {
    train()?;
    optimize("HEAD")
}

/// Where [`train`] writes the profile and [`optimize`] reads it.
pub fn profile() -> PathBuf {
    folder().join("oxkeeper.profdata")
}

fn folder() -> PathBuf {
    target_dir().join("pgo")
}

/// Makes a new profile, unless the last one is of these sources.
pub fn train() -> Result<()> {
    let host = rustc_print("host-tuple")?;
    let merger = merger(&host)?;
    let (counts, profile) = (folder().join("counts"), profile());
    eprintln!("PGO 1/3: building the instrumented program");
    // It runs on this machine only, so this machine's linker will do.
    let command = cargo_rustc(PROFILE, &host);
    let instrumented =
        compile(command, &host, &folder().join("instrumented"), ("generate", &counts))?;
    if modified(&profile) < modified(&instrumented).max(modified(&std::env::current_exe()?)) {
        eprintln!("PGO 2/3: running the training workload");
        if counts.exists() {
            fs::remove_dir_all(&counts).context("cannot remove the last counts")?;
        }
        let mut training = xtask_with(&instrumented, ["pgo-workload"])?;
        training.env_remove("LLVM_PROFILE_FILE").env_remove(io_threads::VARIABLE);
        done(&mut training, "the training workload")?;
        let mut merge = Command::new(merger);
        done(merge.args(["merge", "-o"]).arg(&profile).arg(&counts), "llvm-profdata")?;
    }
    Ok(())
}

/// Builds the program, with `commit` in its version. The same sources, profile and compiler give
/// the same bytes.
pub fn optimize(commit: &str) -> Result<PathBuf> {
    eprintln!("PGO 3/3: building the optimized program");
    let host = rustc_print("host-tuple")?;
    let mut command = cross::rustc_for_old_glibc(PROFILE, &host)?;
    // mimalloc has the time of its compilation in a message.
    command.env("OXKEEPER_BUILD_COMMIT", commit).env("SOURCE_DATE_EPOCH", "0");
    let program = compile(command, &host, &folder().join("final"), ("use", &profile()))?;
    cross::check_glibc(&program)?;
    Ok(program)
}

/// Another run of xtask, for which `program` is Oxkeeper.
pub fn xtask_with(program: &Path, args: impl IntoIterator<Item: AsRef<OsStr>>) -> Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(args).env("OXKEEPER_BIN", program);
    Ok(command)
}

/// Generates or uses a profile. With a target named, build scripts and macros are left alone.
fn compile(
    mut command: Command,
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
    command.env("CARGO_TARGET_DIR", folder).env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    done(&mut command, "cargo rustc")?;
    Ok(folder.join(host).join(PROFILE).join("oxkeeper"))
}

fn cargo_home() -> Result<PathBuf> {
    let given = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    given.or_else(|| Some(std::env::home_dir()?.join(".cargo"))).context("set CARGO_HOME")
}

/// `llvm-profdata` has to be of the compiler's own LLVM.
fn merger(host: &str) -> Result<PathBuf> {
    let tools = Path::new(&rustc_print("sysroot")?).join("lib/rustlib").join(host).join("bin");
    let merger = tools.join("llvm-profdata");
    if !merger.exists() {
        // If it fails, the error below explains what to do.
        let _ = Command::new("rustup").args(["component", "add", "llvm-tools"]).status();
    }
    ensure!(
        merger.exists(),
        "{} is not there: install Rust's llvm-tools, or pass --no-pgo",
        merger.display()
    );
    Ok(merger)
}

fn rustc_print(what: &str) -> Result<String> {
    let output = Command::new("rustc").args(["--print", what]).output();
    let output = output.context("cannot run rustc")?;
    ensure!(output.status.success(), "rustc does not tell its {what}");
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|file| file.modified()).ok()
}
