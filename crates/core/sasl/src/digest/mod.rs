//! The DIGEST-MD5 mechanism (RFC 2831).

mod client;
mod directives;
mod hash;
mod server;

pub use client::DigestClient;
pub use hash::{RANDOM_BYTES, Service};
pub use server::{Answer, DigestServer};
