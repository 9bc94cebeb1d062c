//! Matches a command's output against the output that a page shows.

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
    let expected = without_numbers(&expected.replace("REV", "..."));
    let found = without_numbers(found);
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

/// Days, months and halves of the day are numbers too.
const TIMES: [&str; 21] = [
    "Mon ", "Tue ", "Wed ", "Thu ", "Fri ", "Sat ", "Sun ", "Jan ", "Feb ", "Mar ", "Apr ", "May ",
    "Jun ", "Jul ", "Aug ", "Sep ", "Oct ", "Nov ", "Dec ", "AM", "PM",
];

/// Every number becomes `#`, and blanks at the end go.
fn without_numbers(line: &str) -> String {
    let mut shape = String::new();
    let mut line = line.trim_end().replace("127.0.0.1", "localhost");
    TIMES.iter().for_each(|word| line = line.replace(word, "#"));
    let mut rest = line.as_str();
    while let Some(next) = rest.chars().next() {
        let hex = rest
            .strip_prefix("0x")
            .filter(|rest| rest.starts_with(|c: char| c.is_ascii_hexdigit()));
        if let Some(digits) = hex {
            shape.push('#');
            rest = digits.trim_start_matches(|c: char| c.is_ascii_hexdigit());
        } else if next.is_ascii_digit() {
            shape.push('#');
            rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        } else {
            shape.push(next);
            rest = &rest[next.len_utf8()..];
        }
    }
    shape
}

#[test]
fn dots_stand_for_anything_and_numbers_for_numbers() {
    let lines = |text: &str| -> Vec<String> { text.lines().map(str::to_owned).collect() };
    let matches = |expected, found| matches(&lines(expected), &lines(found));
    assert!(matches("pid 12 at 0x1f\n...\nend", "pid 7 at 0x2\na\nb\nend\n"));
    assert!(matches("... INFO ... port 1", "2026-01-01 INFO [x] - port 2181"));
    assert!(!matches("Mode: leader", "Mode: follower"));
    assert!(!matches("a", "a\nb"));
    assert!(!matches("a\nb", "a"));
}
