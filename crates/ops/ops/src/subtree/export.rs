//! Reads a subtree as records.

use client::{Client, Error};

use super::record::Record;
use super::walk::Walk;

/// The records of a subtree.
pub struct Export<'a> {
    walk: Walk<'a>,
    root: &'a str,
}

impl<'a> Export<'a> {
    /// It leaves out the subtree at `except`.
    pub fn new(client: &'a Client, root: &'a str, except: Option<&str>) -> Self {
        Export { walk: Walk::contents(client, root).except(except), root }
    }

    pub async fn next(&mut self) -> Result<Option<Record>, Error> {
        Ok(self.walk.next().await?.map(|node| Record::of(node, self.root)))
    }
}
