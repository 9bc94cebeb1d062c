//! `cargo xtask check-macos`: compiles the Rust code of the program for a Mac, without linking it.

use std::process::ExitCode;

use anyhow::{Context, Result};

use crate::dist::cross;
use crate::metadata;
use crate::process::{cargo, shell};

const TARGET: &str = "aarch64-apple-darwin";

/// Packages with C code, which needs Apple's SDK, and what stands in for their build scripts.
const BUILD_SCRIPT_OUTPUT: [(&str, &[&str]); 2] = [
    ("libmimalloc-sys", &["rustc-cfg=[]"]),
    (
        "aws-lc-sys",
        &[r#"rustc-cfg=["universal", "aws_lc_has_native_private_seed"]"#, r#"include="unused""#],
    ),
];

/// Fails when the code does not compile.
pub fn run() -> Result<ExitCode> {
    let sh = shell()?;
    cross::add_target(&sh, TARGET)?;
    let packages = metadata::packages()?;
    let mut check = cargo(&sh, "check --locked -p oxkeeper --target").arg(TARGET);
    for (name, settings) in BUILD_SCRIPT_OUTPUT {
        let package = packages.iter().find(|package| package.name == name);
        let links = package.and_then(|package| package.links.as_ref());
        let links = links.with_context(|| format!("{name} is gone or links no C library"))?;
        for setting in settings {
            check = check.args(["--config", &format!("target.{TARGET}.{links}.{setting}")]);
        }
    }
    check.run()?;
    Ok(ExitCode::SUCCESS)
}
