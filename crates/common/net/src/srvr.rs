//! Reads the response to the four-letter word `srvr`, from Oxkeeper or Java.

use std::str::FromStr;

/// A response to `srvr`. A server that does not serve sends none of the fields.
#[derive(Debug, Clone, Copy)]
pub struct Srvr<'a>(pub &'a str);

impl<'a> Srvr<'a> {
    /// The value of the line that begins with `label`, such as `Received:`.
    pub fn field(self, label: &str) -> Option<&'a str> {
        self.0.lines().find_map(|line| line.strip_prefix(label)).map(str::trim)
    }

    /// The same, as a number.
    pub fn number<T: FromStr>(self, label: &str) -> Option<T> {
        self.field(label)?.parse().ok()
    }

    /// `leader`, `follower`, `observer`, `standalone` or `read-only`.
    pub fn mode(self) -> Option<&'a str> {
        self.field("Mode:")
    }

    /// The last transaction that the server has applied.
    pub fn zxid(self) -> Option<i64> {
        i64::from_str_radix(self.field("Zxid:")?.strip_prefix("0x")?, 16).ok()
    }

    /// The release, followed by its build.
    pub fn version(self) -> Option<&'a str> {
        self.field("Zookeeper version:")
    }

    /// Whether the server is known to be Oxkeeper. One that does not serve tells no version.
    pub fn is_oxkeeper(self) -> bool {
        self.version().is_some_and(names_oxkeeper)
    }
}

/// Whether a server's version is that of Oxkeeper, and not of Apache ZooKeeper.
pub fn names_oxkeeper(version: &str) -> bool {
    version.contains("oxkeeper")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_only_from_a_serving_server() {
        let srvr = Srvr("Zookeeper version: 3.9.5\r\nReceived: 17\nZxid: 0x1f\nMode: leader\n");
        assert_eq!((srvr.version(), srvr.mode()), (Some("3.9.5"), Some("leader")));
        assert_eq!((srvr.zxid(), srvr.number("Received:")), (Some(31), Some(17)));
        let srvr = Srvr("This ZooKeeper instance is not currently serving requests\n");
        assert_eq!((srvr.mode(), srvr.zxid()), (None, None));
    }
}
