//! Networking shared by the server, the client and the tools. Nothing here interprets a frame.
//!
//! | items | purpose |
//! | --- | --- |
//! | [`next_frame`], [`Outbound`] | length-prefixed frames and the send buffer of a socket |
//! | [`listen()`], [`port_owner()`] | listening sockets, and which process holds a port |
//! | [`resolve`], [`IpPreference`] | host name resolution that survives a DNS failure |
//! | [`decrypt_tls`], [`flush_tls`] | TLS on non-blocking sockets (feature `tls`) |
//! | [`ask_word`], [`Srvr`] | a blocking client for four-letter words, and the fields of `srvr` |
//! | [`Mailbox`] | a queue between threads |
//! | [`LogRateLimiter`] | suppresses repeated log messages |
//!
//! Modules import each other directly, not through these re-exports, and without cycles.

mod address;
mod four_letter;
mod frame;
mod ip_preference;
mod listen;
mod log_rate_limiter;
mod outbound;
mod own_hostname;
mod port_owner;
mod ports;
mod reserved_port;
mod resolver;
mod scope;
mod srvr;
#[cfg(feature = "tls")]
mod tls;

pub use address::{is_loopback, is_own_address, is_same_machine, is_wildcard, java_address};
pub use four_letter::{WordError, ask_word};
pub use frame::{BadLength, FrameHead, next_frame};
pub use ip_preference::IpPreference;
pub use listen::{ListenError, Listener, listen, reset_on_close, set_client_options};
pub use log_rate_limiter::LogRateLimiter;
pub use outbound::{Flushed, Outbound};
pub use own_hostname::wait_for_own_name;
#[cfg(unix)]
pub use port_owner::listens;
pub use port_owner::port_owner;
pub use ports::{Port, Ports};
pub use reserved_port::ReservedPort;
pub use resolver::{Resolved, refresh_host, resolve, resolve_uncached};
pub use scope::lookup;
pub use srvr::{Srvr, names_oxkeeper};
#[cfg(feature = "tls")]
pub use tls::{
    Decrypted, RECORD_MAX_BYTES, TlsWriter, ask_word_tls, ask_word_with, decrypt_tls, flush_tls,
    handshake_failure, log_refused_handshake,
};
