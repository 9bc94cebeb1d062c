//! Replaces `sasl.rs` in a build without the `sasl` feature. Its types have no values.

use std::convert::Infallible;
use std::io;

#[derive(Debug, Clone)]
pub(crate) enum Identity {}

#[derive(Debug)]
pub(crate) enum SaslClient {}

pub(crate) async fn start_sasl(identity: Identity, _host: String) -> io::Result<Box<SaslClient>> {
    match identity {}
}

impl SaslClient {
    pub fn first(&mut self) -> Vec<u8> {
        match *self {}
    }

    pub fn answer(&mut self, _token: &[u8]) -> Result<Option<Vec<u8>>, Infallible> {
        match *self {}
    }

    pub fn is_done(&self) -> bool {
        match *self {}
    }

    pub fn uses_password(&self) -> bool {
        match *self {}
    }
}
