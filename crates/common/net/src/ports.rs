//! The ports of one server, by which a command that knows one of them finds the others.
//!
//! They are the answer to `srvr` if [`Ports::ARGUMENT`] follows that word, and the
//! answer to `GET /ports`. So a server without a quorum tells them too, and no credentials are sent
//! before the other port is known to be the same server's.

use std::fmt;

use crate::Srvr;

const LABEL: &str = "Ports:";

/// An open port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Port {
    /// Where it is bound, unless that is everywhere.
    pub host: Option<String>,
    /// Its number.
    pub number: u16,
}

/// What a server says about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ports {
    /// Random, and new at each start.
    pub process: String,
    /// Its `myid`.
    pub id: Option<i64>,
    /// The same for all members of an ensemble; `None` if the server does not know or tell it.
    pub ensemble: Option<String>,
    /// Whether it was started as an observer.
    pub is_observer: bool,
    /// `clientPort`
    pub client: Option<Port>,
    /// `secureClientPort`
    pub secure_client: Option<Port>,
    /// The admin port, if it accepts HTTP.
    pub http: Option<Port>,
    /// The admin port, if it accepts HTTPS.
    pub https: Option<Port>,
    /// Whether its tree had the last digest that a leader or a file stated; `None` without one.
    pub has_equal_digest: Option<bool>,
    /// Where its token is, as one word. Only callers on its own machine are told.
    pub token: Option<String>,
}

impl Ports {
    /// It has the place of the mask of `stmk`.
    pub const ARGUMENT: &[u8; 8] = b"  ports\n";
    /// On the admin port.
    pub const ROUTE: &str = "/ports";

    /// Whether two servers are of one ensemble; `None` if their answers do not show it.
    pub fn is_of_same_ensemble(&self, other: &Ports) -> Option<bool> {
        if self.process == other.process {
            return Some(true);
        }
        // A server without an id is standalone. Copied data has the ensemble id of its original.
        if self.id.is_none() || other.id.is_none() || self.id == other.id {
            return Some(false);
        }
        Some(self.ensemble.as_ref()? == other.ensemble.as_ref()?)
    }

    /// Finds the line in an answer. Unknown fields are ignored.
    pub fn parse(answer: &str) -> Option<Self> {
        let line = Srvr(answer).field(LABEL)?;
        let value = |name: &str| {
            line.split(' ').find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
        };
        let port = |name: &str| {
            let (host, number) = value(name)?.rsplit_once(':')?;
            let host = (!host.is_empty()).then(|| host.to_owned());
            Some(Port { host, number: number.parse().ok()? })
        };
        Some(Ports {
            process: value("process")?.to_owned(),
            id: value("id").and_then(|id| id.parse().ok()),
            ensemble: value("ensemble").map(str::to_owned),
            is_observer: value("role") == Some("observer"),
            client: port("client"),
            secure_client: port("secureClient"),
            http: port("http"),
            https: port("https"),
            has_equal_digest: value("digest").map(|it| it == "equal"),
            token: value("token").map(str::to_owned),
        })
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{LABEL} process={}", self.process)?;
        self.id.map_or(Ok(()), |id| write!(f, " id={id}"))?;
        f.write_str(if self.is_observer { " role=observer" } else { "" })?;
        let ports = [&self.client, &self.secure_client, &self.http, &self.https];
        for (name, port) in ["client", "secureClient", "http", "https"].into_iter().zip(ports) {
            if let Some(Port { host, number }) = port {
                write!(f, " {name}={}:{number}", host.as_deref().unwrap_or_default())?;
            }
        }
        let digest = self.has_equal_digest.map(|it| if it { "equal" } else { "differs" });
        digest.map_or(Ok(()), |digest| write!(f, " digest={digest}"))?;
        self.ensemble.as_ref().map_or(Ok(()), |id| write!(f, " ensemble={id}"))?;
        self.token.as_ref().map_or(Ok(()), |token| write!(f, " token={token}"))?;
        // Without this field, the commands of the preceding release use only the admin port.
        writeln!(f, " routes=client")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_is_found_in_an_answer_to_srvr() {
        let ports = Ports {
            process: "1f".into(),
            id: Some(2),
            ensemble: Some("2a".into()),
            is_observer: true,
            has_equal_digest: Some(false),
            token: Some("a=%2Fdata".into()),
            client: Some(Port { host: None, number: 2181 }),
            https: Some(Port { host: Some("::1".into()), number: 8080 }),
            ..Ports::default()
        };
        assert_eq!(Ports::parse(&format!("Mode: leader\n{ports}")), Some(ports));
        assert_eq!(Ports::parse("Mode: leader\n"), None);
    }
}
