//! Makes and removes the nodes of a run, in a folder of its own, so that runs never meet.

use std::iter::once;
use std::time::UNIX_EPOCH;

use proto::jute::Put;
use proto::{CreateMode, ErrorCode, OpCode};

use crate::outbox::{put_create, put_path_and_version};
use crate::stream::{Endpoint, Stream};
use crate::wire::{self, Job};
use crate::workloads::{self, Layout};
use crate::{Args, Error};

pub struct Nodes<'a> {
    args: &'a Args,
    server: &'a Endpoint,
    root: &'a str,
    folder: String,
    /// Whether this run has made the root.
    owns_root: bool,
    /// How many nodes of the layout may exist.
    made: usize,
    pub layout: Box<dyn Layout>,
}

impl<'a> Nodes<'a> {
    pub fn new(args: &'a Args, server: &'a Endpoint) -> Self {
        let root = args.root.trim_end_matches('/');
        let now_ms = UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis());
        let folder = format!("{root}/run-{}-{now_ms}", std::process::id());
        let layout = workloads::layout(args, &folder);
        Nodes { args, server, root, folder, owns_root: false, made: 0, layout }
    }

    pub fn make(&mut self) -> Result<(), Error> {
        let mut stream = self.connect()?;
        for parent in parents(self.root) {
            // An existing node gets NOAUTH too, if the caller may not create below its parent.
            if !exists(&mut stream, &parent)? {
                let node = once((parent, Vec::new()));
                self.owns_root = create(&mut stream, node, &[ErrorCode::NodeExists])? == 1;
            }
        }
        create(&mut stream, once((self.folder.clone(), Vec::new())), &[])?;
        let numbers = (0..self.layout.node_count()).inspect(|_| self.made += 1);
        create(&mut stream, numbers.map(|number| self.layout.node(number)), &[])?;
        wire::close(vec![stream]);
        Ok(())
    }

    /// Removes everything that was made, beginning with `created`. The root goes too if this run has
    /// made it, and it is empty then.
    pub fn remove(&self, created: impl Iterator<Item = String>) -> Result<(), Error> {
        if self.made == 0 {
            return Ok(());
        }
        self.delete_all(created).map_err(|cause| Error::LeftBehind {
            server: self.server.address,
            folder: self.folder.clone(),
            cause: cause.into(),
        })
    }

    fn delete_all(&self, created: impl Iterator<Item = String>) -> Result<(), Error> {
        let mut stream = self.connect()?;
        let made = (0..self.made).rev().map(|number| self.layout.node(number).0);
        delete(
            &mut stream,
            created.chain(made).chain([self.folder.clone()]),
            &[ErrorCode::NoNode],
        )?;
        if self.owns_root {
            delete(
                &mut stream,
                once(self.root.to_owned()),
                &[ErrorCode::NoNode, ErrorCode::NotEmpty],
            )?;
        }
        wire::close(vec![stream]);
        Ok(())
    }

    fn connect(&self) -> Result<Stream, Error> {
        let stream = wire::begin_open(self.server, self.args.timeout_ms)?;
        Ok(wire::finish_open(stream, self.server, &self.args.logins)?.0)
    }
}

fn exists(stream: &mut Stream, path: &str) -> Result<bool, Error> {
    let mut body = Vec::new();
    body.put_string(Some(path));
    body.put_bool(false);
    let job = once(Job { path: path.to_owned(), body });
    match wire::pipeline(stream, OpCode::Exists, "lookup", job, &[ErrorCode::NoNode]) {
        Ok(found) => Ok(found == 1),
        // The caller may not read it. If it is missing all the same, the next create says so.
        Err(Error::Node { .. }) => Ok(true),
        Err(error) => Err(error),
    }
}

fn create(
    stream: &mut Stream,
    nodes: impl Iterator<Item = (String, Vec<u8>)>,
    accepted: &[ErrorCode],
) -> Result<usize, Error> {
    let jobs = nodes.map(|(path, data)| {
        let mut body = Vec::with_capacity(path.len() + data.len() + 40);
        put_create(&mut body, &path, &data, CreateMode::Persistent);
        Job { path, body }
    });
    wire::pipeline(stream, OpCode::Create, "create", jobs, accepted)
}

fn delete(
    stream: &mut Stream,
    paths: impl Iterator<Item = String>,
    accepted: &[ErrorCode],
) -> Result<usize, Error> {
    let jobs = paths.map(|path| {
        let mut body = Vec::with_capacity(path.len() + 8);
        put_path_and_version(&mut body, &path, -1);
        Job { path, body }
    });
    wire::pipeline(stream, OpCode::Delete, "delete", jobs, accepted)
}

/// The root and the nodes above it, from the top.
fn parents(root: &str) -> impl Iterator<Item = String> + '_ {
    let ends = root.match_indices('/').map(|(at, _)| at).skip(1).chain([root.len()]);
    ends.filter(|end| *end > 0).map(|end| root[..end].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parents_come_from_the_top() {
        let all = |root| parents(root).collect::<Vec<_>>();
        assert_eq!(all("/bench"), ["/bench"]);
        assert_eq!(all("/a/b/c"), ["/a", "/a/b", "/a/b/c"]);
        assert!(all("").is_empty());
    }

    #[test]
    fn keys_lie_in_folders_of_a_hundred() {
        let mut args = Args::new(Vec::new(), crate::Workload::Get);
        args.keys = 250;
        let layout = workloads::layout(&args, "/run");
        assert_eq!(layout.node_count(), 253);
        assert_eq!([2, 3, 252].map(|it| layout.node(it).0), ["/run/k2", "/run/k0/0", "/run/k2/49"]);
    }
}
