//! `cargo test -p X` must use the dependencies that a build of the workspace has compiled.

use std::collections::BTreeSet;

use anyhow::Result;

use super::metadata::Package;
use crate::process::{plain_cargo, stdout_of};

/// The dependencies that get other features when one package is tested alone.
pub fn check(packages: &[Package]) -> Result<Vec<String>> {
    let shared = variants("--workspace")?;
    let mut breaches = Vec::new();
    for Package { name, .. } in packages.iter().filter(|package| package.is_ours()) {
        for variant in variants(&format!("--package={name}"))?.difference(&shared) {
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
fn variants(selection: &str) -> Result<BTreeSet<String>> {
    let mut tree = plain_cargo();
    tree.args(["tree", "--locked", "--prefix=none", "--color=never", "--format={p} [{f}]"]);
    let text = stdout_of(tree.arg(selection))?;
    Ok(text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}
