//! The HELP texts of the Prometheus page.

use std::collections::HashMap;
use std::sync::LazyLock;

/// One line for each metric: its name, a blank, its description.
const TEXTS: &str = include_str!("help.txt");

pub(super) fn of(name: &str) -> Option<&'static str> {
    static BY_NAME: LazyLock<HashMap<&str, &str>> =
        LazyLock::new(|| TEXTS.lines().filter_map(|line| line.split_once(' ')).collect());
    BY_NAME.get(name).copied()
}
