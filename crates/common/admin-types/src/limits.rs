//! The limits of all tenants, stored as JSON in one ordinary znode:
//!
//! ```json
//! {"version":1,"limits":[
//! {"path":"/app","writes":200}
//! ]}
//! ```

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Index, IndexMut};

use serde_json::{Map, Value};

use crate::Tenant;

/// The znode. It exists only while there are limits.
pub const NODE: &str = "/zookeeper/limits";
/// Further entries are ignored.
pub const TENANTS_MAX: usize = 1000;
const VERSION: u64 = 1;

/// What can be limited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    /// Reads a second.
    Reads,
    /// Writes a second.
    Writes,
    /// Bytes of requests and replies a second.
    Bytes,
    /// Open connections.
    Connections,
    /// Watches that are set.
    Watches,
    /// Ephemeral nodes that exist.
    Ephemerals,
}

impl Resource {
    /// All of them, the rates first.
    pub const ALL: [Resource; 6] = {
        use Resource::*;
        [Reads, Writes, Bytes, Connections, Watches, Ephemerals]
    };

    /// The name of its JSON field and of its option.
    pub fn name(self) -> &'static str {
        ["reads", "writes", "bytes", "connections", "watches", "ephemerals"][self as usize]
    }

    /// Whether it is limited per second, as opposed to in total.
    pub fn is_rate(self) -> bool {
        matches!(self, Resource::Reads | Resource::Writes | Resource::Bytes)
    }
}

/// The limits of one tenant, by resource; `None` is unlimited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Limits([Option<u64>; 6]);

impl Limits {
    /// The resources that are limited.
    pub fn iter(self) -> impl Iterator<Item = (Resource, u64)> {
        Resource::ALL.into_iter().filter_map(move |resource| Some((resource, self[resource]?)))
    }

    /// The entry of `tenant` in the document.
    pub fn to_json(self, tenant: &Tenant) -> Value {
        let limits = self.iter().map(|(resource, max)| (resource.name(), Value::from(max)));
        limits.chain([(tenant.kind(), tenant.name().into())]).collect()
    }
}

impl Index<Resource> for Limits {
    type Output = Option<u64>;

    fn index(&self, resource: Resource) -> &Option<u64> {
        &self.0[resource as usize]
    }
}

impl IndexMut<Resource> for Limits {
    fn index_mut(&mut self, resource: Resource) -> &mut Option<u64> {
        &mut self.0[resource as usize]
    }
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |(resource, max): (Resource, u64)| {
            format!("{}={max}{}", resource.name(), if resource.is_rate() { "/s" } else { "" })
        };
        f.write_str(&self.iter().map(text).collect::<Vec<_>>().join(" "))
    }
}

/// The content of [`NODE`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Document {
    /// The valid entries.
    pub tenants: BTreeMap<Tenant, Limits>,
    /// The others, which have no effect. They are written back, because a newer release may
    /// understand them.
    pub ignored: Vec<Ignored>,
}

/// An entry that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ignored {
    /// The position in the list, from 1.
    number: usize,
    reason: String,
    entry: Value,
}

impl fmt::Display for Ignored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of {NODE}: {}", self.number, self.reason)
    }
}

impl Document {
    /// Parses the data of the node. Empty data has no limits.
    ///
    /// # Errors
    /// If the data as a whole is not this format.
    pub fn parse(data: &[u8]) -> Result<Self, String> {
        let mut document = Document::default();
        let data = data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(data).trim_ascii();
        if data.is_empty() {
            return Ok(document);
        }
        let json: Value =
            serde_json::from_slice(data).map_err(|error| format!("it is not JSON: {error}"))?;
        if json["version"] != VERSION {
            return Err(format!("its \"version\" is not {VERSION}"));
        }
        let entries = json["limits"].as_array().ok_or("its \"limits\" is not a list")?;
        for (number, entry) in (1..).zip(entries) {
            if let Err(reason) = document.add(entry) {
                document.ignored.push(Ignored { number, reason, entry: entry.clone() });
            }
        }
        Ok(document)
    }

    /// The data of the node, with one entry a line.
    pub fn to_text(&self) -> String {
        let valid = self.tenants.iter().map(|(tenant, limits)| limits.to_json(tenant).to_string());
        let ignored = self.ignored.iter().map(|ignored| ignored.entry.to_string());
        let entries = valid.chain(ignored).collect::<Vec<_>>().join(",\n");
        format!("{{\"version\":{VERSION},\"limits\":[\n{entries}\n]}}")
    }

    fn add(&mut self, entry: &Value) -> Result<(), String> {
        if self.tenants.len() == TENANTS_MAX {
            return Err(format!("at most {TENANTS_MAX} tenants can have limits"));
        }
        let (tenant, limits) = parse_entry(entry.as_object().ok_or("it is not a JSON object")?)?;
        if self.tenants.contains_key(&tenant) {
            return Err(format!("an earlier entry is for {tenant}, too"));
        }
        self.tenants.insert(tenant, limits);
        Ok(())
    }
}

/// Parses one entry of the document.
///
/// # Errors
/// What is wrong with it.
pub fn parse_entry(fields: &Map<String, Value>) -> Result<(Tenant, Limits), String> {
    let mut tenants = Vec::new();
    let mut limits = Limits::default();
    for (name, value) in fields {
        let text = value.as_str().unwrap_or_default();
        let invalid = |why: String| format!("invalid \"{name}\": {why}");
        match name.as_str() {
            "path" => tenants.push(Tenant::path(text).map_err(invalid)?),
            "identity" => tenants.push(Tenant::identity(text).map_err(invalid)?),
            "address" => tenants.push(Tenant::address(text).map_err(invalid)?),
            _ => {
                let resource = Resource::ALL.into_iter().find(|resource| resource.name() == name);
                let resource = resource.ok_or_else(|| {
                    format!("unknown field {:?}", name.chars().take(40).collect::<String>())
                })?;
                let min = u64::from(resource.is_rate());
                let max = value.as_u64().filter(|max| *max >= min);
                let expected = || invalid(format!("expected a whole number of at least {min}"));
                limits[resource] = Some(max.ok_or_else(expected)?);
            }
        }
    }
    match <[Tenant; 1]>::try_from(tenants) {
        Ok([tenant]) => Ok((tenant, limits)),
        Err(_) => Err("it needs exactly one of \"path\", \"identity\" and \"address\"".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stored by the first release with limits. It must stay readable.
    const VERSION_1: &str = r#"{"version":1,"limits":[
{"path":"/app","reads":1000,"writes":200},
{"bytes":1048576,"ephemerals":0,"identity":"digest:alice"},
{"address":"10.0.0.0/8","connections":50,"watches":9}
]}"#;

    #[test]
    fn version_1_is_read_and_written() {
        let document = Document::parse(VERSION_1.as_bytes()).unwrap();
        let lines = document.tenants.iter().map(|(tenant, limits)| format!("{tenant}: {limits}"));
        let expected = [
            "path /app: reads=1000/s writes=200/s",
            "identity digest:alice: bytes=1048576/s ephemerals=0",
            "address 10.0.0.0/8: connections=50 watches=9",
        ];
        assert_eq!(lines.collect::<Vec<_>>(), expected);
        let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        assert_eq!(json(&document.to_text()), json(VERSION_1));
    }

    #[test]
    fn a_malformed_entry_spoils_no_other_and_is_kept() {
        let text = r#"{"version":1,"limits":[7, {"path":"/a","writes":0}, {"path":"/a","writes":1},
            {"path":"/a/","reads":1}, {"reads":1}, {"path":"/b","speed":1}, {"address":"x"}]}"#;
        let document = Document::parse(text.as_bytes()).unwrap();
        assert_eq!(document.tenants.len(), 1);
        let numbers: Vec<_> = document.ignored.iter().map(|ignored| ignored.number).collect();
        assert_eq!(numbers, [1, 2, 4, 5, 6, 7]);
        assert_eq!(Document::parse(document.to_text().as_bytes()).unwrap().ignored.len(), 6);
    }

    #[test]
    fn other_formats_are_errors() {
        for text in ["writes=1", "[]", r#"{"version":2,"limits":[]}"#, r#"{"version":1}"#] {
            assert!(Document::parse(text.as_bytes()).is_err(), "{text}");
        }
    }
}
