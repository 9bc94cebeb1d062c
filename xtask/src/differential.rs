//! `cargo xtask differential`: the same random requests to Java and Oxkeeper, every reply compared.

use std::process::ExitCode;

use anyhow::Result;
use conformance::differential::{self, Options, ROLES, Role};
use testkit::java::ServerKind;

/// Options of `cargo xtask differential`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Everything random follows from it.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many operations in all.
    #[arg(long, default_value_t = 20_000)]
    ops: usize,
    /// How many operations with one pair of fresh servers.
    #[arg(long, default_value_t = 10_000)]
    ops_per_round: usize,
    /// The reference server.
    #[arg(long, default_value = "java")]
    reference: ServerKind,
    /// The server to test.
    #[arg(long, default_value = "ox")]
    server: ServerKind,
    /// Stop after this many rounds with a difference.
    #[arg(long, default_value_t = 10)]
    differences: usize,
    /// Go on with a round until it has this many differences.
    #[arg(long, default_value_t = 1)]
    per_round: usize,
    /// Run only this round of the seed, to see a difference again.
    #[arg(long)]
    round: Option<usize>,
    /// Only rounds with these settings: extended, plain, soft-quota, skip-acl or local-sessions.
    #[arg(long)]
    profile: Option<String>,
    /// Ask a follower, a leader and an observer of ensembles instead of standalone servers.
    #[arg(long)]
    ensembles: bool,
    /// The kind of the tested ensemble's leader, if it differs from the tested server's.
    #[arg(long, requires = "ensembles")]
    leader: Option<ServerKind>,
    /// Steps between two sessions that are left to expire; 0 for none.
    #[arg(long, default_value_t = 8000)]
    expire_every: usize,
    /// Change a request on its way to the tested server, to prove that it is noticed.
    #[arg(long)]
    inject: bool,
    /// Only print the list of intended differences, the text of docs/reference/differences.md.
    #[arg(long)]
    explain: bool,
}

/// Runs the comparison; exit code 1 means unexplained differences.
pub fn run(args: &Args) -> Result<ExitCode> {
    if args.explain {
        print!("{}", differential::explained::markdown());
        return Ok(ExitCode::SUCCESS);
    }
    let options = Options {
        seed: args.seed,
        ops: args.ops,
        ops_per_round: args.ops_per_round,
        servers: [args.reference, args.server],
        expire_every: args.expire_every,
        differences_max: args.differences,
        differences_per_round: args.per_round,
        only_round: args.round,
        profile: args.profile.clone(),
        inject: args.inject,
        leader: args.leader,
        roles: if args.ensembles { ROLES.to_vec() } else { vec![Role::Standalone] },
        ..Options::default()
    };
    let report = differential::run(&options, |line| eprintln!("{line}"))?;
    println!("{report}");
    Ok(if report.is_clean() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
