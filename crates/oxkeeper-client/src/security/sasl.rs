//! The client side of SASL.

use std::io;

pub(crate) use credentials::Identity;
pub(crate) use sasl::ClientSide as SaslClient;
use sasl::Service;

/// Prepares the exchange with `host`.
pub(crate) async fn start_sasl(identity: Identity, host: String) -> io::Result<Box<SaslClient>> {
    // Fetching a Kerberos ticket blocks.
    let begin = move || identity.begin(Service::CLIENTS, &host);
    tokio::task::spawn_blocking(begin).await?.map(Box::new).map_err(io::Error::other)
}
