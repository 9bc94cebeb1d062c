//! Session ids in JSON. Java's fields have them in decimal, which no log uses and most JSON parsers
//! round, so each has a twin in hex.

use proto::SessionId;

use super::json::{Fields, Json};

#[derive(Debug, Clone, Copy)]
pub(super) enum Notation {
    Decimal,
    Hex,
}

impl Notation {
    pub(super) fn key(self, session: SessionId) -> String {
        match self {
            Notation::Decimal => session.0.to_string(),
            Notation::Hex => session.to_string(),
        }
    }

    pub(crate) fn list(self, sessions: impl IntoIterator<Item = SessionId>) -> Json {
        match self {
            Notation::Decimal => sessions.into_iter().map(|session| session.0).collect(),
            Notation::Hex => sessions.into_iter().map(|session| session.to_string()).collect(),
        }
    }
}

/// The objects `name` and `name_hex`.
pub(super) fn in_both_notations(name: &str, object: impl Fn(Notation) -> Fields) -> Fields {
    vec![
        (name.to_owned(), object(Notation::Decimal).into()),
        (format!("{name}_hex"), object(Notation::Hex).into()),
    ]
}
