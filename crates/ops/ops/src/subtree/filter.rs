//! The conditions of `find`.

use client::Client;
use wildmatch::WildMatch;

use super::path::name;
use super::walk::{Visited, Walk};

/// A node matches if it meets every condition that is set.
#[derive(Debug, Default)]
pub struct Filter<'a> {
    /// A pattern for its name.
    pub name: Option<WildMatch>,
    /// Text that its data contains.
    pub data: Option<&'a str>,
    pub is_ephemeral: bool,
    /// It has neither data nor children.
    pub is_empty: bool,
    /// Its data was last written before this time, in ms since 1970.
    pub modified_before_ms: Option<i64>,
    /// Its data has more bytes than this.
    pub larger_than: Option<u64>,
}

impl Filter<'_> {
    /// A walk that reads what the conditions need.
    pub fn walk<'a>(&self, client: &'a Client, root: &str) -> Walk<'a> {
        if self.data.is_some() { Walk::contents(client, root) } else { Walk::names(client, root) }
    }

    pub fn matches(&self, node: &Visited) -> bool {
        let stat = &node.stat;
        let data = node.content.as_ref().and_then(|it| it.data.bytes()).unwrap_or_default();
        self.name.as_ref().is_none_or(|pattern| pattern.matches(name(&node.path)))
            && self.data.is_none_or(|part| contains(data, part.as_bytes()))
            && (!self.is_ephemeral || stat.ephemeral_owner != 0)
            && (!self.is_empty || (stat.data_length == 0 && stat.num_children == 0))
            && self.modified_before_ms.is_none_or(|time_ms| stat.mtime_ms < time_ms)
            && self
                .larger_than
                .is_none_or(|bytes| u64::from(stat.data_length.unsigned_abs()) > bytes)
    }
}

fn contains(data: &[u8], part: &[u8]) -> bool {
    part.is_empty() || data.windows(part.len()).any(|window| window == part)
}
