//! The tenants that can have limits: paths, identities and addresses.

use std::fmt;
use std::net::IpAddr;

use ipnet::{IpNet, Ipv4Net};

/// The bits in front of the IPv4 part of an IPv4-mapped address.
const MAPPED_PREFIX_BITS: u8 = 96;

/// What a limit applies to, in canonical form.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Tenant {
    /// Requests for a node and everything below it.
    Path(String),
    /// Connections that have authenticated as `scheme:name`, or as `name` in any scheme.
    Identity(String),
    /// Connections from a network or a single address.
    Address(IpNet),
}

impl Tenant {
    /// Parses a path. A trailing slash is ignored.
    pub fn path(text: &str) -> Result<Self, String> {
        let path = text.strip_suffix('/').filter(|path| !path.is_empty()).unwrap_or(text);
        if proto::path::is_valid(path) {
            Ok(Tenant::Path(path.to_owned()))
        } else {
            Err("expected the absolute path of a znode, such as /app".to_owned())
        }
    }

    /// Parses an identity. A password or digest behind the user's name is dropped, and errors do
    /// not repeat the text.
    pub fn identity(text: &str) -> Result<Self, String> {
        let identity = match text.split_once(':') {
            None => Some(text.to_owned()),
            Some(("digest", rest)) => rest.split(':').next().map(|user| format!("digest:{user}")),
            Some(("sasl" | "x509" | "user", _)) => Some(text.to_owned()),
            Some(("ip", address)) => return Tenant::address(address),
            Some(_) => None,
        };
        let expected =
            "expected user:NAME, digest:USER, sasl:NAME, x509:SUBJECT, or a name without a scheme";
        let identity = identity.filter(|text| !text.is_empty() && !text.ends_with(':'));
        identity.map(Tenant::Identity).ok_or_else(|| expected.to_owned())
    }

    /// Parses an IP address, or a network in CIDR notation.
    pub fn address(text: &str) -> Result<Self, String> {
        let plain = text.replace(['[', ']'], "");
        let network = plain.parse().or_else(|_| plain.parse::<IpAddr>().map(IpNet::from));
        let network: IpNet = network.map_err(
            |_| "expected an IP address or a network, such as 10.0.0.7, 10.0.0.0/8 or fd00::/8",
        )?;
        Ok(Tenant::Address(unmapped(network).unwrap_or(network).trunc()))
    }

    /// `path`, `identity` or `address`.
    pub fn kind(&self) -> &'static str {
        match self {
            Tenant::Path(_) => "path",
            Tenant::Identity(_) => "identity",
            Tenant::Address(_) => "address",
        }
    }

    /// The path, identity or address as text.
    pub fn name(&self) -> String {
        match self {
            Tenant::Path(text) | Tenant::Identity(text) => text.clone(),
            Tenant::Address(net) if net.prefix_len() == net.max_prefix_len() => {
                net.addr().to_string()
            }
            Tenant::Address(net) => net.to_string(),
        }
    }
}

/// Control characters are escaped.
impl fmt::Display for Tenant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.kind())?;
        self.name().chars().try_for_each(|symbol| {
            if symbol.is_control() {
                write!(f, "{}", symbol.escape_default())
            } else {
                write!(f, "{symbol}")
            }
        })
    }
}

/// Servers see IPv4-mapped clients as IPv4.
fn unmapped(network: IpNet) -> Option<IpNet> {
    let IpNet::V6(network) = network else { return None };
    let bits = network.prefix_len().checked_sub(MAPPED_PREFIX_BITS)?;
    Ipv4Net::new(network.addr().to_ipv4_mapped()?, bits).ok().map(IpNet::V4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenants_have_one_spelling() {
        for (tenant, shown) in [
            (Tenant::path("/app/"), "path /app"),
            (Tenant::path("/"), "path /"),
            (Tenant::identity("digest:alice:secret"), "identity digest:alice"),
            (Tenant::identity("bob\n"), "identity bob\\n"),
            (Tenant::identity("x509:CN=a:b"), "identity x509:CN=a:b"),
            (Tenant::identity("ip:10.0.0.1"), "address 10.0.0.1"),
            (Tenant::address("10.1.2.3/8"), "address 10.0.0.0/8"),
            (Tenant::address("[0:0:0:0:0:0:0:1]"), "address ::1"),
            (Tenant::address("::ffff:10.0.0.9/120"), "address 10.0.0.0/24"),
        ] {
            assert_eq!(tenant.unwrap().to_string(), shown);
        }
    }

    #[test]
    fn errors_do_not_repeat_the_text() {
        for tenant in [
            Tenant::path("secret"),
            Tenant::path(""),
            Tenant::identity("alice:secret"),
            Tenant::identity("digest::secret"),
            Tenant::identity(""),
            Tenant::address("secret"),
            Tenant::address("10.0.0.0/33"),
        ] {
            assert!(!tenant.unwrap_err().contains("secret"));
        }
    }
}
