//! `cargo xtask applications`: Kafka and HBase on Oxkeeper. The scripts are in `interop/applications`.

use std::process::{Command, ExitCode};

use anyhow::{Context, Result};
use testkit::java::workspace_root;

const APPLICATIONS: [&str; 3] = ["kafka", "kafka-access", "hbase"];

/// Options of `cargo xtask applications`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Run only this application.
    #[arg(long, value_parser = APPLICATIONS)]
    only: Option<String>,
    /// How often the leader is killed before the application's own failover.
    #[arg(long, default_value_t = 5)]
    kills: u32,
}

/// Runs the applications one after the other; exit code 1 if one failed or could not be installed.
pub fn run(args: &Args) -> Result<ExitCode> {
    let script = workspace_root().join("interop/applications/run.sh");
    let mut code = ExitCode::SUCCESS;
    for name in APPLICATIONS {
        if args.only.as_ref().is_some_and(|only| only != name) {
            continue;
        }
        let status = Command::new(&script)
            .args([name, "--kills", &args.kills.to_string()])
            .status()
            .with_context(|| format!("cannot run {}", script.display()))?;
        if !status.success() {
            eprintln!("{name}: FAILED ({status})");
            code = ExitCode::FAILURE;
        }
    }
    Ok(code)
}
