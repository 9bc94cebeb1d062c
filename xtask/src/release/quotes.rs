//! Quotes of recorded figures: `[668](test-results.md#figures "Apache tests passed")`.

use std::collections::BTreeMap;

use regex_lite::{Captures, Regex};

/// Stands for a figure that no passed job has recorded.
pub(super) const UNKNOWN: &str = "not measured";

/// The text with the recorded value in each quote.
pub(super) fn update(text: &str, figures: &BTreeMap<&str, String>) -> String {
    // A link to the results is a quote if it has a title, or if its text begins with a digit.
    let quote = Regex::new(r"\[([^\[\]]*)\](\([^ ()]*test-results\.md[^\s()]*\s*([^()]*)\))");
    let current = |quote: &Captures<'_>| match quote[3].trim_matches(['"', '\'']) {
        "" if !quote[1].starts_with(char::is_numeric) => quote[0].to_owned(),
        name => format!("[{}]{}", figures.get(name).map_or(UNKNOWN, String::as_str), &quote[2]),
    };
    quote.expect("the pattern is valid").replace_all(text, current).into_owned()
}
