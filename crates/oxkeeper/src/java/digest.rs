use std::process::ExitCode;

use config::{Config, SystemProperties};

/// Prints the digest of each `user:password`, for use in an ACL and in `superDigest`.
pub(super) fn run(args: &[String], flags: &[String]) -> ExitCode {
    let properties = SystemProperties::from_process(flags.iter().map(String::as_str));
    let config = match Config::default_embedded("", &properties) {
        Ok(config) => config,
        Err(error) => {
            eprintln!("oxkeeper: {error}");
            return ExitCode::FAILURE;
        }
    };
    for arg in args {
        println!("{arg}->{}", server::digest_id(&config, arg));
    }
    ExitCode::SUCCESS
}
