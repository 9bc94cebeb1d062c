//! The commands for whole subtrees.

pub(crate) mod copy;
pub(crate) mod diff;
pub(crate) mod export;
pub(crate) mod find;
pub(crate) mod import;
pub(crate) mod tree;
pub(crate) mod usage;

use std::path::Path;

use client::ErrorCode;
use command_line::{Failure, Output, Progress};
use ops::counted;
use ops::subtree::{Visited, Walk};

use crate::nodes::explain;

/// `None` for standard input or output.
fn file_named(file: &Path) -> Option<&Path> {
    Some(file).filter(|file| file.as_os_str() != "-")
}

/// A walk that names each node that it may not read, and goes on.
pub(crate) struct Readable<'a> {
    walk: Walk<'a>,
    output: Output,
    has_begun: bool,
    unreadable: usize,
    progress: Option<Progress>,
}

impl<'a> Readable<'a> {
    pub fn new(walk: Walk<'a>, output: Output) -> Self {
        Readable { walk, output, has_begun: false, unreadable: 0, progress: None }
    }

    /// For a command that prints nothing during the walk.
    pub fn with_progress(self) -> Self {
        Readable { progress: Some(Progress::on_terminal("nodes read")), ..self }
    }

    pub async fn next(&mut self) -> Result<Option<Visited>, Failure> {
        loop {
            let is_root = !std::mem::replace(&mut self.has_begun, true);
            match self.walk.next().await {
                Err(error) if error.code() == ErrorCode::NoAuth && !is_root => {
                    self.unreadable += 1;
                    let path = error.path().unwrap_or_default();
                    self.output.note(&format!("no permission to read {path}"));
                }
                Err(error) => return Err(explain(error, "", "")),
                Ok(node) => {
                    self.progress.iter_mut().for_each(|progress| progress.add(1));
                    return Ok(node);
                }
            }
        }
    }

    /// Fails if a node was left out.
    pub fn finish(self) -> Result<(), Failure> {
        if self.unreadable == 0 {
            return Ok(());
        }
        let text = format!(
            "left out {} that an ACL or a role protects; pass credentials with --auth",
            counted(self.unreadable, "subtree")
        );
        Err(Failure { code: Some(ErrorCode::NoAuth), ..Failure::new(text) })
    }
}
