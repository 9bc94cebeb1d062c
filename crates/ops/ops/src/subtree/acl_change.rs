//! Gives every node of a subtree one ACL.

use client::{AclList, Client, Error, ErrorCode};

use super::path::join;
use super::pipeline::Pipeline;
use super::walk::Walk;

/// How many nodes are listed a second time at once.
const RELISTED_MAX: usize = 512;

/// A recursive change of ACLs. A node is listed before it changes, because the new ACL may not let
/// the caller list it.
pub struct AclChange<'a> {
    pub client: &'a Client,
    pub acl: &'a AclList,
    /// The version that each ACL must have.
    pub version: Option<i32>,
    /// The top of a subtree that stays as it is.
    pub except: Option<&'a str>,
}

impl AclChange<'_> {
    /// Tells `report` the outcome for each node, and goes on after one that refuses the change. It
    /// fails if a node cannot be listed under either ACL, after it has changed all others.
    pub async fn run(
        &self,
        root: &str,
        mut report: impl FnMut(&str, Result<(), Error>),
    ) -> Result<(), Error> {
        let mut closed = Vec::new();
        self.change(Walk::names(self.client, root), &mut closed, &mut report).await?;
        let mut outcome = Ok(());
        // The new ACL may open a node that the old one has closed.
        while !closed.is_empty() {
            let some = closed.split_off(closed.len().saturating_sub(RELISTED_MAX));
            let lists = Vec::from_iter(some.iter().map(|path| self.client.children(path)));
            let mut children = Vec::new();
            for (path, names) in some.iter().zip(lists) {
                match names.await {
                    Ok(names) => children.extend(names.iter().map(|name| join(path, name))),
                    Err(error) if error.code() == ErrorCode::NoNode => {}
                    Err(error) => outcome = outcome.and(Err(error)),
                }
            }
            self.change(Walk::of_several(self.client, children), &mut closed, &mut report).await?;
        }
        outcome
    }

    /// Adds the nodes that could not be listed to `closed`.
    async fn change(
        &self,
        walk: Walk<'_>,
        closed: &mut Vec<String>,
        report: &mut impl FnMut(&str, Result<(), Error>),
    ) -> Result<(), Error> {
        let mut walk = walk.except(self.except);
        let mut pipeline = Pipeline::<String>::default();
        let outcome = loop {
            let path = match walk.next().await {
                Ok(None) => break Ok(()),
                Ok(Some(node)) => node.path,
                Err(error) => match (error.code(), error.path()) {
                    (ErrorCode::NoAuth, Some(path)) => {
                        closed.push(path.to_owned());
                        path.to_owned()
                    }
                    _ => break Err(error),
                },
            };
            while pipeline.is_full()
                && let Some((path, result)) = pipeline.next().await
            {
                report(&path, result);
            }
            let reply = self.client.set_acl(&path, self.acl, self.version);
            pipeline.push(path, 0, reply);
        };
        while let Some((path, result)) = pipeline.next().await {
            report(&path, result);
        }
        outcome
    }
}
