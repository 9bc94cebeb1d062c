//! Replacements for the programs that come with Apache ZooKeeper, with their options and output:
//! [`shell`] is `zkCli.sh`, and [`toolkit`] has the offline tools for logs and snapshots.

mod commons_cli;
pub mod shell;
pub mod toolkit;
