//! What two snapshots have in common, and what not (`SnapshotComparer`).

use std::cmp::Ordering;
use std::fmt;
use std::path::Path;
use std::time::Instant;

use super::znodes::{NodeIndex, ROOT, Step, Usage, Znodes};
use crate::commons_cli::{Arguments, Grammar, flag, value};
use crate::toolkit::{Console, Failure, Settings, finish, java_order};

const GRAMMAR: Grammar = Grammar::new(&[
    value("l", "").long("left").required(),
    value("r", "").long("right").required(),
    value("b", "").long("bytes").required(),
    value("n", "").long("nodes").required(),
    flag("d", "").long("debug"),
    flag("i", "").long("interactive"),
]);

const USAGE: &str = "\
usage: java -cp <classPath> org.apache.zookeeper.server.SnapshotComparer
 -b,--bytes <BYTETHRESHOLD>   (Required) The node data delta size threshold, in bytes, for printing the node.
 -d,--debug                   Use debug output.
 -i,--interactive             Enter interactive mode.
 -l,--left <LEFT>             (Required) The left snapshot file.
 -n,--nodes <NODETHRESHOLD>   (Required) The descendant node delta size threshold, in nodes, for printing the node.
 -r,--right <RIGHT>           (Required) The right snapshot file.";

const PROMPT: &str = "\
- Press enter to move to print current depth layer;
- Type a number to jump to and print all nodes at a given depth;
- Enter an ABSOLUTE path to print the immediate subtree of a node. Path must start with '/'.";

/// Runs the tool with its arguments and returns its exit code.
pub fn run(words: &[String], _: Settings, console: &mut Console<'_>) -> u8 {
    let args = match GRAMMAR.parse(words) {
        Ok(args) => args,
        Err(error) => {
            console.error(error);
            console.line(USAGE);
            console.flush();
            return 2;
        }
    };
    let result = compare(&args, console);
    finish(result, console)
}

fn compare(args: &Arguments, console: &mut Console<'_>) -> Result<(), Failure> {
    let number = |option| {
        let text = args.value(option).unwrap_or_default();
        text.parse::<i32>()
            .map_err(|_| Failure::runtime(format!("-{option}: {text:?} is not a number")))
    };
    let bytes_max = number("b")?;
    let nodes_max = number("n")?;
    console.line("Successfully parsed options!");
    let mut load = |option| Side::load(Path::new(args.value(option).unwrap_or_default()), console);
    let left = load("l")?;
    let right = load("r")?;
    left.print(console);
    right.print(console);
    let mut comparison = Comparison {
        left,
        right,
        bytes_max,
        nodes_max,
        is_debug: args.has("d"),
        prints_filtered: args.has("d") || args.has("i"),
        console,
    };
    if args.has("i") {
        comparison.ask()?
    } else {
        comparison.all_layers()
    }
    console.line("All layers compared.");
    Ok(())
}

/// One of the two snapshots.
struct Side {
    znodes: Znodes,
    usages: Vec<Usage>,
    layers: Vec<Vec<NodeIndex>>,
}

/// A node to be compared, with what it holds.
struct Entry {
    path: String,
    usage: Usage,
}

impl Side {
    fn load(path: &Path, console: &mut Console<'_>) -> Result<Self, Failure> {
        let started = Instant::now();
        let znodes = Znodes::load(path, false)?;
        console.line(format_args!(
            "Deserialized snapshot in {} in {:.6} seconds",
            path.file_name().unwrap_or_default().display(),
            started.elapsed().as_secs_f64()
        ));
        let started = Instant::now();
        let mut layers: Vec<Vec<NodeIndex>> = Vec::new();
        znodes.walk(ROOT, "", |step| {
            if let Step::Enter { at, level, .. } = step {
                layers.resize_with(layers.len().max(level + 1), Vec::new);
                layers[level].push(at);
            }
        });
        let side = Side { usages: znodes.usages(), znodes, layers };
        console.line(format_args!(
            "Processed data tree in {:.6} seconds",
            started.elapsed().as_secs_f64()
        ));
        Ok(side)
    }

    fn print(&self, console: &mut Console<'_>) {
        let total = self.usages[ROOT as usize];
        console.line(format_args!("Node count: {}", total.nodes));
        console.line(format_args!("Total size: {}", total.bytes));
        console.line(format_args!("Max depth: {}", self.layers.len()));
        for (depth, layer) in self.layers.iter().enumerate() {
            console.line(format_args!("Count of nodes at depth {depth}: {}", layer.len()));
        }
        console.line("");
    }

    fn layer(&self, depth: usize) -> Vec<Entry> {
        self.entries(self.layers.get(depth).map_or(&[], Vec::as_slice))
    }

    /// The nodes right below a path; `None` when there is no such node.
    fn below(&self, path: &str) -> Option<Vec<Entry>> {
        let at = self.znodes.find(path).filter(|at| *at != ROOT)?;
        Some(self.entries(&self.znodes.children(at)))
    }

    fn entries(&self, nodes: &[NodeIndex]) -> Vec<Entry> {
        let entry = |at: &NodeIndex| Entry {
            path: self.znodes.path(*at),
            usage: self.usages[*at as usize],
        };
        let mut entries: Vec<Entry> = nodes.iter().map(entry).collect();
        entries.sort_by(|left, right| java_order::compare(&left.path, &right.path));
        entries
    }
}

struct Comparison<'a, 'c> {
    left: Side,
    right: Side,
    bytes_max: i32,
    nodes_max: i32,
    is_debug: bool,
    /// Also names the nodes that differ too little.
    prints_filtered: bool,
    console: &'a mut Console<'c>,
}

impl Comparison<'_, '_> {
    fn all_layers(&mut self) {
        self.print_thresholds();
        for depth in 0..self.depth() {
            self.layer(depth);
        }
    }

    /// Navigates by the commands on standard input.
    fn ask(&mut self) -> Result<(), Failure> {
        let mut depth = 0;
        while depth < self.depth() {
            self.console.line(format_args!("Current depth is {depth}"));
            self.console.line(PROMPT);
            let answer = self.console.next_line().ok_or_else(|| {
                Failure::runtime("Standard input ended before all layers were compared.")
            })?;
            self.print_thresholds();
            let last = self.depth() - 1;
            match answer.parse::<i32>() {
                _ if answer.is_empty() => {
                    self.layer(depth);
                    depth += 1;
                }
                _ if answer.starts_with('/') => self.subtree(&answer),
                Ok(wanted) => match usize::try_from(wanted) {
                    Ok(wanted) if wanted <= last => {
                        depth = wanted;
                        self.layer(depth);
                    }
                    _ => {
                        self.console.line(format_args!("Depth must be in range [0, {last}]"));
                        continue;
                    }
                },
                Err(_) => self.console.line(format_args!(
                    "Input {answer} is not valid. Depth must be in range [0, {last}]. Path must be \
                     an absolute path which starts with '/'."
                )),
            }
            self.console.line("");
        }
        Ok(())
    }

    fn depth(&self) -> usize {
        self.left.layers.len().max(self.right.layers.len())
    }

    fn print_thresholds(&mut self) {
        self.console.line(format_args!(
            "Printing analysis for nodes difference larger than {} bytes or node count difference \
             larger than {}.",
            self.bytes_max, self.nodes_max
        ));
    }

    fn layer(&mut self, depth: usize) {
        self.console.line(format_args!("Analysis for depth {depth}"));
        self.entries(&self.left.layer(depth), &self.right.layer(depth));
    }

    fn subtree(&mut self, path: &str) {
        self.console.line(format_args!("Analysis for node {path}"));
        match (self.left.below(path), self.right.below(path)) {
            (None, None) => self
                .console
                .line(format_args!("Path {path} is neither found in left tree nor right tree.")),
            (left, right) => self.entries(&left.unwrap_or_default(), &right.unwrap_or_default()),
        }
    }

    /// Merges two sorted lists.
    fn entries(&mut self, mut left: &[Entry], mut right: &[Entry]) {
        loop {
            match (left, right) {
                ([], []) => break,
                ([first, rest @ ..], []) => {
                    self.only("left", first);
                    left = rest;
                }
                ([], [first, rest @ ..]) => {
                    self.only("right", first);
                    right = rest;
                }
                ([l, left_rest @ ..], [r, right_rest @ ..]) => {
                    self.debug(format_args!("Comparing {} to {}", l.path, r.path));
                    match java_order::compare(&l.path, &r.path) {
                        Ordering::Less => {
                            self.debug(format_args!("left is less"));
                            self.only("left", l);
                            left = left_rest;
                        }
                        Ordering::Greater => {
                            self.debug(format_args!("right is less"));
                            self.only("right", r);
                            right = right_rest;
                        }
                        Ordering::Equal => {
                            self.debug(format_args!("same"));
                            self.both(l, r);
                            left = left_rest;
                            right = right_rest;
                        }
                    }
                }
            }
        }
    }

    fn debug(&mut self, text: fmt::Arguments<'_>) {
        if self.is_debug {
            self.console.line(text);
        }
    }

    fn only(&mut self, side: &str, entry: &Entry) {
        let Entry { path, usage: Usage { nodes, bytes } } = entry;
        if self.is_over(*bytes, nodes - 1) {
            self.console.line(format_args!(
                "Node {path} found only in {side} tree. Descendant size: {bytes}. Descendant \
                 count: {}",
                nodes - 1
            ));
        } else if self.prints_filtered {
            self.console.line(format_args!("Filtered {side} node {path} of size {bytes}"));
        }
    }

    fn both(&mut self, left: &Entry, right: &Entry) {
        let path = &left.path;
        let bytes = right.usage.bytes - left.usage.bytes;
        let nodes = right.usage.nodes - left.usage.nodes;
        if self.is_over(bytes.abs(), nodes.abs()) {
            self.console.line(format_args!(
                "Node {path} found in both trees. Delta: {bytes} bytes, {nodes} descendants"
            ));
        } else if self.prints_filtered {
            self.console.line(format_args!(
                "Filtered node {path} of left size {}, right size {}",
                left.usage.bytes, right.usage.bytes
            ));
        }
    }

    fn is_over(&self, bytes: i64, nodes: i64) -> bool {
        bytes > self.bytes_max.into() || nodes > self.nodes_max.into()
    }
}
