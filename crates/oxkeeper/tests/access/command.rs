//! Runs `oxkeeper user`, `role` and `access`.

use std::io::Write;
use std::process::{Command, Stdio};

/// `line` is split at blanks, and what follows ` < ` is its standard input. The error is what it
/// wrote to standard output and error.
pub fn oxkeeper(line: &str) -> Result<String, String> {
    let (line, input) = line.split_once(" < ").unwrap_or((line, ""));
    let mut command = Command::new(testkit::program!());
    command.env_clear().args(line.split(' '));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    // It may have ended without reading.
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    let output = child.wait_with_output().unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() {
        Ok(text(&output.stdout))
    } else {
        Err(text(&output.stdout) + &text(&output.stderr))
    }
}

/// As the super user.
pub fn try_as_super(line: &str) -> Result<String, String> {
    oxkeeper(&format!("--auth digest:super:secret {line}"))
}

#[track_caller]
pub fn as_super(lines: &[&str]) {
    for line in lines {
        try_as_super(line).unwrap_or_else(|why| panic!("{line}: {why}"));
    }
}

#[track_caller]
pub fn assert_fails(result: Result<String, String>, part: &str) {
    assert!(result.as_ref().is_err_and(|why| why.contains(part)), "{result:?}");
}
