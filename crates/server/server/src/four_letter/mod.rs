//! Four-letter words: plain-text commands on the client port.
//!
//! An I/O thread recognizes a word and sends the response. A separate thread builds it, because
//! some responses visit every connection or every watch. The words are listed in
//! `clients/connection/four_letter.rs`, and `worker.rs` chooses the answer to each.

mod configuration;
mod connections;
mod monitor;
mod sessions;
mod watches;
mod worker;

pub(crate) use worker::FourLetterThread;
