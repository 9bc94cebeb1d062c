//! `cargo xtask tidy`: rules that the compiler does not check.

mod features;
mod layers;
mod server_layers;
mod sources;
mod test_programs;

use std::process::ExitCode;

use anyhow::Result;
use testkit::java::workspace_root;

use crate::process::shell;

/// Checks all rules and prints every violation; exit code 1 when there is one.
pub fn run() -> Result<ExitCode> {
    let (sh, root) = (shell()?, workspace_root());
    let packages = crate::metadata::ours()?;
    let mut breaches = layers::check(&root, &packages);
    breaches.extend(features::check(&sh, &packages)?);
    breaches.extend(sources::check(&sh)?);
    breaches.extend(crate::docs::check(&root));
    for breach in &breaches {
        println!("tidy: {breach}");
    }
    if breaches.is_empty() {
        println!("tidy: {} packages, no breach", packages.len());
        return Ok(ExitCode::SUCCESS);
    }
    Ok(ExitCode::FAILURE)
}
