//! Records the revision and its time, for `srvr`, `mntr` and `oxkeeper version`.

use std::process::Command;

/// Names an earlier commit with the same sources, so that its program can be reproduced.
const COMMIT: &str = "OXKEEPER_BUILD_COMMIT";
/// For builds from an archive without history.
const NO_REVISION: &str = "release";
const NO_TIME: &str = "2026-11-23 00:00 UTC";

fn main() {
    let commit = std::env::var(COMMIT).unwrap_or_else(|_| "HEAD".to_owned());
    let revision = git(&["rev-parse", "--short=10", &commit]);
    let time =
        git(&["log", "-1", "--date=format-local:%Y-%m-%d %H:%M UTC", "--format=%cd", &commit]);
    println!("cargo:rustc-env=OXKEEPER_REVISION={}", revision.as_deref().unwrap_or(NO_REVISION));
    println!("cargo:rustc-env=OXKEEPER_TIME={}", time.as_deref().unwrap_or(NO_TIME));
    println!("cargo:rerun-if-changed=../../.git/logs/HEAD");
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rerun-if-env-changed={COMMIT}");
}

/// The output of git; `None` without git or without history.
fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).env("TZ", "UTC").output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?.trim().to_owned();
    (output.status.success() && !text.is_empty()).then_some(text)
}
