//! JSON in the layout of Java's admin server, with its fields in a fixed order.

use std::fmt::{self, Write};

use server::control::Number;

/// A value that keeps the order of its fields and is printed as Java's admin server prints it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    Number(Number),
    Text(String),
    List(Vec<Json>),
    Object(Fields),
}

/// The fields of an object.
pub(super) type Fields = Vec<(String, Json)>;

/// Fields from names and values.
pub(crate) fn fields<const N: usize>(pairs: [(&str, Json); N]) -> Fields {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

impl From<bool> for Json {
    fn from(value: bool) -> Self {
        Json::Bool(value)
    }
}

impl From<i64> for Json {
    fn from(value: i64) -> Self {
        Json::Number(Number::Whole(value))
    }
}

impl From<i32> for Json {
    fn from(value: i32) -> Self {
        i64::from(value).into()
    }
}

impl From<u64> for Json {
    fn from(value: u64) -> Self {
        i64::try_from(value).unwrap_or(i64::MAX).into()
    }
}

impl From<usize> for Json {
    fn from(value: usize) -> Self {
        (value as u64).into()
    }
}

impl From<f64> for Json {
    fn from(value: f64) -> Self {
        Json::Number(Number::Real(value))
    }
}

impl From<Number> for Json {
    fn from(value: Number) -> Self {
        Json::Number(value)
    }
}

impl From<&str> for Json {
    fn from(value: &str) -> Self {
        Json::Text(value.to_owned())
    }
}

impl From<String> for Json {
    fn from(value: String) -> Self {
        Json::Text(value)
    }
}

impl From<Fields> for Json {
    fn from(value: Fields) -> Self {
        Json::Object(value)
    }
}

impl<T: Into<Json>> FromIterator<T> for Json {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        Json::List(values.into_iter().map(Into::into).collect())
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, 0)
    }
}

impl Json {
    fn write(&self, f: &mut fmt::Formatter<'_>, depth: usize) -> fmt::Result {
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => write!(f, "{value}"),
            Json::Number(Number::Real(value)) if !value.is_finite() => {
                write!(f, "\"{}\"", Number::Real(*value).text())
            }
            Json::Number(value) => f.write_str(&value.text()),
            Json::Text(text) => write_text(f, text),
            Json::List(values) => {
                f.write_str("[ ")?;
                for (number, value) in values.iter().enumerate() {
                    if number > 0 {
                        f.write_str(", ")?;
                    }
                    value.write(f, depth)?;
                }
                f.write_str(if values.is_empty() { "]" } else { " ]" })
            }
            Json::Object(fields) if fields.is_empty() => f.write_str("{ }"),
            Json::Object(fields) => {
                let indent = "  ".repeat(depth + 1);
                for (number, (name, value)) in fields.iter().enumerate() {
                    f.write_str(if number == 0 { "{\n" } else { ",\n" })?;
                    f.write_str(&indent)?;
                    write_text(f, name)?;
                    f.write_str(" : ")?;
                    value.write(f, depth + 1)?;
                }
                write!(f, "\n{}}}", "  ".repeat(depth))
            }
        }
    }
}

fn write_text(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_char('"')?;
    for symbol in text.chars() {
        match symbol {
            '"' | '\\' => write!(f, "\\{symbol}")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            control if control < ' ' => write!(f, "\\u{:04X}", control as u32)?,
            other => f.write_char(other)?,
        }
    }
    f.write_char('"')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_layout_is_javas() {
        let connection = Json::from(fields([("session_id", 7_i64.into())]));
        let all = Json::from(fields([
            ("connections", [connection.clone(), connection].into_iter().collect()),
            ("secure_connections", Json::List(Vec::new())),
            ("paths", ["/a", "/b"].into_iter().collect()),
            ("config", Json::Object(Vec::new())),
            ("avg_latency", 0.0.into()),
            ("odd", f64::NAN.into()),
            ("text", "a\"b\\\n\u{1}é".into()),
            ("error", Json::Null),
        ]));
        assert_eq!(
            all.to_string(),
            r#"{
  "connections" : [ {
    "session_id" : 7
  }, {
    "session_id" : 7
  } ],
  "secure_connections" : [ ],
  "paths" : [ "/a", "/b" ],
  "config" : { },
  "avg_latency" : 0.0,
  "odd" : "NaN",
  "text" : "a\"b\\\n\u0001é",
  "error" : null
}"#
        );
    }
}
