use dns_lookup::lookup_addr;

use net::ask_system;

/// The name that the first address of a host goes by, or the host itself where it has none.
///
/// Kerberos knows services by the whole name of their host, and people say a short one.
pub fn canonical_host(host: &str) -> String {
    let address = ask_system(host).ok().and_then(|found| found.first().copied());
    let name = address.and_then(|address| lookup_addr(&address.ip()).ok());
    // Without a name the system gives the address.
    name.filter(|name| name.parse::<std::net::IpAddr>().is_err()).unwrap_or_else(|| host.to_owned())
}
