//! The situations that are measured, in the order of the report.

use anyhow::Result;
use clap::builder::PossibleValuesParser;

use super::report::Outcome;
use super::{Run, connections, large_tree, lists, memory, real_tree, sessions, tenant, users};

pub struct Row {
    /// For `--rows`.
    pub name: &'static str,
    /// At full size.
    pub situation: &'static str,
    pub target: &'static str,
    /// The feature that Apache ZooKeeper would need for this row.
    pub java_lacks: Option<&'static str>,
    pub measure: fn(&mut Run<'_>) -> Result<Outcome>,
}

pub fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(ROWS.iter().map(|row| row.name))
}

pub const ROWS: &[Row] = &[
    Row {
        name: "fan-out",
        situation: "A session with 10,000 ephemerals ends while 500 connections watch the subtree",
        target: "100 ms; memory grows with events plus connections",
        java_lacks: None,
        measure: sessions::fan_out,
    },
    Row {
        name: "large-parent",
        situation: "A session with 15,000 ephemerals below a znode of 1 MB ends",
        target: "100 ms",
        java_lacks: None,
        measure: sessions::large_parent,
    },
    Row {
        name: "ephemerals",
        situation: "A session with 1,000,000 ephemerals ends",
        target: "100 ms",
        java_lacks: None,
        measure: sessions::many_ephemerals,
    },
    Row {
        name: "event",
        situation: "One event reaches 5,000 watchers",
        target: "40 ms",
        java_lacks: None,
        measure: sessions::event,
    },
    Row {
        name: "recursive-list",
        situation: "A client lists 1,000,000 znodes of real shape recursively",
        target: "100 ms",
        java_lacks: Some("recursive list"),
        measure: lists::recursive,
    },
    Row {
        name: "lists",
        situation: "Four clients list a znode with 500,000 children in a loop",
        target: "p99 at most twice the quiet one",
        java_lacks: None,
        measure: lists::whole,
    },
    Row {
        name: "stdout",
        situation: "Nobody reads the server's standard output",
        target: "no effect; dropped lines are counted",
        java_lacks: None,
        measure: connections::unread_output,
    },
    Row {
        name: "acl",
        situation: "An ACL of 35,000 entries is checked against 15,000 identities",
        target: "100 ms, or a refusal",
        java_lacks: None,
        measure: connections::long_acl,
    },
    Row {
        name: "memory",
        situation: "One client creates znodes until memory ends (three servers, 400 MB each)",
        target: "refused; all keep serving, within 30 % of the limit, and restart",
        java_lacks: None,
        measure: memory::exhaust,
    },
    Row {
        name: "slow-handshake",
        situation: "A connection without a session sends one byte a second",
        target: "closed after 10 s",
        java_lacks: None,
        measure: connections::slow_handshake,
    },
    Row {
        name: "set-watches",
        situation: "One `setWatches` of 2 MB after a reconnect",
        target: "accepted",
        java_lacks: None,
        measure: connections::large_set_watches,
    },
    Row {
        name: "tenant",
        situation: "A client offers 2,000 writes/s under a limit of 200",
        target: "the limit within 10 %; p99 at most 1.2 times the quiet one",
        java_lacks: Some("rate limits by path"),
        measure: tenant::over_the_limit,
    },
    Row {
        name: "logins",
        situation: "10,000 connections of ten users log in at once, before any password is hashed",
        target: "100 ms",
        java_lacks: Some("users and roles"),
        measure: users::logins,
    },
    Row {
        name: "grants",
        situation: "A user reads below one of 1,000 granted paths",
        target: "0.95 times the reads without access control",
        java_lacks: Some("users and roles"),
        measure: users::grants,
    },
    Row {
        name: "page",
        situation: "1,000,000 children are read in pages of 1,000",
        target: "5 ms a page",
        java_lacks: Some("`getChildrenPaginated`"),
        measure: lists::paged,
    },
    Row {
        name: "snapshot",
        situation: "A snapshot of 10,000,000 znodes is written",
        target: "p99 at most twice the quiet one",
        java_lacks: None,
        measure: large_tree::snapshot,
    },
    Row {
        name: "restart",
        situation: "A server with 10,000,000 znodes of 100 bytes restarts after `kill -9`",
        target: "4 s, and no worse than linear",
        java_lacks: None,
        measure: large_tree::restart,
    },
    Row {
        name: "real-tree",
        situation: "5,000,000 znodes of real shape are loaded, and then each is set once",
        target: "150 bytes a znode, then 170",
        java_lacks: None,
        measure: real_tree::memory,
    },
    Row {
        name: "growth",
        situation: "5,000,000 and 50,000,000 znodes of real shape",
        target: "linear",
        java_lacks: None,
        measure: real_tree::growth,
    },
];
