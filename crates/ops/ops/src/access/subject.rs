//! Turns a certificate's subject, as openssl or keytool prints it, into a client's `x509` identity.
//!
//! The identity is Java's form of RFC 2253, as in [`tls::subject`]: the certificate's last attribute
//! comes first. keytool prints that order too, and openssl by default the opposite one.

use crate::Failure;

/// The attributes that an identity has by name and as text.
const KEYWORDS: [&str; 9] = ["CN", "C", "L", "ST", "STREET", "O", "OU", "UID", "DC"];
/// Further names of the tools, and the key of each in an identity.
const OTHER_NAMES: [(&[&str], &str); 21] = [
    (&["street"], "STREET"),
    (&["S"], "ST"),
    (&["emailAddress", "EMAILADDRESS"], EMAIL),
    (&["unstructuredName"], "1.2.840.113549.1.9.2"),
    (&["SN", "SURNAME"], "2.5.4.4"),
    (&["serialNumber", "SERIALNUMBER"], "2.5.4.5"),
    (&["title", "T"], "2.5.4.12"),
    (&["description"], "2.5.4.13"),
    (&["businessCategory"], "2.5.4.15"),
    (&["postalCode"], "2.5.4.17"),
    (&["name"], "2.5.4.41"),
    (&["GN", "GIVENNAME"], "2.5.4.42"),
    (&["initials", "INITIALS"], "2.5.4.43"),
    (&["generationQualifier", "GENERATION"], "2.5.4.44"),
    (&["dnQualifier", "DNQ"], "2.5.4.46"),
    (&["pseudonym"], "2.5.4.65"),
    (&["role"], "2.5.4.72"),
    (&["organizationIdentifier"], "2.5.4.97"),
    (&["jurisdictionL"], "1.3.6.1.4.1.311.60.2.1.1"),
    (&["jurisdictionST"], "1.3.6.1.4.1.311.60.2.1.2"),
    (&["jurisdictionC"], JURISDICTION_COUNTRY),
];
const EMAIL: &str = "1.2.840.113549.1.9.1";
const JURISDICTION_COUNTRY: &str = "1.3.6.1.4.1.311.60.2.1.3";
/// The attributes that their standard allows only as a PrintableString.
const ALWAYS_PRINTABLE: [&str; 3] = ["2.5.4.5", "2.5.4.46", JURISDICTION_COUNTRY];

const UTF8_STRING: u8 = 0x0c;
const PRINTABLE_STRING: u8 = 0x13;
const IA5_STRING: u8 = 0x16;

struct Subject<'a> {
    /// The relative names, in the order of an identity. Nearly all have one attribute.
    names: Vec<Vec<Attribute<'a>>>,
    /// The text shows which tool has printed it.
    is_order_known: bool,
}

struct Attribute<'a> {
    key: &'a str,
    value: Value,
}

enum Value {
    Text(String),
    /// The hex digits of the DER encoding.
    Encoded(String),
}

/// How a tool prints a backslash that is part of a value.
#[derive(Clone, Copy)]
enum Backslash {
    Escaped,
    /// openssl's form with slashes, whose only escapes are `\xC3`, `\/` and `\+`.
    Bare,
    /// openssl's other forms. With `-nameopt utf8` it escapes nothing.
    EscapedOrBare,
}

impl Backslash {
    fn read(self, value: &str) -> Option<String> {
        match self {
            Backslash::Escaped => unescape(value),
            Backslash::Bare => unescape(&escape_bare(value)),
            Backslash::EscapedOrBare => {
                unescape(value).or_else(|| unescape(&value.replace('\\', r"\\")))
            }
        }
    }
}

/// Doubles each backslash that begins no escape of [`Backslash::Bare`].
fn escape_bare(value: &str) -> String {
    let mut escaped = String::new();
    for (at, c) in value.char_indices() {
        let begins_escape = matches!(
            value.as_bytes()[at + 1..],
            [b'/' | b'+', ..] | [b'x', b'0'..=b'9' | b'A'..=b'F', b'0'..=b'9' | b'A'..=b'F', ..]
        );
        if c == '\\' && !begins_escape {
            escaped.push(c);
        }
        escaped.push(c);
    }
    escaped
}

/// The identities of the certificates with this subject. An identity has rare attributes, such as a
/// postal code, with their string type, which the tools do not print. There is then one for each of
/// the two types in use.
pub(super) fn identities(text: &str) -> Result<Vec<String>, Failure> {
    let subject = Subject::parse(text).ok_or_else(|| {
        Failure::invalid(format!(
            "{text:?} is no subject of a certificate, such as CN=app,O=Example; connect with \
             that certificate and run: oxkeeper cli whoami"
        ))
    })?;
    let mut identities = vec![subject.identity(UTF8_STRING), subject.identity(PRINTABLE_STRING)];
    identities.dedup();
    Ok(identities)
}

/// A warning if `text` looks like openssl's order, but does not show that it is.
pub fn doubt(text: &str) -> Option<String> {
    let subject = Subject::parse(text).filter(|subject| !subject.is_order_known)?;
    let first = subject.names.first()?.first()?;
    (subject.names.len() > 1 && matches!(first.key, "C" | "ST" | "L" | "O" | "OU" | "DC")).then(|| {
        format!(
            "{text:?} is taken in the order of keytool and RFC 2253. openssl prints the reverse \
             order: if it is from there, revoke it and pass the whole line, with subject="
        )
    })
}

impl<'a> Subject<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let line = line.trim_start().trim_end_matches(['\r', '\n']);
        let of_openssl = line.strip_prefix("subject=").or(line.strip_prefix("Subject:"));
        let of_keytool = line.strip_prefix("Owner:");
        let text = of_openssl.or(of_keytool).unwrap_or(line).trim_start();
        let (parts, is_forward) = match text.strip_prefix('/') {
            Some(rest) => (split(rest, '/'), true),
            None => {
                let parts = split(text, ',');
                // Only openssl puts blanks around `=`. With `-nameopt RFC2253` it prints none at all.
                let has_wide_equals = text.split_once('=')?.0.ends_with(' ');
                let has_wide_commas = parts.get(1).is_some_and(|part| part.starts_with(' '));
                (parts, has_wide_equals || (of_openssl.is_some() && has_wide_commas))
            }
        };
        // Only openssl prints a comma in a value without escaping it.
        if !is_forward && of_openssl.is_none() && unescaped(text, ',').len() >= parts.len() {
            return None;
        }
        let backslash = match of_openssl {
            _ if text.starts_with('/') => Backslash::Bare,
            Some(_) => Backslash::EscapedOrBare,
            None => Backslash::Escaped,
        };
        let attribute = |text| Attribute::parse(text, backslash);
        let name = |part| split(part, '+').into_iter().map(attribute).collect();
        let mut names: Vec<Vec<_>> = parts.into_iter().map(name).collect::<Option<_>>()?;
        if is_forward {
            names.reverse();
        } else if of_openssl.is_some() && !text.contains(" + ") {
            // For RFC 2253, openssl also reverses the attributes within a name, and Java does not.
            names.iter_mut().for_each(|attributes| attributes.reverse());
        }
        Some(Subject { names, is_order_known: is_forward || of_openssl.or(of_keytool).is_some() })
    }

    fn identity(&self, string_type: u8) -> String {
        let name = |attributes: &Vec<Attribute<'_>>| {
            Vec::from_iter(attributes.iter().map(|attribute| attribute.text(string_type))).join("+")
        };
        Vec::from_iter(self.names.iter().map(name)).join(",")
    }
}

impl<'a> Attribute<'a> {
    fn parse(text: &'a str, backslash: Backslash) -> Option<Self> {
        let (name, value) = text.split_once('=')?;
        let value = match value.trim().strip_prefix('#') {
            Some(hex) if hex.len() >= 4 && hex.bytes().all(|byte| byte.is_ascii_hexdigit()) => {
                Value::Encoded(hex.to_ascii_lowercase())
            }
            _ => Value::Text(backslash.read(value.trim_start())?),
        };
        Some(Attribute { key: key(name.trim())?, value })
    }

    fn text(&self, string_type: u8) -> String {
        let key = self.key;
        let text = match &self.value {
            Value::Encoded(hex) => return format!("{key}=#{hex}"),
            Value::Text(text) if KEYWORDS.contains(&key) => {
                return format!("{key}={}", escape(text));
            }
            Value::Text(text) => text,
        };
        let is_printable = |c: char| c.is_ascii_alphanumeric() || " '()+,-./:=?".contains(c);
        let tag = match key {
            EMAIL => IA5_STRING,
            _ if !text.chars().all(is_printable) => UTF8_STRING,
            _ if ALWAYS_PRINTABLE.contains(&key) => PRINTABLE_STRING,
            _ => string_type,
        };
        let length = match text.len() {
            short @ ..0x80 => format!("{short:02x}"),
            medium @ 0x80..0x100 => format!("81{medium:02x}"),
            long => format!("82{long:04x}"),
        };
        let bytes = hex::encode(text);
        format!("{key}=#{tag:02x}{length}{bytes}")
    }
}

/// The key in an identity for a tool's name of an attribute.
fn key(name: &str) -> Option<&str> {
    let name = name.strip_prefix("OID.").unwrap_or(name);
    let is_number = name.contains('.') && name.split('.').all(|arc| arc.parse::<u64>().is_ok());
    if is_number || KEYWORDS.contains(&name) {
        return Some(name);
    }
    OTHER_NAMES.iter().find(|(names, _)| names.contains(&name)).map(|(_, key)| *key)
}

/// Splits at each `separator` that another attribute follows.
fn split(text: &str, separator: char) -> Vec<&str> {
    let is_name = |name: &str| name.trim().chars().all(|c| c.is_ascii_alphanumeric() || c == '.');
    let mut parts = Vec::new();
    let mut start = 0;
    for at in unescaped(text, separator) {
        if text[at + 1..].split_once('=').is_some_and(|(name, _)| is_name(name)) {
            parts.push(&text[start..at]);
            start = at + 1;
        }
    }
    parts.push(&text[start..]);
    parts
}

/// The positions at which `wanted` is neither quoted nor escaped.
fn unescaped(text: &str, wanted: char) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut is_quoted = false;
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => _ = chars.next(),
            '"' => is_quoted = !is_quoted,
            _ if c == wanted && !is_quoted => positions.push(at),
            _ => {}
        }
    }
    positions
}

/// Removes quotes, trailing blanks, and the escapes `\,`, `\C3` and `\xC3`.
fn unescape(value: &str) -> Option<String> {
    let quoted = match value.trim_end().strip_prefix('"') {
        Some(rest) => Some(rest.strip_suffix('"')?),
        None => None,
    };
    let mut rest = quoted.unwrap_or(value);
    let mut bytes = Vec::new();
    while let Some((plain, escaped)) = rest.split_once('\\') {
        bytes.extend(plain.bytes());
        let digits = escaped.strip_prefix('x').unwrap_or(escaped);
        match digits.get(..2).filter(|pair| pair.bytes().all(|byte| byte.is_ascii_hexdigit())) {
            Some(pair) => {
                bytes.push(u8::from_str_radix(pair, 16).ok()?);
                rest = &digits[2..];
            }
            None => {
                bytes.push(escaped.bytes().next().filter(|byte| b",=+<>#;\"\\/ ".contains(byte))?);
                rest = &escaped[1..];
            }
        }
    }
    bytes.extend(if quoted.is_some() { rest } else { rest.trim_end() }.bytes());
    String::from_utf8(bytes).ok()
}

fn escape(text: &str) -> String {
    let inner = text.len() - text.trim_start_matches(' ').len()..text.trim_end_matches(' ').len();
    let mut escaped = String::new();
    for (at, c) in text.char_indices() {
        if ",=+<>#;\"\\".contains(c) || !inner.contains(&at) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_gives_the_same_identity() {
        let identity = r"1.2.840.113549.1.9.1=#1603614062,CN=app+UID=7,O=Bär\, Inc.,C=DE";
        for text in [
            identity,
            r#"subject=C = DE, O = "B\C3\A4r, Inc.", CN = app + UID = 7, emailAddress = a@b"#,
            r#"C = DE, O = "Bär, Inc.", CN = app + UID = 7, emailAddress = a@b"#,
            "subject=C=DE, O=Bär, Inc., CN=app + UID=7, emailAddress=a@b\n",
            "    Subject: C=DE, O=Bär, Inc., CN=app + UID=7, emailAddress=a@b",
            r"subject= /C=DE/O=B\xC3\xA4r, Inc./CN=app+UID=7/emailAddress=a@b",
            r"subject=emailAddress=a@b,UID=7+CN=app,O=B\C3\A4r\, Inc.,C=DE",
            r#"Owner: EMAILADDRESS=a@b, CN=app + UID=7, O="Bär, Inc.", C=DE"#,
            r#"EMAILADDRESS=a@b, CN=app + UID=7, O="Bär, Inc.", C=DE"#,
        ] {
            assert_eq!(identities(text).unwrap(), [identity], "{text}");
            assert_eq!(doubt(text), None, "{text}");
        }
    }

    #[test]
    fn a_backslash_is_read_as_each_form_of_openssl_prints_it() {
        for user in ["svc", "admin", "xavier"] {
            for start in [r"O = a, CN = DOM\\", r"O=a, CN=DOM\\", r"O=a, CN=DOM\", r"/O=a/CN=DOM\"]
            {
                let text = format!("subject={start}{user}");
                assert_eq!(identities(&text).unwrap(), [format!(r"CN=DOM\\{user},O=a")], "{text}");
            }
        }
        assert_eq!(identities(r"/CN=DOM\41\/\xC3\xA4").unwrap(), [r"CN=DOM\\41/ä"]);
    }

    #[test]
    fn an_unknown_string_type_gives_two_identities() {
        assert_eq!(identities("OID.2.5.4.17=1").unwrap(), ["2.5.4.17=#0c0131", "2.5.4.17=#130131"]);
    }

    #[test]
    fn an_unknown_order_is_kept_and_questioned() {
        assert_eq!(identities("C=DE, CN=app").unwrap(), ["C=DE,CN=app"]);
        assert!(doubt("C=DE, CN=app").is_some());
    }

    #[test]
    fn what_could_never_match_is_refused() {
        for text in
            ["", "app", "cn=a", "CN=a,", "CN=a,XY=b", "CN=\"a", r"CN=a\", r"CN=\ä", "issuer=CN=a"]
        {
            assert!(identities(text).is_err(), "{text}");
        }
    }
}
