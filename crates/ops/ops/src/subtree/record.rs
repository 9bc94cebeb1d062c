//! The lines of an export.

use client::AclList;
use proto::{EphemeralRules, EphemeralType};
use serde_json::{Map, Value, json};

use super::acl::{acl_word, is_masked, parse_acl};
use super::json::{data_json, parse_data};
use super::walk::Visited;

/// A node in an export: one JSON object a line, parents first, siblings sorted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The path relative to the root of the export; the root's own is empty.
    pub path: String,
    pub data: Option<Vec<u8>>,
    /// Entries as they are typed: `scheme:id:perms`.
    pub acl: Vec<String>,
    pub kind: Kind,
    /// The number that its next sequential child gets, unless that is the number of its children.
    pub sequence: Option<i32>,
    /// Whether roles protected nodes of the export, which no ACL shows. Only its root says so.
    pub is_granted: bool,
}

/// When the server deletes a node by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The node stays, as far as is known.
    Plain,
    /// The node ends with its session. Sessions are not exported, so the node is not imported.
    Ephemeral,
    /// The node is deleted some time after its last child.
    Container,
    /// The node is deleted after this many ms without children and changes.
    Ttl(u64),
}

/// Why a record cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum InvalidRecord {
    #[error("{relative:?}: invalid path; expected \"\" or one such as /a/b")]
    Path { relative: String },
    #[error("{path}: invalid ACL; expected scheme:id:perms")]
    Acl { path: String },
}

impl Kind {
    /// The kind that the owner in a stat encodes. Servers show clients only the owners of
    /// ephemerals.
    pub fn of(owner: i64) -> Self {
        let rules = EphemeralRules { extended_types: true, emulate_353: false };
        match rules.classify(owner) {
            Ok(EphemeralType::Void) => Kind::Plain,
            Ok(EphemeralType::Container) => Kind::Container,
            Ok(EphemeralType::Ttl(ttl_ms)) => Kind::Ttl(ttl_ms.unsigned_abs()),
            Ok(EphemeralType::Session) | Err(_) => Kind::Ephemeral,
        }
    }
}

impl Record {
    /// A visited node; `root` is where the walk began.
    pub fn of(node: Visited, root: &str) -> Self {
        let content = node.content.expect("exports walk over contents");
        let root = root.trim_end_matches('/');
        let path = node.path.strip_prefix(root).filter(|path| *path != "/").unwrap_or_default();
        Record {
            path: path.to_owned(),
            data: content.data.bytes().map(<[u8]>::to_vec),
            acl: content.acl.entries().iter().map(acl_word).collect(),
            kind: Kind::of(node.stat.ephemeral_owner),
            sequence: Some(node.stat.sequence_counter())
                .filter(|counter| *counter != node.stat.num_children),
            is_granted: false,
        }
    }

    pub fn to_json(&self) -> Value {
        let mut value = json!({
            "path": self.path,
            "data": data_json(self.data.as_deref()),
            "acl": self.acl,
        });
        match self.kind {
            Kind::Plain => {}
            Kind::Ephemeral => value["ephemeral"] = json!(true),
            Kind::Container => value["container"] = json!(true),
            Kind::Ttl(ttl_ms) => value["ttl"] = json!(ttl_ms),
        }
        if let Some(sequence) = self.sequence {
            value["sequence"] = json!(sequence);
        }
        if self.is_granted {
            value["granted"] = json!(true);
        }
        value
    }

    fn from_json(value: &Value) -> Option<Self> {
        let fields: &Map<String, Value> = value.as_object()?;
        let data = parse_data(fields.get("data")?)?;
        let acl = fields.get("acl")?.as_array()?.iter();
        let is = |name| fields.get(name).is_some_and(|value| value == &json!(true));
        let kind = match fields.get("ttl") {
            Some(ttl_ms) => Kind::Ttl(ttl_ms.as_u64()?),
            None if is("ephemeral") => Kind::Ephemeral,
            None if is("container") => Kind::Container,
            None => Kind::Plain,
        };
        let sequence = match fields.get("sequence") {
            Some(number) => Some(i32::try_from(number.as_i64()?).ok()?),
            None => None,
        };
        Some(Record {
            path: fields.get("path")?.as_str()?.to_owned(),
            data,
            acl: acl.map(|entry| Some(entry.as_str()?.to_owned())).collect::<Option<_>>()?,
            kind,
            sequence,
            is_granted: is("granted"),
        })
    }

    /// Parses a line of an export.
    pub fn parse(line: &[u8]) -> Option<Self> {
        Record::from_json(&serde_json::from_slice(line).ok()?)
    }

    /// Its path in an import at `root`.
    pub fn path_below(&self, root: &str) -> String {
        let path = format!("{}{}", root.trim_end_matches('/'), self.path);
        if path.is_empty() { "/".to_owned() } else { path }
    }

    /// Checks that this record can be imported at `root`.
    pub fn check(&self, root: &str) -> Result<(), InvalidRecord> {
        // A path without the leading slash would name a sibling of the root.
        let is_below = self.path.is_empty() || self.path.starts_with('/');
        if !is_below || client::path::check(&self.path_below(root)).is_err() {
            return Err(InvalidRecord::Path { relative: self.path.clone() });
        }
        if self.acl.is_empty() || self.acl_list().is_none() {
            return Err(InvalidRecord::Acl { path: self.path_below(root) });
        }
        Ok(())
    }

    /// Whether the server has hidden a digest of the ACL from the exporting client.
    pub fn has_masked_acl(&self) -> bool {
        self.acl.iter().any(|entry| entry.starts_with("digest:"))
            && self.acl_list().is_some_and(|acl| is_masked(&acl))
    }

    /// The ACL for a server; `None` when an entry is invalid.
    pub fn acl_list(&self) -> Option<AclList> {
        parse_acl(&self.acl)
    }
}
