//! The options of `oxkeeper limit` that name a tenant and its limits.

use admin_types::Tenant;
use admin_types::limits::{Limits, Resource};
use command_line::Failure;
use ops::limits::parse_maximum;

/// Validated after parsing, because the parser would print a rejected password.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
#[command(next_help_heading = "Tenant")]
pub(super) struct TenantArgs {
    /// A node and everything below it, whoever uses it
    #[arg(long, value_parser = command_line::complete_path)]
    path: Option<String>,
    /// Clients that authenticate as user:NAME, digest:USER, sasl:NAME or x509:SUBJECT; NAME for any scheme
    #[arg(long)]
    identity: Option<String>,
    /// Clients from an IP address, or all of a network together, such as 10.1.0.0/16
    #[arg(long)]
    address: Option<String>,
}

impl TenantArgs {
    pub(super) fn is_root(&self) -> bool {
        self.path.as_deref() == Some("/")
    }

    /// A path is relative to `chroot`.
    pub(super) fn parse(&self, chroot: &str) -> Result<Tenant, Failure> {
        let (option, tenant) = match (&self.path, &self.identity, &self.address) {
            (Some(path), ..) => {
                ("path", Tenant::path(path).and_then(|_| Tenant::path(&format!("{chroot}{path}"))))
            }
            (_, Some(identity), _) => ("identity", Tenant::identity(identity)),
            (.., address) => ("address", Tenant::address(address.as_deref().unwrap_or_default())),
        };
        tenant.map_err(|why| Failure::new(format!("invalid --{option}: {why}")))
    }
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = true)]
#[command(next_help_heading = "Limits (a number, or off)", allow_negative_numbers = true)]
pub(super) struct LimitArgs {
    /// Reads a second, on each server
    #[arg(long, value_name = "COUNT", value_parser = rate)]
    reads: Option<Maximum>,
    /// Writes a second, on each server; each part of a multi is one
    #[arg(long, value_name = "COUNT", value_parser = rate)]
    writes: Option<Maximum>,
    /// Bytes of requests and replies a second, on each server, such as 500k or 5m
    #[arg(long, value_name = "SIZE", value_parser = byte_rate)]
    bytes: Option<Maximum>,
    /// Open connections, on each server
    #[arg(long, value_name = "COUNT", value_parser = count)]
    connections: Option<Maximum>,
    /// Watches, on each server
    #[arg(long, value_name = "COUNT", value_parser = count)]
    watches: Option<Maximum>,
    /// Ephemeral nodes: of a path in the ensemble, of an identity or address on each server
    #[arg(long, value_name = "COUNT", value_parser = count)]
    ephemerals: Option<Maximum>,
}

/// `None` is off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Maximum(Option<u64>);

impl LimitArgs {
    pub(super) fn apply_to(&self, mut limits: Limits) -> Limits {
        let Self { reads, writes, bytes, connections, watches, ephemerals } = *self;
        let given = [reads, writes, bytes, connections, watches, ephemerals];
        for (resource, given) in Resource::ALL.into_iter().zip(given) {
            limits[resource] = given.map_or(limits[resource], |maximum| maximum.0);
        }
        limits
    }
}

fn count(text: &str) -> Result<Maximum, String> {
    parse_maximum(Resource::Connections, text).map(Maximum)
}

fn rate(text: &str) -> Result<Maximum, String> {
    parse_maximum(Resource::Reads, text).map(Maximum)
}

fn byte_rate(text: &str) -> Result<Maximum, String> {
    parse_maximum(Resource::Bytes, text).map(Maximum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_people_type_them() {
        for (text, bytes) in [("7", 7), ("2k", 2048), ("1MB", 1 << 20), ("1GiB/s", 1 << 30)] {
            assert_eq!(byte_rate(text), Ok(Maximum(Some(bytes))), "{text}");
        }
        assert_eq!(byte_rate("off"), Ok(Maximum(None)));
        for text in ["", "0", "0k", "-1", "k", "fast"] {
            assert!(byte_rate(text).is_err(), "{text}");
        }
    }
}
