//! How many nodes and bytes are where (`SnapshotRecursiveSummary`).

use std::path::Path;

use super::znodes::{Step, Znodes};
use crate::toolkit::{Console, Failure, Settings, finish};

const USAGE: &str = "\
USAGE:


SnapshotRecursiveSummary  <snapshot_file>  <starting_node>  <max_depth>


snapshot_file:    path to the zookeeper snapshot
starting_node:    the path in the zookeeper tree where the traversal should begin
max_depth:        defines the depth where the tool still writes to the output. 0 means there is no \
depth limit, every non-leaf node's stats will be displayed, 1 means it will only contain the \
starting node's and it's children's stats, 2 ads another level and so on. This ONLY affects the \
level of details displayed, NOT the calculation.";

/// Runs the tool with its arguments and returns its exit code.
pub fn run(words: &[String], _: Settings, console: &mut Console<'_>) -> u8 {
    let result = summarize(words, console);
    finish(result, console)
}

fn summarize(words: &[String], console: &mut Console<'_>) -> Result<(), Failure> {
    let usage = || Failure::invocation(USAGE);
    let [file, start, depth_max] = words else { return Err(usage()) };
    let depth_max: i32 = depth_max.parse().map_err(|_| usage())?;
    let znodes = Znodes::load(Path::new(file), false)?;
    let first = znodes
        .find(start)
        .ok_or_else(|| Failure::runtime(format!("there is no node {start} in snapshot {file}")))?;
    let usages = znodes.usages();
    znodes.walk(first, start, |step| {
        let Step::Enter { at, path, level } = step else { return };
        let is_shown = depth_max == 0 || i32::try_from(level).is_ok_and(|level| level <= depth_max);
        if is_shown && znodes.node(at).has_children() {
            let indent = "--".repeat(level);
            let usage = usages[at as usize];
            let below = usage.nodes - 1;
            console.line(format_args!("{indent} {path}"));
            console.line(format_args!("{indent}   children: {below}"));
            console.line(format_args!("{indent}   data: {}", usage.bytes));
        }
    });
    console.line("");
    Ok(())
}
