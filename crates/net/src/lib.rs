//! Frames over TCP: cutting bytes into frames, sending what is due, listening, and saying in
//! plain words who holds a port.
//!
//! For clients nothing here knows what a frame means, blocks or owns a thread, but for
//! [`resolve`] and [`ask_word`], the small client of the four-letter words. TLS is a layer between a
//! socket and these buffers ([`decrypt_tls`], [`flush_tls`]).

mod address;
mod frame;
mod handshake_log;
mod ip_preference;
mod listen;
mod log_rate_limiter;
mod outbound;
mod own_name;
mod port_owner;
mod resolver;
mod tls_io;
mod word_client;

pub use address::java_address;
pub use frame::{BadLength, FrameHead, next_frame};
pub use handshake_log::{handshake_failure, log_refused_handshake};
pub use ip_preference::IpPreference;
pub use listen::{ListenError, Listener, listen, reset_on_close, set_client_options};
pub use log_rate_limiter::LogRateLimiter;
pub use outbound::{Flushed, Outbound};
pub use own_name::wait_for_own_name;
pub use port_owner::port_owner;
pub use resolver::{Resolved, ask_system, refresh_host, resolve};
pub use tls_io::{Opened, RECORD_MAX_BYTES, decrypt_tls, flush_tls};
pub use word_client::{WordError, ask_word, ask_word_tls};
