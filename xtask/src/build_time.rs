//! `cargo xtask bench-build`: the cost of the README's first command.

use std::fs;
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context, Result};
use testkit::java::workspace_root;

use crate::dist::done;
use crate::process::plain_cargo;

/// `/proc` counts CPU time in 1/100 s.
const TICKS_PER_MINUTE: f64 = 6000.0;

pub fn run() -> Result<ExitCode> {
    done(plain_cargo().args(["fetch", "--locked"]), "cargo fetch")?;
    let folder = tempfile::tempdir()?;
    let (start, cpu_before) = (Instant::now(), cpu_minutes_of_children()?);
    let mut build = plain_cargo();
    done(
        build.args(["build", "--release", "--locked", "--target-dir"]).arg(folder.path()),
        "cargo build",
    )?;
    let lock = fs::read_to_string(workspace_root().join("Cargo.lock"))?;
    println!("| Measure | Result |\n| --- | --- |");
    println!("| CPU time | {:.1} min |", cpu_minutes_of_children()? - cpu_before);
    println!("| elapsed time | {:.1} min |", start.elapsed().as_secs_f64() / 60.0);
    println!("| packages in `Cargo.lock` | {} |", lock.matches("[[package]]").count());
    Ok(ExitCode::SUCCESS)
}

/// `cutime` and `cstime` of proc_pid_stat(5).
fn cpu_minutes_of_children() -> Result<f64> {
    let stat = fs::read_to_string("/proc/self/stat").context("this benchmark needs Linux")?;
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: Result<f64, _> = fields.skip(13).take(2).map(str::parse::<f64>).sum();
    Ok(ticks? / TICKS_PER_MINUTE)
}
