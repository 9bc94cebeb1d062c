//! The parts that need rustls, behind the `tls` feature.

mod handshake_log;
mod io;
mod word_client;

pub use handshake_log::{handshake_failure, log_refused_handshake};
pub use io::{Decrypted, RECORD_MAX_BYTES, decrypt_tls, flush_tls};
pub use word_client::ask_word_tls;
