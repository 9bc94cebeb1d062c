//! `cargo xtask docs`: the pages that are generated from code.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use config::keys::{KEYS, KeySpec, Status, Style};
use conformance::differential::explained;
use testkit::java::workspace_root;

/// A heading for each group of [`KEYS`].
const GROUPS: [&str; 7] = [
    "The configuration file itself: ports, times, purge, metrics",
    "Servers of an ensemble",
    "Files on disk and the tree",
    "Connections, limits, overload, four-letter words, admin",
    "Authentication and access",
    "TLS",
    "Settings of clients, of Java's log and of JMX",
];

const INTRODUCTION: &str = "\
# Every setting

<!-- Made by `cargo xtask docs` from crates/common/config/src/keys; edit there. -->

This page lists every key of `zoo.cfg` and every property of ZooKeeper 3.9, and says whether
Oxkeeper acts on it. The keys that begin with `oxkeeper.` are additions, which Java ignores.

## How settings are read

- `zoo.cfg` is a [Java properties file](tools.md#file-syntax). If a key occurs twice, the last line
  counts, with a warning. An unknown key has no effect, and gives a warning too, but a
  [mistyped security setting](security.md#settings-that-prevent-startup) stops the start.
- A **property** is given as `-Dname=value`, [on the command line or in a variable](tools.md#properties).
- A setting with a key and a property can be given in either place. The file wins, as in Java.
- A setting without a property works only in the file. One without a key works only as a property.

## Allowed values

- *strict*: a bad value stops the start. The error names the line and what is allowed.
- Any other bad number is replaced by the default, with a warning.
- *int* and *long* have 32 and 64 bits. Unless they are strict or decimal, `0x` begins a hexadecimal
  number and `0` an octal one.
- *boolean*: `true`, in any case, is true. Unless it is strict, anything else is false, even `yes`.
- *list*: items with commas between them.

## Does it act on it?

- **yes**: every server does what the row says.
- **in an ensemble**: a member of an ensemble does. It means nothing to a single server, as in Java.
- **JVM**: it is about the inside of Java's server. It is accepted and nothing corresponds to it.
- **client**: a client reads it, not the server.
";

/// Options of `cargo xtask docs`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Writes nothing; fails when a page is not up to date.
    #[arg(long)]
    check: bool,
}

/// Writes or checks the pages; exit code 1 when a check fails.
pub fn run(args: &Args) -> Result<ExitCode> {
    let root = workspace_root();
    if args.check {
        let breaches = check(&root);
        breaches.iter().for_each(|breach| println!("docs: {breach}"));
        return Ok(if breaches.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE });
    }
    for (name, text) in pages() {
        let path = root.join(name);
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        println!("docs: wrote {name}");
    }
    Ok(ExitCode::SUCCESS)
}

/// The generated pages of the checkout that are missing or out of date.
pub fn check(root: &Path) -> Vec<String> {
    let is_stale = |(name, text): &(&str, String)| {
        !fs::read_to_string(root.join(name)).is_ok_and(|found| found == *text)
    };
    let stale = pages().into_iter().filter(is_stale);
    stale.map(|(name, _)| format!("{name}: is out of date; run cargo xtask docs")).collect()
}

fn pages() -> [(&'static str, String); 2] {
    [
        ("docs/reference/configuration.md", configuration()),
        ("docs/reference/differences.md", explained::markdown()),
    ]
}

/// The page about every setting.
fn configuration() -> String {
    let mut page = INTRODUCTION.to_owned();
    for (heading, keys) in GROUPS.iter().zip(KEYS) {
        let _ = write!(
            page,
            "\n## {heading}\n\n\
             | key | property | default | unit | allowed | what it does | acts on it |\n\
             | --- | --- | --- | --- | --- | --- | --- |\n"
        );
        keys.iter().for_each(|spec| page += &row(spec));
    }
    page
}

fn row(spec: &KeySpec) -> String {
    let code = |text: &str| match text {
        "" => String::new(),
        text => format!("`{}`", escape(text)),
    };
    let mut property = code(spec.property.unwrap_or_default());
    if let Some(older) = spec.older_property {
        let _ = write!(property, " or `{older}`");
    }
    let unit = if spec.unit == "-" { "" } else { spec.unit };
    format!(
        "| {} | {property} | {} | {} | {} | {} | {} |\n",
        code(spec.key.unwrap_or_default()),
        escape(spec.default),
        escape(unit),
        escape(&allowed(spec)),
        escape(spec.effect),
        escape(&acts(spec.status)),
    )
}

fn allowed(spec: &KeySpec) -> String {
    match spec.style {
        _ if spec.stays_on() => "false; anything else is true".to_owned(),
        Style::Bool | Style::BoolTrue | Style::Word(_) if spec.is_strict_protection() => {
            "strict boolean".to_owned()
        }
        Style::StrictInt => "strict int".to_owned(),
        Style::StrictLong => "strict long".to_owned(),
        Style::StrictBool => "strict boolean".to_owned(),
        Style::StrictDouble => "strict number".to_owned(),
        Style::Size => "strict number, also with k, m, g or % (`200m`)".to_owned(),
        Style::Interval => "strict number, also with ms, s, m, h or d (`30m`)".to_owned(),
        Style::Int => "int".to_owned(),
        Style::Long => "long".to_owned(),
        Style::DecimalOrDefault => "decimal long".to_owned(),
        Style::Double => "number".to_owned(),
        Style::Bool | Style::BoolTrue => "boolean".to_owned(),
        Style::Word(word) => format!("`{word}`, in any case; anything else is the default"),
        Style::ExactWord(word) => format!("exactly `{word}`; anything else is the default"),
        Style::OneOf(words) => {
            let word = |word: &&str| match *word {
                "" => "empty".to_owned(),
                word => format!("`{word}`"),
            };
            format!("{}, in any case", words.iter().map(word).collect::<Vec<_>>().join(", "))
        }
        Style::Text => "text".to_owned(),
        Style::Path => "path".to_owned(),
        Style::Host => "host name or address".to_owned(),
        Style::List => "list".to_owned(),
        Style::Class => "name of a Java class".to_owned(),
        Style::Hex => "hexadecimal number without 0x".to_owned(),
        Style::Member => "a line of the server list".to_owned(),
    }
}

fn acts(status: Status) -> String {
    match status {
        Status::Standalone => "yes".to_owned(),
        Status::Member => "in an ensemble".to_owned(),
        Status::JvmOnly => "JVM".to_owned(),
        Status::ClientOnly => "client".to_owned(),
    }
}

/// A bar ends a cell, also inside of code.
fn escape(text: &str) -> String {
    text.replace('|', "\\|")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_group_of_settings_has_its_heading() {
        assert_eq!(KEYS.len(), GROUPS.len());
        let first: Vec<_> = KEYS.iter().map(|keys| keys[0].name()).collect();
        // If the groups are reordered, the headings have to be checked.
        assert_eq!(first[0], "dataDir");
        assert_eq!(first[2], "snapCount");
        assert_eq!(first[3], "jute.maxbuffer");
    }

    #[test]
    fn every_setting_has_a_row_of_seven_cells() {
        let page = configuration();
        let rows = page.lines().filter(|line| line.starts_with("| ") && !line.contains("---"));
        let mut count = 0;
        for row in rows {
            let cells = row.replace("\\|", "").matches('|').count() - 1;
            assert_eq!(cells, 7, "{row}");
            count += 1;
        }
        assert_eq!(count, config::keys::all().count() + GROUPS.len());
    }
}
