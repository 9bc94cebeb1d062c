//! `cargo test -p X` must use the dependencies that a build of the workspace has compiled.

use std::collections::BTreeSet;

use anyhow::Result;
use cargo_metadata::Package;
use xshell::Shell;

use crate::process::plain_cargo;

/// The dependencies that get other features when one package is tested alone.
pub fn check(sh: &Shell, packages: &[Package]) -> Result<Vec<String>> {
    let shared = variants(sh, "--workspace")?;
    let mut breaches = Vec::new();
    for Package { name, .. } in packages {
        for variant in variants(sh, &format!("--package={name}"))?.difference(&shared) {
            breaches.push(format!(
                "{name}: compiles {variant} again; list it in crates/test/workspace-hack with the \
                 features of `cargo tree --workspace -f '{{p}} {{f}}'`, and make that crate a \
                 dev-dependency"
            ));
        }
    }
    Ok(breaches)
}

/// Each package that the selected tests need, with its features.
fn variants(sh: &Shell, selection: &str) -> Result<BTreeSet<String>> {
    let tree = plain_cargo(sh, "tree --locked --prefix=none --color=never");
    let text = tree.args(["--format={p} [{f}]", selection]).read()?;
    Ok(text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}
