//! Matches a command's output against the output that a page shows.

use std::sync::LazyLock;

use regex_lite::Regex;

/// Numbers that differ from run to run. All others have to be those of the page.
const VARYING: &[&str] = &[
    // Session ids and zxids.
    r"0x[0-9a-f]+",
    // Dates and times.
    r"(Mon|Tue|Wed|Thu|Fri|Sat|Sun) [A-Z][a-z]{2} +\d+ [\d:]+ UTC \d{4}",
    r"\d{4}-\d\d-\d\d",
    r"\d+/\d+/\d\d, [\d:]+.[AP]M",
    r"\d\d:\d\d:\d\d([.,]\d+)?|\d\d:\d\d UTC",
    r"[A-Z][a-z]{2} \d+, \d{4}, [\d:]+.[AP]M",
    r"\d{8}-\d{6}",
    r"\b([1-9]\d{9}|[1-9]\d{12})\b",
    // The port of a client.
    r":\d{5}\b",
];

/// The number behind one of these varies too.
const VARYING_LABELS: &[&str] = &[
    "pid[ =]|process ",
    // Traffic and latency.
    "min/avg/max: |Received: |Sent: |recved=|sent=|lresp=|lat=",
    r"(_latency|_packets_received|_packets_sent|_uptime)\t",
    // Snapshots are taken after a random number of transactions.
    r#"dataDirSize=|dataLogSize=|"zxid" : "|Removing file: #\t\S+\."#,
    // Who wins an election, and in which round, depends on the order of the starts.
    "FOLLOWING server |LEADING as server |epoch |^version=",
];

/// `...` in a line stands for anything, and a line of it for any lines.
pub fn matches(expected: &[String], found: &[String]) -> bool {
    match expected.split_first() {
        None => found.iter().all(|line| line.trim().is_empty()),
        Some((line, rest)) if line.trim() == "..." => {
            (0..=found.len()).any(|skipped| matches(rest, &found[skipped..]))
        }
        Some((line, rest)) => match found.split_first() {
            Some((first, others)) => line_matches(line, first) && matches(rest, others),
            None => line.trim().is_empty() && matches(rest, found),
        },
    }
}

fn line_matches(expected: &str, found: &str) -> bool {
    // The revision of the build is not a number.
    let expected = normalize(&expected.replace("REV", "..."));
    let found = normalize(found);
    let parts: Vec<&str> = expected.split("...").collect();
    let Some((last, firsts)) = parts.split_last() else { return true };
    let Some((start, middle)) = firsts.split_first() else { return expected == found };
    let Some(mut rest) = found.strip_prefix(start) else { return false };
    for part in middle {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(last)
}

/// Every varying number becomes `#`, and blanks at the end go.
fn normalize(line: &str) -> String {
    static VALUES: LazyLock<Regex> = LazyLock::new(|| Regex::new(&VARYING.join("|")).unwrap());
    static LABELLED: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(&format!(r"({})[\da-f]+([./]\d+)*\b", VARYING_LABELS.join("|"))).unwrap()
    });
    let line = line.trim_end().replace("127.0.0.1", "localhost");
    LABELLED.replace_all(&VALUES.replace_all(&line, "#"), "$1#").into_owned()
}

#[test]
fn dots_stand_for_anything_and_fixed_numbers_are_compared() {
    let lines = |text: &str| -> Vec<String> { text.lines().map(str::to_owned).collect() };
    let matches = |expected, found| matches(&lines(expected), &lines(found));
    assert!(matches("pid 12 at 0x1f\n...\nend", "pid 7 at 0x2\na\nb\nend\n"));
    assert!(matches("... INFO ... port 2181", "2026-01-01 INFO [x] - port 2181"));
    assert!(!matches("7 nodes at 0x1", "8 nodes at 0x1"));
    assert!(!matches("Mode: leader", "Mode: follower"));
    assert!(!matches("a", "a\nb"));
    assert!(!matches("a\nb", "a"));
}
