use std::collections::BTreeMap;

use anyhow::Result;
use xshell::{Shell, cmd};

use super::layers::SANS_IO;
use super::{server_layers, test_programs};

/// What no source may hold, with the reason. Split so that this file passes its own check.
const NOWHERE: &[(&str, &str)] = &[
    (concat!("to", "do!("), "is no finished code"),
    (concat!("unimple", "mented!("), "is no finished code"),
    (concat!("db", "g!("), "is for debugging"),
    (concat!("#[ig", "nore"), "hides a test; assert today's result with a note"),
];

/// What no source below the sans-IO line may hold outside of tests.
const NOT_SANS_IO: &[(&str, &str)] = &[
    ("Instant::now", "time comes in as a value"),
    ("time::Instant", "time comes in as a value"),
    ("SystemTime", "time comes in as a value"),
    ("std::fs", "files are the driver's"),
    ("TcpStream", "sockets are the driver's"),
    ("TcpListener", "sockets are the driver's"),
    ("UdpSocket", "sockets are the driver's"),
    ("ToSocketAddrs", "names are resolved by the driver"),
    ("std::thread", "threads are the driver's"),
    ("std::process", "processes are the driver's"),
    ("std::env", "settings come in as values"),
    ("collections::HashMap", "its order is random; use BTreeMap or hashbrown with a fixed hasher"),
    ("collections::HashSet", "its order is random; use BTreeSet or hashbrown with a fixed hasher"),
];

/// Paths of one machine, which mean nothing to a reader.
const MACHINE_PATHS: &[&str] =
    &[concat!("/wo", "rk/"), concat!("/ro", "ot/"), concat!("/ho", "me/")];

/// Violations in the files of the checkout.
pub fn check(sh: &Shell) -> Result<Vec<String>> {
    let mut breaches = Vec::new();
    let mut texts = BTreeMap::new();
    let files = cmd!(sh, "git ls-files --cached --others --exclude-standard").read()?;
    for file in files.lines().map(str::to_owned) {
        // A listed file may be missing while it is being moved.
        let Ok(text) = sh.read_file(&file) else { continue };
        if file.ends_with(".rs") {
            breaches.extend(check_source(&file, &text));
        } else if file.ends_with(".md") || file.starts_with("docs/") {
            let words = MACHINE_PATHS.iter().map(|path| (*path, "is a path of one machine"));
            breaches.extend(find(&file, &text, words));
        } else if is_manifest(&file) && !text.contains("[lints]\nworkspace = true") {
            breaches.push(format!("{file}: does not take the lints of the workspace"));
        }
        texts.insert(file, text);
    }
    breaches.extend(test_programs::check(&texts));
    Ok(breaches)
}

/// Whether it describes a crate of the workspace; the fuzz targets are one of their own.
fn is_manifest(file: &str) -> bool {
    file.ends_with("/Cargo.toml") && !file.starts_with("fuzz/")
}

fn check_source(file: &str, text: &str) -> Vec<String> {
    let code = without_comments(text);
    let mut breaches = find(file, &code, NOWHERE.iter().copied());
    breaches.extend(server_layers::check(file, &code));
    let sans_io = file.starts_with(SANS_IO) && file.contains("/src/");
    if sans_io && !is_test_file(file) {
        let product = code.split("#[cfg(test)]").next().unwrap_or_default();
        breaches.extend(find(file, product, NOT_SANS_IO.iter().copied()));
        breaches.extend(find_grouped_hash_imports(file, product));
    }
    breaches
}

fn is_test_file(file: &str) -> bool {
    file.ends_with("/tests.rs") || file.contains("/tests/")
}

fn find<'a>(
    file: &str,
    text: &str,
    words: impl Iterator<Item = (&'a str, &'a str)> + Clone,
) -> Vec<String> {
    let mut breaches = Vec::new();
    for (number, line) in text.lines().enumerate() {
        for (word, why) in words.clone().filter(|(word, _)| line.contains(word)) {
            breaches.push(format!("{file}:{}: {word} {why}", number + 1));
        }
    }
    breaches
}

/// `use std::collections::{BTreeMap, HashMap}`.
fn find_grouped_hash_imports(file: &str, text: &str) -> Vec<String> {
    let imports = text.split("std::collections::{").skip(1);
    let names = imports.filter_map(|rest| rest.split_once('}')).map(|(names, _)| names);
    names
        .filter(|names| names.contains("HashMap") || names.contains("HashSet"))
        .map(|names| format!("{file}: std::collections::{{{names}}}: their order is random"))
        .collect()
}

/// The text with comment lines emptied, so that line numbers stay.
fn without_comments(text: &str) -> String {
    let code = |line: &str| if line.trim_start().starts_with("//") { "" } else { line }.to_owned();
    text.lines().map(code).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clocks_are_found_below_the_line_and_only_there() {
        let text = "use std::time::Instant;\n// std::fs is not used\nfn f() {}\n#[cfg(test)]\nmod tests { use std::fs; }";
        assert_eq!(check_source("crates/core/peer/src/a.rs", text).len(), 1);
        assert!(check_source("crates/server/server/src/clock.rs", text).is_empty());
        assert!(check_source("crates/core/peer/tests/a.rs", text).is_empty());
    }

    #[test]
    fn unfinished_code_is_found_everywhere() {
        let text = format!("fn f() {{ {}) }}", NOWHERE[0].0);
        assert_eq!(check_source("crates/server/server/tests/a.rs", &text).len(), 1);
    }

    #[test]
    fn grouped_imports_are_seen() {
        let text = "use std::collections::{BTreeMap,\n    HashMap};";
        assert_eq!(check_source("crates/core/tree/src/a.rs", text).len(), 1);
    }
}
