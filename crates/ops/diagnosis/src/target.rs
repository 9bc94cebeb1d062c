//! What the user has asked the doctor to examine.

use std::io;
use std::path::{Path, PathBuf};

use crate::evidence::Installation;

/// The port of a server whose address names none.
const CLIENT_PORT: u16 = 2181;

/// Something to examine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A running server, by its client port.
    Server {
        /// Name or address.
        host: String,
        /// Its client port.
        port: u16,
    },
    /// A `zoo.cfg`, with everything that it names.
    Config(PathBuf),
    /// A `dataDir`.
    Data(PathBuf),
}

impl Target {
    /// Parses an argument: a file, a directory, or `host:port,host:port`.
    pub fn parse(word: &str) -> Result<Vec<Target>, String> {
        if word.split(',').all(|part| part.trim().is_empty()) {
            return Err(format!(
                "{word:?} names no server, file or directory; is a variable empty?"
            ));
        }
        let path = Path::new(word);
        if path.is_dir() {
            return Ok(vec![Self::folder(path)]);
        }
        if path.exists() {
            return Ok(vec![Target::Config(path.to_path_buf())]);
        }
        if word.contains('/') || word.ends_with(".cfg") {
            return Err(match path.try_exists() {
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                    format!("cannot read {word}: {error}; run this as the server's user")
                }
                _ => format!("{word} does not exist"),
            });
        }
        word.split(',').filter(|part| !part.is_empty()).map(server).collect()
    }

    /// The default target: the configuration in its usual place, or else the server on localhost.
    pub fn usual() -> Target {
        let told = std::env::var_os("ZOOCFGDIR").map(PathBuf::from);
        let installed = Installation::find(None).home.map(|home| home.join("conf"));
        let folders = told.into_iter().chain(["conf".into()]).chain(installed);
        match folders.map(|folder| folder.join("zoo.cfg")).find(|config| config.is_file()) {
            Some(config) => Target::Config(config),
            None => Target::Server { host: "localhost".to_owned(), port: CLIENT_PORT },
        }
    }

    fn folder(path: &Path) -> Target {
        let config = path.join("zoo.cfg");
        if config.is_file() {
            return Target::Config(config);
        }
        match path.parent() {
            Some(parent) if path.ends_with("version-2") => Target::Data(parent.to_path_buf()),
            _ => Target::Data(path.to_path_buf()),
        }
    }
}

fn server(word: &str) -> Result<Target, String> {
    let (host, port) = match word.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, rest)) => (host, rest.strip_prefix(':')),
        None => match word.rsplit_once(':') {
            Some((host, port)) => (host, Some(port)),
            None => (word, None),
        },
    };
    let port = port.map_or(Ok(CLIENT_PORT), |port| {
        port.parse().map_err(|_| {
            format!("{word}: {port:?} is not a port; expected host:port, such as host:2181")
        })
    })?;
    Ok(Target::Server { host: host.to_owned(), port })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(host: &str, port: u16) -> Target {
        Target::Server { host: host.to_owned(), port }
    }

    #[test]
    fn arguments_are_classified() {
        let servers = Target::parse("zk1:2182,zk2,[::1]:7").expect("servers");
        assert_eq!(servers, [server("zk1", 2182), server("zk2", 2181), server("::1", 7)]);
        assert!(Target::parse("zk1:many").is_err());
        assert!(Target::parse("conf/none.cfg").is_err());

        let folder = tempfile::tempdir().expect("a folder");
        let word = |path: &Path| Target::parse(path.to_str().expect("a name")).expect("is there");
        assert_eq!(word(folder.path()), [Target::Data(folder.path().to_path_buf())]);
        let version = folder.path().join("version-2");
        std::fs::create_dir(&version).expect("version-2");
        assert_eq!(word(&version), [Target::Data(folder.path().to_path_buf())]);
        let config = folder.path().join("zoo.cfg");
        std::fs::write(&config, "").expect("zoo.cfg");
        assert_eq!(word(folder.path()), [Target::Config(config)]);
    }
}
