//! A disk that hangs. strace holds the system calls of a running server.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::process::Running;

/// No sync of the process returns until the result is dropped, also of a file that it makes later.
pub fn hang_syncs(pid: u32) -> Result<Running> {
    hold(pid, "fsync,fdatasync", &[])
}

/// No read, write or sync of the present files in `folder` returns until the result is dropped.
pub fn hang_files(pid: u32, folder: &Path) -> Result<Running> {
    let calls = "openat,read,pread64,write,pwrite64,writev,fsync,fdatasync,getdents64";
    hold(pid, calls, &paths(&folder.canonicalize()?)?)
}

fn paths(path: &Path) -> Result<Vec<PathBuf>> {
    let mut found = vec![path.to_owned()];
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            found.extend(paths(&entry?.path())?);
        }
    }
    Ok(found)
}

fn hold(pid: u32, calls: &str, paths: &[PathBuf]) -> Result<Running> {
    let mut command = Command::new("strace");
    command.args(["-f", "-o", "/dev/null", "-p", &pid.to_string()]);
    command.args([
        "-e",
        &format!("trace={calls}"),
        "-e",
        &format!("inject={calls}:delay_enter=600s"),
    ]);
    for path in paths {
        command.arg("-P").arg(path);
    }
    let mut tracer = Running(command.stderr(Stdio::piped()).spawn().context("cannot run strace")?);
    let mut line = String::new();
    BufReader::new(tracer.0.stderr.as_mut().context("no pipe")?).read_line(&mut line)?;
    ensure!(line.contains("attached"), "strace cannot attach to process {pid}: {line}");
    Ok(tracer)
}
