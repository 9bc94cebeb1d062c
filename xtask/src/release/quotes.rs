//! Quotes of recorded figures: `[668](test-results.md#figures "Apache tests passed")`.

use std::collections::BTreeMap;

use regex_lite::{Captures, Regex};

/// Stands for a figure that no passed job has recorded.
pub(super) const UNKNOWN: &str = "not measured";

/// The text with the recorded value in each quote.
pub(super) fn update(text: &str, figures: &BTreeMap<&str, String>) -> String {
    let quote = Regex::new(r#"\[[^\[\]]*\](\([^ ()]*test-results\.md[^ ()]*\s+"([^"]*)"\))"#);
    let current = |quote: &Captures<'_>| {
        format!("[{}]{}", figures.get(&quote[2]).map_or(UNKNOWN, String::as_str), &quote[1])
    };
    quote.expect("the pattern is valid").replace_all(text, current).into_owned()
}
