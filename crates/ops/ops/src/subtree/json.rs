//! Data and stats as JSON.

use base64::prelude::{BASE64_STANDARD, Engine};
use client::Stat;
use serde_json::{Value, json};

/// A stat as JSON. Numbers that do not fit into JavaScript's are hex strings; times are ms since
/// 1970.
pub fn stat_json(stat: &Stat) -> Value {
    json!({
        "czxid": format!("0x{:x}", stat.czxid.0),
        "mzxid": format!("0x{:x}", stat.mzxid.0),
        "pzxid": format!("0x{:x}", stat.pzxid.0),
        "ctime": stat.ctime_ms,
        "mtime": stat.mtime_ms,
        "version": stat.version,
        "cversion": stat.cversion,
        "aversion": stat.aversion,
        "ephemeralOwner": format!("0x{:x}", stat.ephemeral_owner),
        "dataLength": stat.data_length,
        "numChildren": stat.num_children,
    })
}

/// Data as text, or as Base64 if it is not UTF-8.
pub fn data_json(data: Option<&[u8]>) -> Value {
    match data.map(|bytes| (bytes, std::str::from_utf8(bytes))) {
        None => Value::Null,
        Some((_, Ok(text))) => json!(text),
        Some((bytes, Err(_))) => json!({ "base64": BASE64_STANDARD.encode(bytes) }),
    }
}

/// The inverse of `data_json`; `None` for another value.
pub fn parse_data(value: &Value) -> Option<Option<Vec<u8>>> {
    Some(match value {
        Value::Null => None,
        Value::String(text) => Some(text.as_bytes().to_vec()),
        other => Some(BASE64_STANDARD.decode(other.get("base64")?.as_str()?).ok()?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_data_becomes_base64() {
        assert_eq!(data_json(None), Value::Null);
        assert_eq!(data_json(Some("é".as_bytes())), json!("é"));
        assert_eq!(data_json(Some(&[0xff])), json!({ "base64": "/w==" }));
    }
}
