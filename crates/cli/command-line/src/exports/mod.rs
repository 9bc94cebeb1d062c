//! Export, import and diff, for the commands and the shell. Memory does not grow with the subtree.
//!
//! The shell words a server's errors as Java does, so the caller chooses the type of failures.

mod diff;
mod export;
mod file;
mod import;
mod records;

use client::Client;
use ops::Failure;
use ops::access::coverage::Coverage;

pub use diff::{Side, diff};
pub use export::ExportWriter;
pub use import::ImportJob;
pub use records::Records;

use crate::{ClientPort, Grants, Output};

/// The session of a command, and what it takes to open another.
#[derive(Clone, Copy)]
pub struct Server<'a> {
    pub client: &'a Client,
    pub port: &'a ClientPort,
    pub output: Output,
}

impl Server<'_> {
    /// How much of a subtree roles protect; `None` if the server does not tell.
    pub async fn coverage<E>(&self, top: &str) -> Result<Option<Coverage>, E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let grants = Grants::open(self.port, self.output)?;
        let coverage = grants.coverage(self.client, top).await;
        grants.close().await;
        Ok(coverage?)
    }
}
