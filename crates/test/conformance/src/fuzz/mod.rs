//! Every parser that sees bytes from outside, as a function of bytes.
//!
//! The functions are used twice: by the cargo-fuzz targets in `fuzz/`, which search until they are
//! stopped, and by [`short`], a seeded run of seconds that is an ordinary test. A target fails by
//! panicking; besides not panicking it must keep what its comment promises.

pub mod files;
pub mod garbage;
pub mod kerberos;
pub mod login;
pub mod pipeline;
pub mod seeds;
pub mod short;
pub mod text;
pub mod tls;
pub mod wire;

mod mutate;

/// A parser under test.
#[derive(Clone, Copy)]
pub struct Target {
    /// Its name, also that of the cargo-fuzz target.
    pub name: &'static str,
    /// Feeds it.
    pub run: fn(&[u8]),
    /// Valid inputs to start from.
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// How many inputs the short run gives it.
    pub short_inputs: usize,
}

/// All of them.
pub const TARGETS: &[Target] = &[
    target("frames", wire::frames, seeds::frames, 40_000),
    target("connect", wire::connect, seeds::connect, 30_000),
    target("request", wire::request, seeds::requests, 60_000),
    target("txn", wire::txn, seeds::txns, 40_000),
    target("pipeline", pipeline::pipeline, seeds::pipelines, 6_000),
    target("log", files::log, seeds::logs, 6_000),
    target("snapshot", files::snapshot, seeds::snapshots, 9_000),
    target("learner_stream", files::learner_stream, seeds::learner_streams, 3_000),
    target("recovery", files::recovery, seeds::recoveries, 5_000),
    target("properties", text::properties, seeds::configurations, 20_000),
    target("zoo_cfg", text::zoo_cfg, seeds::configurations, 1_500),
    target("quota", text::quota, seeds::quotas, 20_000),
    target("sasl", login::sasl, login::tokens, 20_000),
    target("jaas", login::jaas, login::logins, 20_000),
    target("kerberos", kerberos::message, kerberos::messages, 400),
    target("keytab", kerberos::keytab, kerberos::keytabs, 3_000),
    target("jks", tls::jks, tls::jks_files, 2_000),
    target("pkcs12", tls::pkcs12, tls::pkcs12_files, 1_000),
    target("pem", tls::pem, tls::pem_files, 500),
    target("certificate", tls::certificate, tls::certificates, 500),
];

const fn target(
    name: &'static str,
    run: fn(&[u8]),
    seeds: fn() -> Vec<Vec<u8>>,
    short_inputs: usize,
) -> Target {
    Target { name, run, seeds, short_inputs }
}

/// The target with this name.
pub fn find(name: &str) -> Option<&'static Target> {
    TARGETS.iter().find(|target| target.name == name)
}

/// Feeds the target with this name.
///
/// # Panics
/// When there is none of this name, and when the target finds a mistake.
pub fn run(name: &str, input: &[u8]) {
    let target = find(name).unwrap_or_else(|| panic!("no fuzz target has the name {name}"));
    (target.run)(input);
}
