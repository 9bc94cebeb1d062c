//! The messages of DIGEST-MD5: lists of `name="value"` (RFC 2831, section 7.1).

use crate::Error;

/// The directives of a message, in order.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Directives(Vec<(String, Vec<u8>)>);

impl Directives {
    /// Reads a message. Commas and blanks separate, as in Java.
    pub(crate) fn parse(message: &[u8]) -> Result<Self, Error> {
        let mut rest = message;
        let mut found = Vec::new();
        loop {
            rest = skip(rest, |byte| is_blank(byte) || byte == b',');
            if rest.is_empty() {
                return Ok(Directives(found));
            }
            let name = take(&mut rest, |byte| !is_blank(byte) && byte != b'=' && byte != b',');
            rest = skip(rest, is_blank);
            let Some(after) = rest.strip_prefix(b"=") else {
                return Err(Error::Unreadable("a name has no value"));
            };
            rest = skip(after, is_blank);
            if name.is_empty() || rest.is_empty() {
                return Err(Error::Unreadable("a name or its value is empty"));
            }
            let value = take_value(&mut rest)?;
            found.push((String::from_utf8_lossy(name).to_ascii_lowercase(), value));
        }
    }

    /// The value of an optional directive, which must not be repeated.
    pub(crate) fn get(&self, name: &'static str) -> Result<Option<&[u8]>, Error> {
        let mut values = self.all(name);
        match (values.next(), values.next()) {
            (_, Some(_)) => Err(Error::Repeated(name)),
            (value, None) => Ok(value),
        }
    }

    /// The value of a required directive.
    pub(crate) fn require(&self, name: &'static str) -> Result<&[u8], Error> {
        self.get(name)?.ok_or(Error::Missing(name))
    }

    /// All values of a directive.
    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_slice())
    }
}

/// Escapes a value for use between quotes.
pub(crate) fn quoted(value: &str) -> String {
    let is_special = |c: char| matches!(c, '"' | '\\') || (c.is_ascii_control() && !is_text(c));
    let mut text = String::with_capacity(value.len());
    for c in value.chars() {
        if is_special(c) {
            text.push('\\');
        }
        text.push(c);
    }
    text
}

/// Control characters that are left alone.
fn is_text(c: char) -> bool {
    matches!(c, '\r' | '\n' | '\t')
}

fn take_value(rest: &mut &[u8]) -> Result<Vec<u8>, Error> {
    let Some(inside) = rest.strip_prefix(b"\"") else {
        return Ok(take(rest, |byte| !is_blank(byte) && byte != b',').to_vec());
    };
    let mut value = Vec::new();
    let mut bytes = inside.iter();
    loop {
        match bytes.next() {
            Some(b'"') => break,
            Some(b'\\') => value.push(*bytes.next().ok_or(Error::Unreadable(OPEN))?),
            Some(byte) => value.push(*byte),
            None => return Err(Error::Unreadable(OPEN)),
        }
    }
    *rest = bytes.as_slice();
    match rest.first() {
        Some(byte) if !is_blank(*byte) && *byte != b',' => {
            Err(Error::Unreadable("text follows a quoted value"))
        }
        _ => Ok(value),
    }
}

const OPEN: &str = "unterminated quoted value";

fn take<'a>(rest: &mut &'a [u8], is_wanted: impl Fn(u8) -> bool) -> &'a [u8] {
    let end = rest.iter().position(|byte| !is_wanted(*byte)).unwrap_or(rest.len());
    let (taken, after) = rest.split_at(end);
    *rest = after;
    taken
}

fn skip(mut rest: &[u8], is_wanted: impl Fn(u8) -> bool) -> &[u8] {
    take(&mut rest, is_wanted);
    rest
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n')
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn messages_are_read_as_in_java() {
        let message = br#"realm="a,b" , NONCE = "x\"y",algorithm=md5-sess qop=auth,,"#;
        let directives = Directives::parse(message).unwrap();
        assert_eq!(directives.get("realm"), Ok(Some(&b"a,b"[..])));
        assert_eq!(directives.require("nonce"), Ok(&b"x\"y"[..]));
        assert_eq!(directives.require("algorithm"), Ok(&b"md5-sess"[..]));
        assert_eq!(directives.require("qop"), Ok(&b"auth"[..]));
        assert_eq!(directives.require("maxbuf"), Err(Error::Missing("maxbuf")));
    }

    #[test]
    fn malformed_directives_are_rejected() {
        for bad in ["realm", "realm=", "=x", "realm=\"x", "realm=\"x\"y", "realm=\"x\\", "a b=c"] {
            let result = Directives::parse(bad.as_bytes());
            assert!(matches!(result, Err(Error::Unreadable(_))), "{bad}: {result:?}");
        }
        let twice = Directives::parse(b"nonce=a,nonce=b").unwrap();
        assert_eq!(twice.get("nonce"), Err(Error::Repeated("nonce")));
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_or_refused(bytes: Vec<u8>) {
            let _ = Directives::parse(&bytes);
        }

        #[test]
        fn what_is_quoted_is_read_back(value: String) {
            let message = format!("a=\"{}\",b=1", quoted(&value));
            let directives = Directives::parse(message.as_bytes()).unwrap();
            prop_assert_eq!(directives.require("a").unwrap(), value.as_bytes());
        }
    }
}
