//! The test programs of the workspace.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use super::jobs::{Job, command};

/// What Cargo says of something that it has built.
#[derive(Deserialize)]
struct Built {
    reason: String,
    manifest_path: Option<PathBuf>,
    target: Option<Target>,
    profile: Option<Profile>,
    executable: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

/// Builds them, and with them the server.
pub(super) fn build() -> Result<Vec<Job>> {
    let args = ["test", "--locked", "--workspace", "--no-run", "--message-format"];
    let mut cargo = command("cargo", args, false)
        .arg("json-render-diagnostics")
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot run cargo")?;
    let mut programs = Vec::new();
    for line in cargo.stdout.take().into_iter().flat_map(|lines| BufReader::new(lines).lines()) {
        programs.extend(program_of(&line?));
    }
    ensure!(cargo.wait()?.success(), "the tests cannot be built");
    ensure!(!programs.is_empty(), "cargo names no test program");
    Ok(programs)
}

fn program_of(line: &str) -> Option<Job> {
    let built: Built = serde_json::from_str(line).ok()?;
    if built.reason != "compiler-artifact" || !built.profile?.test {
        return None;
    }
    let folder = built.manifest_path?.parent()?.to_path_buf();
    Some(Job {
        name: format!("{}: {}", folder.file_name()?.display(), built.target?.name),
        program: built.executable?,
        args: &[],
        folder,
        no_peer: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_names_test_programs() {
        let line = r#"{"reason":"compiler-artifact","manifest_path":"/x/crates/zab/Cargo.toml",
            "target":{"kind":["test"],"name":"roles"},"profile":{"test":true},
            "executable":"/x/target/debug/deps/roles-1"}"#;
        let expected = Job {
            name: "zab: roles".to_owned(),
            program: "/x/target/debug/deps/roles-1".into(),
            args: &[],
            folder: "/x/crates/zab".into(),
            no_peer: None,
        };
        assert_eq!(program_of(line), Some(expected));
        assert_eq!(program_of(&line.replace("\"test\":true", "\"test\":false")), None);
        assert_eq!(program_of(r#"{"reason":"build-finished","success":true}"#), None);
    }
}
