use dns_lookup::lookup_addr;

use net::resolve_uncached;

/// The reverse DNS name of a host's first address, or `host` itself if there is none.
///
/// Service principals contain the fully qualified name, while configurations often have a short
/// one.
pub fn canonical_host(host: &str) -> String {
    let address = resolve_uncached(host).ok().and_then(|found| found.first().copied());
    let name = address.and_then(|address| lookup_addr(&address.ip()).ok());
    // Without a PTR record the resolver returns the address.
    name.filter(|name| name.parse::<std::net::IpAddr>().is_err()).unwrap_or_else(|| host.to_owned())
}
