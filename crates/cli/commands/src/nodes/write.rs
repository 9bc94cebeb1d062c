//! `oxkeeper set` and `create`

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use client::{AclList, Client, CreateMode, ErrorCode, NewNode, Stat};
use command_line::prompt::confirm;
use command_line::{
    Failure, Outcome, Output, TargetArgs, check_piped_value, escape_controls, lenient_znode_path,
    literal_value, oversize_hint, positive_duration, read_value, znode_path,
};
use ops::subtree;
use serde_json::json;

use super::acl::parse_acl;
use super::{explain, with_client};

#[derive(Debug, clap::Args)]
#[group(id = "content", multiple = false)]
struct Value {
    /// The value
    #[arg(allow_negative_numbers = true, value_parser = literal_value())]
    value: Option<OsString>,
    /// Read the value from this file, or with - from standard input
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

impl Value {
    fn read(&self) -> Result<Option<Vec<u8>>, Failure> {
        let Some(file) = &self.file else {
            return Ok(self.value.as_ref().map(|value| value.as_encoded_bytes().to_vec()));
        };
        read_value(file).map(Some).map_err(|error| Failure::file("read", file, &error))
    }
}

pub(super) fn explain_write(
    error: client::Error,
    path: &str,
    bytes: usize,
    advice: &str,
) -> Failure {
    let is_lost = error.code() == ErrorCode::ConnectionLoss;
    let mut failure = explain(error, path, advice);
    if is_lost {
        let hint = oversize_hint(bytes).unwrap_or("whether it was written is unknown".to_owned());
        failure.message += &format!("; {hint}");
    }
    failure
}

#[derive(Debug, clap::Args)]
#[command(override_usage = "oxkeeper set [OPTIONS] <PATH> <VALUE|--file <FILE>>")]
#[command(mut_group("content", |group| group.required(true)), after_help = "\
Examples:
  oxkeeper set /app/config 'workers = 4'
  oxkeeper set /app/config --file config.txt")]
pub struct Set {
    /// The node
    #[arg(value_parser = znode_path)]
    path: String,
    #[command(flatten)]
    value: Value,
    /// Only if the node has this version
    #[arg(long, short, value_name = "VERSION", value_parser = clap::value_parser!(i32).range(0..))]
    version: Option<i32>,
    /// Create the node, open to all, if it does not exist
    #[arg(long, conflicts_with = "version")]
    create: bool,
    /// Do not ask before changing /
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Set {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let path = &self.path;
        let value = self.value.read()?.unwrap_or_default();
        with_client(&self.target, output, async |client| {
            if let Some(file) = &self.value.file {
                check_piped_value(client, path, file, &value).await?;
            }
            if path == "/" && !self.yes {
                confirm("this replaces the value of / (is a variable empty?)").await?;
            }
            let mut stat = client.set(path, &value, self.version).await;
            let mut advice = "; --create or `oxkeeper create` makes it";
            if self.create && stat.as_ref().is_err_and(|it| it.code() == ErrorCode::NoNode) {
                advice = "; `oxkeeper create -p` makes it";
                stat = create_or_set(client, path, &value).await;
            }
            let stat = stat.map_err(|error| explain_write(error, path, value.len(), advice))?;
            if output.is_json {
                output.result("", &json!({ "path": path, "stat": subtree::stat_json(&stat) }))
            } else {
                Ok(())
            }
        })
        .await
    }
}

async fn create_or_set(client: &Client, path: &str, value: &[u8]) -> Result<Stat, client::Error> {
    match client.create2(path, NewNode::from(CreateMode::Persistent).data(value)).await {
        Ok((_, stat)) => Ok(stat),
        Err(error) => match error.code() {
            ErrorCode::NodeExists => client.set(path, value, None).await,
            ErrorCode::NoNode => Err(error.at(subtree::path::parent(path).unwrap_or(path))),
            _ => Err(error),
        },
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
It prints the path of the new node.

Examples:
  oxkeeper create -p /app/db/url postgres://db1
  oxkeeper create -p --sequential /app/jobs/job- --file config.txt")]
pub struct Create {
    /// The new node
    #[arg(value_parser = |text: &str| lenient_znode_path(text).map(|_| text.to_owned()))]
    path: String,
    #[command(flatten)]
    value: Value,
    /// Create missing parents; without a value, the node may exist already
    #[arg(long, short)]
    parents: bool,
    /// Append a rising number to the name
    #[arg(long, short)]
    sequential: bool,
    /// Let the servers delete it after its last child
    #[arg(long, conflicts_with_all = ["sequential", "ttl"])]
    container: bool,
    /// Let the servers delete it after this time without a change or a child
    #[arg(long, value_name = "DURATION", value_parser = positive_duration)]
    ttl: Option<Duration>,
    /// Its ACL, such as auth::cdrwa,world:anyone:r [default: open to all]
    #[arg(long, value_name = "SCHEME:ID:PERMISSIONS", value_delimiter = ',')]
    acl: Vec<String>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Create {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        // After a slash, the number is the whole name.
        let path = &if self.sequential {
            self.path.clone()
        } else {
            lenient_znode_path(&self.path).map_err(Failure::invalid)?
        };
        let value = self.value.read()?;
        let acl = if self.acl.is_empty() { AclList::open() } else { parse_acl(&self.acl)? };
        let mode = if self.sequential {
            CreateMode::PersistentSequential
        } else if self.container {
            CreateMode::Container
        } else {
            CreateMode::Persistent
        };
        let mut node = NewNode::from(mode).acl(acl.clone());
        if let Some(ttl) = self.ttl {
            node = node.ttl(ttl);
        }
        if let Some(value) = &value {
            node = node.data(value);
        }

        let bytes = value.as_ref().map_or(0, Vec::len);
        // Otherwise a node that exists may lack what was asked for.
        let may_exist = self.parents
            && value.is_none()
            && self.acl.is_empty()
            && !self.container
            && self.ttl.is_none();
        with_client(&self.target, output, async |client| {
            let mut created = client.create(path, node.clone()).await;
            if self.parents
                && created.as_ref().is_err_and(|error| error.code() == ErrorCode::NoNode)
            {
                let parents = recipes::Parents::create(client, path, &acl).await?;
                created = client.create(path, node).await;
                parents.finish().await?;
            }
            let created = match created {
                Err(error) if error.code() == ErrorCode::NodeExists && may_exist => path.clone(),
                Err(error) if error.code() == ErrorCode::NoNode => {
                    let parent = subtree::path::parent(path).unwrap_or(path);
                    return Err(explain(
                        client::Error::new(error.code()),
                        parent,
                        "; -p creates it",
                    ));
                }
                created => created.map_err(|error| explain_write(error, path, bytes, ""))?,
            };
            output.result(escape_controls(&created), &json!({ "path": created }))
        })
        .await
    }
}
