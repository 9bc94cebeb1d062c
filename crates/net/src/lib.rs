//! Frames over TCP: cutting bytes into frames, sending what is due, listening, and saying in
//! plain words who holds a port.
//!
//! For clients nothing here knows what a frame means, blocks or owns a thread, but for
//! [`resolve`] and [`ask_word`], the small client of the four-letter words. TLS is a layer between a
//! socket and these buffers ([`decrypt_tls`], [`flush_tls`]).

mod address;
mod frame;
mod ip_preference;
mod listen;
mod log_rate_limiter;
mod mailbox;
mod outbound;
mod own_name;
mod port_owner;
mod resolver;
#[cfg(feature = "tls")]
mod tls;
mod word_client;

pub use address::java_address;
pub use frame::{BadLength, FrameHead, next_frame};
pub use ip_preference::IpPreference;
pub use listen::{ListenError, Listener, listen, reset_on_close, set_client_options};
pub use log_rate_limiter::LogRateLimiter;
pub use mailbox::Mailbox;
pub use outbound::{Flushed, Outbound};
pub use own_name::wait_for_own_name;
pub use port_owner::port_owner;
pub use resolver::{Resolved, ask_system, refresh_host, resolve};
#[cfg(feature = "tls")]
pub use tls::{
    Decrypted, RECORD_MAX_BYTES, ask_word_tls, decrypt_tls, flush_tls, handshake_failure,
    log_refused_handshake,
};
pub use word_client::{WordError, ask_word};
