//! Tab completion of commands and paths.

use std::time::Duration;

use client::Client;
use ops::subtree::path::join;
use rustyline::completion::{Completer, Pair};
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::validate::Validator;
use rustyline::{Context, Helper};
use tokio::runtime::Handle;

use crate::shell::catalog::COMMANDS;

/// The longest wait for a list of children.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Completes the word before the cursor: a path when it begins with a slash, else a command.
pub(super) struct Completion {
    runtime: Handle,
    pub client: Option<Client>,
}

impl Completion {
    pub fn new(runtime: Handle) -> Self {
        Completion { runtime, client: None }
    }

    fn nodes(&self, word: &str) -> Vec<String> {
        let Some(client) = &self.client else { return Vec::new() };
        let (parent, name) = word.rsplit_once('/').unwrap_or_default();
        let parent = if parent.is_empty() { "/" } else { parent };
        let children = client.children(parent);
        let answer = self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, children).await });
        let Ok(Ok(mut children)) = answer else { return Vec::new() };
        children.retain(|child| child.starts_with(name));
        children.sort_unstable();
        children.iter().map(|child| join(parent, child)).collect()
    }
}

impl Completer for Completion {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let start = line[..position].rfind(' ').map_or(0, |blank| blank + 1);
        let word = &line[start..position];
        if word.starts_with('/') {
            let pair = |path: String| Pair { display: path.clone(), replacement: path };
            return Ok((start, self.nodes(word).into_iter().map(pair).collect()));
        }
        let names = COMMANDS.iter().map(|command| command.name);
        let pair = |name: &str| Pair { display: name.to_owned(), replacement: format!("{name} ") };
        Ok((start, names.filter(|name| name.starts_with(word)).map(pair).collect()))
    }
}

impl Hinter for Completion {
    type Hint = String;
}

impl Highlighter for Completion {}
impl Validator for Completion {}
impl Helper for Completion {}
