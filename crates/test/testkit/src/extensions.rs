//! The switch that runs the suites with Oxkeeper's protocol extensions on.
//!
//! `interop/peers.py` does the same for the upstream suites.

/// With this environment variable set and not empty, every Oxkeeper server gets [`flags`].
pub const VARIABLE: &str = "OXKEEPER_TEST_EXTENSIONS";

const FLAGS: [&str; 2] =
    ["-Dzookeeper.oxkeeper.clickhouse=true", "-Dzookeeper.oxkeeper.linearizableReads=true"];

/// Whether [`VARIABLE`] is set.
pub fn are_on() -> bool {
    std::env::var_os(VARIABLE).is_some_and(|value| !value.is_empty())
}

/// The properties that [`VARIABLE`] asks for. A test's own properties must follow them, to win.
pub fn flags() -> &'static [&'static str] {
    if are_on() { &FLAGS } else { &[] }
}
