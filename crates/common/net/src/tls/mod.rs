//! The parts that need rustls, behind the `tls` feature.

mod four_letter;
mod handshake_log;
mod io;

pub use four_letter::{ask_word_tls, ask_word_with};
pub use handshake_log::{handshake_failure, log_refused_handshake};
pub use io::{Decrypted, RECORD_MAX_BYTES, TlsWriter, decrypt_tls, flush_tls};
