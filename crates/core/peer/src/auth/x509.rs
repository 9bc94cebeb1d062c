//! The x509 scheme: distinguished names as text.

use proto::Id;

/// The x509 scheme's settings.
#[derive(Debug, Clone, Default)]
pub struct X509 {
    /// `X509AuthenticationProvider.superUser`.
    pub super_user: Option<String>,
}

/// Java's keywords of attributes, in capitals.
const KEYWORDS: &[&str] = &[
    "C",
    "CN",
    "DC",
    "DNQ",
    "DNQUALIFIER",
    "EMAIL",
    "EMAILADDRESS",
    "GENERATION",
    "GIVENNAME",
    "INITIALS",
    "IP",
    "L",
    "O",
    "OU",
    "S",
    "SERIALNUMBER",
    "ST",
    "STREET",
    "SURNAME",
    "T",
    "UID",
];

impl X509 {
    /// The identities of a client whose certificate has been verified.
    pub fn ids(&self, subject: &str) -> Vec<Id> {
        let mut ids = Vec::new();
        if self.super_user.as_deref() == Some(subject) {
            ids.push(Id::new("super", subject));
        }
        ids.push(Id::new("x509", subject));
        ids
    }
}

/// Whether a name may stand in an ACL: what Java's `X500Principal` can read.
pub fn is_valid(name: &str) -> bool {
    name.trim().is_empty() || parts(name).is_some_and(|parts| parts.into_iter().all(is_attribute))
}

/// The attributes, split where `,`, `;` or `+` is neither quoted nor escaped; `None` for an open
/// end.
fn parts(name: &str) -> Option<Vec<&str>> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut is_quoted = false;
    let mut is_escaped = false;
    for (at, c) in name.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            ',' | ';' | '+' if !is_quoted => {
                parts.push(&name[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    parts.push(&name[start..]);
    (!is_quoted && !is_escaped).then_some(parts)
}

fn is_attribute(part: &str) -> bool {
    let Some((key, value)) = part.split_once('=') else { return false };
    let key = key.trim().to_ascii_uppercase();
    let value = value.trim_start();
    let is_known = KEYWORDS.contains(&key.as_str());
    (is_known || is_number(key.strip_prefix("OID.").unwrap_or(&key))) && is_value(value)
}

/// An object identifier: `1.2.840`.
fn is_number(key: &str) -> bool {
    let numbers: Option<Vec<u32>> = key.split('.').map(|number| number.parse().ok()).collect();
    matches!(numbers.as_deref(), Some([0 | 1, 0..=39, ..] | [2, _, ..]))
}

fn is_value(value: &str) -> bool {
    if let Some(hex) = value.strip_prefix('#') {
        let hex = hex.trim_end();
        // A tag, a length and the value.
        return hex.len() >= 4 && hex.len() % 2 == 0 && hex.chars().all(|c| c.is_ascii_hexdigit());
    }
    match value.strip_prefix('"') {
        Some(quoted) => quoted.trim_end().strip_suffix('"').is_some_and(|text| {
            text.replace("\\\\", "").replace("\\\"", "").split('"').count() == 1
        }),
        None => is_unquoted(value),
    }
}

fn is_unquoted(value: &str) -> bool {
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        let is_good = match c {
            '<' | '>' | '"' => false,
            '\\' => match chars.next() {
                Some(c) if c.is_ascii_hexdigit() => {
                    chars.next().is_some_and(|c| c.is_ascii_hexdigit())
                }
                escaped => escaped.is_some_and(|c| ",+<>#;\"\\= ".contains(c)),
            },
            _ => true,
        };
        if !is_good {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results are those of Java 17.
    #[test]
    fn names_are_valid_as_in_java() {
        let good = [
            "",
            "CN=a",
            "cn=a",
            "CN=a,O=b",
            "CN=a;O=b",
            "CN=a+O=b",
            "CN=a, O=b",
            "CN = a",
            "1.2.3=a",
            "OID.1.2.3=a",
            "1.2.3=#0401ff",
            "CN=",
            "CN=a\\<b",
            "CN=\"a,b\"",
            "CN=a\\,b",
            "CN=a=b",
            "EMAILADDRESS=x@y",
            "S=x",
            "DNQ=x",
            "SERIALNUMBER=1",
            "C=ü",
            " CN=a ",
            "CN=a\\41",
            "CN=a#b",
        ];
        let bad = [
            "foo",
            "foo=bar",
            "CN=#04",
            "CN=#0",
            "CN=#zz",
            "CN=a,",
            "=a",
            ",",
            "CN=a<b",
            "CN=\"a\"b",
            "CN=\"a",
            "CN=a\\",
            "CN=a\"b",
            "E=x",
            "SN=x",
            "1=a",
            "1.=a",
            "CN=a,,O=b",
            "CN=a\\zz",
            "TITLE=x",
            "3.2=a",
        ];
        for name in good {
            assert!(is_valid(name), "{name}");
        }
        for name in bad {
            assert!(!is_valid(name), "{name}");
        }
    }

    #[test]
    fn the_super_user_is_both() {
        let x509 = X509 { super_user: Some("CN=admin".to_owned()) };
        assert_eq!(x509.ids("CN=a"), [Id::new("x509", "CN=a")]);
        let both = [Id::new("super", "CN=admin"), Id::new("x509", "CN=admin")];
        assert_eq!(x509.ids("CN=admin"), both);
    }
}
