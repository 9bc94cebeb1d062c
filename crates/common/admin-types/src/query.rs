//! How a report is requested: as parameters of the admin port's route, or of a virtual node.

use std::fmt;
use std::str::FromStr;

/// The route on the admin port.
pub const ROUTE: &str = "/load";
/// A getData of this path, with `?` and parameters, returns a report. The node is in no list of
/// children, snapshot or digest.
pub const NODE: &str = "/zookeeper/load";
/// The seconds that a server remembers.
pub const WINDOW_MAX_S: u32 = 10;
/// Keeps a report below the 1 MB that clients accept.
pub const ROWS_MAX: usize = 200;
const SEARCH_MAX_BYTES: usize = 256;

/// What a report is to contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// Rates are averages over this many whole seconds and the current one.
    pub window_s: u32,
    /// The length of each list.
    pub rows: usize,
    /// The order of each list.
    pub sort: Sort,
    /// Instead of the lists, the owner of this ephemeral node.
    pub owner: Option<String>,
    /// Only the rows that contain this text.
    pub search: Option<String>,
    /// What is reported.
    pub topic: Topic,
}

/// The values of the parameter `report`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are those of a report's fields")]
pub enum Topic {
    Load,
    Slow,
    Events,
}

/// The figure that rows are ordered by, highest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are those of a row's fields")]
pub enum Sort {
    Requests,
    Reads,
    Writes,
    Bytes,
    Watches,
    Ephemerals,
}

const SORTS: [(Sort, &str); 6] = [
    (Sort::Requests, "requests"),
    (Sort::Reads, "reads"),
    (Sort::Writes, "writes"),
    (Sort::Bytes, "bytes"),
    (Sort::Watches, "watches"),
    (Sort::Ephemerals, "ephemerals"),
];

impl FromStr for Sort {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = SORTS.iter().find(|(_, name)| *name == text).map(|(sort, _)| *sort);
        found.ok_or_else(|| format!("expected one of {}", SORTS.map(|(_, name)| name).join(", ")))
    }
}

impl fmt::Display for Sort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(SORTS[*self as usize].1)
    }
}

impl Default for Query {
    fn default() -> Self {
        Query {
            window_s: 2,
            rows: 20,
            sort: Sort::Requests,
            owner: None,
            search: None,
            topic: Topic::Load,
        }
    }
}

impl Query {
    /// Parses names and values.
    pub fn parse<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Self, String> {
        let mut query = Query::default();
        for (name, value) in pairs {
            let number = |max: usize| {
                let number = value.parse().ok().filter(|number| (1..=max).contains(number));
                number.ok_or_else(|| format!("{name} must be a number from 1 to {max}"))
            };
            match name {
                "window" => query.window_s = number(WINDOW_MAX_S as usize)? as u32,
                "rows" => query.rows = number(ROWS_MAX)?,
                "sort" => query.sort = value.parse().map_err(|why| format!("sort: {why}"))?,
                "owner" => query.owner = Some(value.to_owned()),
                "search" if value.len() > SEARCH_MAX_BYTES => {
                    return Err(format!("search must have at most {SEARCH_MAX_BYTES} bytes"));
                }
                "search" => query.search = Some(value.to_owned()).filter(|text| !text.is_empty()),
                "report" => {
                    query.topic = match value {
                        "load" => Topic::Load,
                        "slow" => Topic::Slow,
                        "events" => Topic::Events,
                        _ => return Err("report must be load, slow or events".to_owned()),
                    }
                }
                _ => {
                    return Err("the parameters are window, rows, sort, search, owner and report"
                        .to_owned());
                }
            }
        }
        Ok(query)
    }

    /// The inverse of [`Query::parse`].
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        let mut pairs = match (&self.owner, self.topic) {
            (Some(path), _) => return vec![("owner", path.clone())],
            (None, Topic::Load) => {
                vec![("window", self.window_s.to_string()), ("sort", self.sort.to_string())]
            }
            (None, Topic::Slow) => vec![("report", "slow".to_owned())],
            (None, Topic::Events) => vec![("report", "events".to_owned())],
        };
        pairs.push(("rows", self.rows.to_string()));
        pairs.extend(self.search.clone().map(|text| ("search", text)));
        pairs
    }

    /// The route with its parameters.
    pub fn to_target(&self) -> String {
        let mut parameters = form_urlencoded::Serializer::new(String::new());
        format!("{ROUTE}?{}", parameters.extend_pairs(self.pairs()).finish())
    }

    /// Parses a path that [`is_node`]. The value of `owner` is all the rest, without escapes; the
    /// others are encoded as in a URL.
    pub fn from_node(path: &str) -> Result<Self, String> {
        let parameters = path.split_once('?').map_or("", |(_, parameters)| parameters);
        if let Some(owner) = parameters.strip_prefix("owner=") {
            return Query::parse([("owner", owner)]);
        }
        let pairs = Vec::from_iter(form_urlencoded::parse(parameters.as_bytes()));
        Query::parse(pairs.iter().map(|(name, value)| (&**name, &**value)))
    }

    /// The inverse of [`Query::from_node`].
    pub fn to_node(&self) -> String {
        match &self.owner {
            // Clients refuse a path that ends with a slash. The root may be named by the empty path.
            Some(path) => format!("{NODE}?owner={}", path.trim_end_matches('/')),
            None => format!(
                "{NODE}?{}",
                form_urlencoded::Serializer::new(String::new()).extend_pairs(self.pairs()).finish()
            ),
        }
    }
}

/// Whether `path` is [`NODE`], with or without parameters.
pub fn is_node(path: &[u8]) -> bool {
    matches!(path.strip_prefix(NODE.as_bytes()), Some([] | [b'?', ..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_survives_as_a_path() {
        let search = Some("/a/ &b=%".to_owned());
        let lists = Query { window_s: 7, rows: 3, sort: Sort::Watches, search, ..Query::default() };
        let owner = Query { owner: Some("/a?b&rows=1".to_owned()), ..Query::default() };
        for query in [lists, owner, Query { topic: Topic::Slow, ..Query::default() }] {
            assert!(is_node(query.to_node().as_bytes()));
            assert_eq!(Query::from_node(&query.to_node()), Ok(query));
        }
        let root = Query { owner: Some("/".to_owned()), ..Query::default() };
        assert!(proto::path::is_valid(&root.to_node()));
        assert!(!is_node(b"/zookeeper/loads"));
        assert!(Query::from_node("/zookeeper/load?rows=0").is_err());
    }
}
