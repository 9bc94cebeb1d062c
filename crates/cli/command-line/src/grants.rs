//! Tells a command whether roles protect the nodes that it copies.

use client::{Client, Error, ErrorCode};
use ops::Failure;
use ops::access::coverage::{self, Coverage};

use crate::addressing::chroot_of;
use crate::client_port::ClientPort;
use crate::connection::Connection;
use crate::output::Output;

pub struct Grants {
    chroot: String,
    /// A second session, because one with a chroot cannot reach the node that tells.
    without_chroot: Option<Connection>,
}

impl Grants {
    pub fn open(port: &ClientPort, output: Output) -> Result<Self, Failure> {
        let chroot = chroot_of(&port.servers).to_owned();
        let without_chroot =
            if chroot.is_empty() { None } else { Some(port.without_chroot().open(output)?) };
        Ok(Grants { chroot, without_chroot })
    }

    /// How much of the subtree at `top` is protected; `None` if the server does not tell. `client`
    /// is the command's own session.
    pub async fn coverage(&self, client: &Client, top: &str) -> Result<Option<Coverage>, Error> {
        let Some(second) = &self.without_chroot else { return coverage::ask(client, top).await };
        match coverage::ask(&second.source.client(), &format!("{}{top}", self.chroot)).await {
            Err(error) => match error.code() {
                // The command's own session goes on.
                ErrorCode::SessionExpired => Err(Error::new(ErrorCode::ConnectionLoss)),
                ErrorCode::ConnectionLoss | ErrorCode::SessionMoved | ErrorCode::ThrottledOp => {
                    Err(error)
                }
                // The servers may require a login that only the first session has.
                _ => Ok(None),
            },
            coverage => coverage,
        }
    }

    pub async fn close(&self) {
        if let Some(second) = &self.without_chroot {
            second.close().await;
        }
    }
}
