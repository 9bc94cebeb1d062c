//! Runs the commands of all pages below `docs/` and compares their output with what they show.
//!
//! On a page that has any such comment, every `sh` and `console` block needs one:
//!
//! ```text
//! <!-- run: NAME -->              in this page's sandbox NAME, after its earlier blocks
//! <!-- run: DIR/PAGE.md#NAME -->  in another page's sandbox, after that page's blocks
//! <!-- not run: REASON -->        the block needs something that a test does not have
//! ```
//!
//! `run` takes options, separated by semicolons: `on zk1 zk2` names the hosts. When a host is first
//! used, `set key=value ...` adds to its `conf/zoo.cfg` and `first COMMAND` runs. In the expected
//! output, `...` matches anything. Numbers are compared, except those that `pattern.rs` lists.

mod links;
mod page;
mod pattern;
mod sandbox;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, thread};

use page::{Setup, Step};
use sandbox::Sandbox;

/// Sandboxes mostly wait for servers.
const PARALLEL_SANDBOXES: usize = 10;

/// A block that is run.
struct Job {
    page: String,
    setup: Setup,
    steps: Vec<Step>,
}

fn checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn markdown_files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut paths: Vec<_> = paths.filter(|path| path.extension() == Some("md".as_ref())).collect();
    paths.sort();
    paths
}

/// The pages in `dir` and in all folders below it.
fn markdown_files_below(dir: &Path) -> Vec<PathBuf> {
    let mut paths = markdown_files(dir);
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            paths.extend(markdown_files_below(&path));
        }
    }
    paths
}

/// The text of each page, by its path below `docs/`.
fn pages() -> BTreeMap<String, String> {
    let docs = checkout().join("docs");
    let read = |path: PathBuf| {
        let name = path.strip_prefix(&docs).unwrap().to_string_lossy().into_owned();
        (name, fs::read_to_string(path).unwrap())
    };
    markdown_files_below(&docs).into_iter().map(read).collect()
}

/// The blocks of each sandbox in their order, longest sandbox first.
fn sandboxes() -> Vec<Vec<Job>> {
    let mut sandboxes: BTreeMap<String, Vec<Job>> = BTreeMap::new();
    for (name, text) in pages().into_iter().filter(|(_, text)| page::has_markers(text)) {
        for page::Block { line, marker, steps } in page::blocks(&text) {
            let setup = match marker {
                page::Marker::Run(setup) => setup,
                page::Marker::NotRun => continue,
                page::Marker::None => panic!(
                    "docs/{name}:{line}: put <!-- run: NAME --> or <!-- not run: REASON --> before it"
                ),
            };
            let key = if setup.sandbox.contains('#') {
                setup.sandbox.clone()
            } else {
                format!("{name}#{}", setup.sandbox)
            };
            sandboxes.entry(key).or_default().push(Job { page: name.clone(), setup, steps });
        }
    }
    let mut sandboxes: Vec<_> = sandboxes.into_values().collect();
    for jobs in &mut sandboxes {
        jobs.sort_by_key(|job| job.setup.sandbox.contains('#'));
    }
    sandboxes.sort_by_key(|jobs| Reverse(jobs.len()));
    sandboxes
}

/// Runs the blocks of one sandbox, and returns the mismatches.
fn run(jobs: &[Job]) -> Vec<String> {
    let mut sandbox = Sandbox::new();
    let mut failures = Vec::new();
    for Job { page, setup, steps } in jobs {
        for host in &setup.hosts {
            sandbox.prepare(host, setup);
            for step @ Step { line, command, .. } in steps {
                if let Err(output) = sandbox.run(host, step) {
                    failures.push(format!("docs/{page}:{line}, on {host}: {command}\n{output}"));
                }
            }
        }
    }
    failures
}

#[test]
fn commands_print_what_the_pages_show() {
    let sandboxes = sandboxes();
    assert!(!sandboxes.is_empty());
    let next = AtomicUsize::new(0);
    let work = || {
        let take = || sandboxes.get(next.fetch_add(1, Ordering::Relaxed));
        std::iter::from_fn(take).flat_map(|jobs| run(jobs)).collect::<Vec<_>>()
    };
    let failures: Vec<String> = thread::scope(|scope| {
        let workers: Vec<_> = (0..PARALLEL_SANDBOXES).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("a sandbox works")).collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn translations_show_the_same_commands_and_output() {
    let pages = pages();
    let blocks = |name: &str| page::fenced(&pages[name]).into_iter().map(|block| block.text);
    for topic in [
        "guide/install",
        "guide/migrate",
        "guide/ensembles",
        "guide/members",
        "guide/troubleshooting",
        "guide/without-quorum",
        "reference/ensembles",
    ] {
        let (english, chinese) = (format!("{topic}.md"), format!("{topic}.zh.md"));
        for (original, translated) in blocks(&english).zip(blocks(&chinese)) {
            assert_eq!(original, translated, "docs/{chinese}");
        }
        assert_eq!(blocks(&english).count(), blocks(&chinese).count(), "docs/{chinese}");
    }
}
