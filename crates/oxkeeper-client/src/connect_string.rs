//! Parses `host:port,host:port/chroot`.

use std::fmt;

use crate::Error;
use crate::path::{self, Chroot};

/// The port for a server without one.
const DEFAULT_PORT: u16 = 2181;

/// A server of the connect string. Its name is resolved at every connection attempt.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Server {
    /// Host name or IP address, without brackets.
    pub host: String,
    /// The client port.
    pub port: u16,
}

impl Server {
    /// The servers of a connect string. A chroot at its end is ignored.
    ///
    /// # Errors
    /// When it names no server, or a port is invalid.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, Error> {
        let (servers, _) = split_chroot(text);
        let names = servers.split(',').map(str::trim).filter(|name| !name.is_empty());
        let servers: Vec<Server> = names.map(server).collect::<Result<_, _>>()?;
        if servers.is_empty() {
            let detail =
                format!("'{text}' names no server; give host:port[,host:port...][/chroot]");
            return Err(Error::bad_argument(detail));
        }
        Ok(servers)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// A parsed `host:port,host:port/chroot`.
#[derive(Debug, Clone)]
pub(crate) struct ConnectString {
    pub servers: Vec<Server>,
    pub chroot: Chroot,
}

impl ConnectString {
    pub fn parse(text: &str) -> Result<Self, Error> {
        let (_, chroot) = split_chroot(text);
        if !chroot.is_empty() {
            path::check(chroot)?;
        }
        Ok(ConnectString { servers: Server::parse_all(text)?, chroot: Chroot::new(chroot) })
    }
}

/// Splits a connect string into its servers and its chroot, which is empty or begins with a slash.
/// Neither part is validated.
pub fn split_chroot(text: &str) -> (&str, &str) {
    text.split_at(text.find('/').unwrap_or(text.len()))
}

fn server(text: &str) -> Result<Server, Error> {
    let (host, port) = match text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, port)) => (host, port.strip_prefix(':').unwrap_or(port)),
        None => text.rsplit_once(':').unwrap_or((text, "")),
    };
    let port = match port {
        "" => DEFAULT_PORT,
        port => port.parse().map_err(|_| {
            Error::bad_argument(format!(
                "'{port}' in '{text}' is not a port; use a number from 1 to 65535"
            ))
        })?,
    };
    Ok(Server { host: host.to_owned(), port })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers(text: &str) -> String {
        let parsed = ConnectString::parse(text).unwrap();
        parsed.servers.iter().map(|server| format!("{server} ")).collect()
    }

    #[test]
    fn servers_and_chroot_are_parsed() {
        assert_eq!(servers("a"), "a:2181 ");
        assert_eq!(servers("a:1, b:2,c:"), "a:1 b:2 c:2181 ");
        assert_eq!(servers("[::1]:5,[::2]"), "[::1]:5 [::2]:2181 ");
        let parsed = ConnectString::parse("a:1/app/x").unwrap();
        assert_eq!(parsed.chroot.prepend("/"), "/app/x");
        assert_eq!(ConnectString::parse("a/").unwrap().chroot.prepend("/y"), "/y");
    }

    #[test]
    fn invalid_connect_strings_are_explained() {
        let error = |text: &str| ConnectString::parse(text).unwrap_err().to_string();
        assert!(error("a:b").contains("'b' in 'a:b' is not a port"), "{}", error("a:b"));
        assert!(error("/x").contains("names no server"));
        assert!(error("a/x/").contains("must not end with /"));
    }
}
