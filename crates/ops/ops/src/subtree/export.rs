//! Reads a subtree as records.

use client::{Client, Error};

use super::record::Record;
use super::walk::Walk;

/// The records of a subtree. ZooKeeper's own nodes stay out of an export of the root.
pub struct Export<'a> {
    walk: Walk<'a>,
    root: &'a str,
}

impl<'a> Export<'a> {
    pub fn new(client: &'a Client, root: &'a str) -> Self {
        Export { walk: Walk::contents(client, client.reading(), root), root }
    }

    pub async fn next(&mut self) -> Result<Option<Record>, Error> {
        while let Some(node) = self.walk.next().await? {
            if node.path != "/zookeeper" || self.root != "/" {
                return Ok(Some(Record::of(node, self.root)));
            }
            self.walk.skip_children();
        }
        Ok(None)
    }
}
