//! Reads a subtree as records.

use client::{Client, Error};

use super::path::OWN_NODES;
use super::record::Record;
use super::walk::Walk;

/// The records of a subtree. ZooKeeper's own nodes stay out of an export of the root.
pub struct Export<'a> {
    walk: Walk<'a>,
    root: &'a str,
}

impl<'a> Export<'a> {
    pub fn new(client: &'a Client, root: &'a str) -> Self {
        Export { walk: Walk::contents(client, root).except(Some(OWN_NODES)), root }
    }

    pub async fn next(&mut self) -> Result<Option<Record>, Error> {
        Ok(self.walk.next().await?.map(|node| Record::of(node, self.root)))
    }
}
