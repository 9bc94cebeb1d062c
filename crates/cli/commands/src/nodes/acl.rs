//! `oxkeeper acl`

use client::{AclList, Client, ErrorCode};
use command_line::prompt::confirm;
use command_line::{Failure, Lines, Outcome, Output, Progress, TargetArgs, znode_path};
use ops::counted;
use ops::subtree::{self, AclChange, Walk, acl_json, acl_word};
use serde_json::json;

use super::{catch_up, explain};
use crate::subtrees::Readable;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper acl get /app
  oxkeeper acl set -R /app world:anyone:cdrwa")]
pub struct Args {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Print an ACL in the form that `acl set` takes
    Get(Get),
    /// Replace an ACL
    Set(Set),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper acl get /app
  oxkeeper acl get -R /app")]
struct Get {
    /// The node
    #[arg(value_parser = znode_path)]
    path: String,
    /// Print the path and the ACL of each node of the subtree
    #[arg(long, short = 'R', short_alias = 'r')]
    recursive: bool,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper acl set /app/config world:anyone:r
  oxkeeper acl set -R /app world:anyone:cdrwa")]
struct Set {
    /// The node
    #[arg(value_parser = znode_path)]
    path: String,
    /// The new ACL, such as auth::cdrwa,world:anyone:r
    #[arg(required = true, value_name = "SCHEME:ID:PERMISSIONS", value_delimiter = ',')]
    acl: Vec<String>,
    /// Change its descendants too
    #[arg(long, short = 'R', short_alias = 'r')]
    recursive: bool,
    /// Only if the ACL has this version, the `aversion` of `oxkeeper stat`
    #[arg(long, short, value_name = "VERSION", conflicts_with = "recursive")]
    #[arg(value_parser = clap::value_parser!(i32).range(0..))]
    version: Option<i32>,
    /// Do not ask before changing /
    #[arg(long, short)]
    yes: bool,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let except = connection.port.own_nodes();
        let work = async |client: &Client| match &self.verb {
            Verb::Get(get) => get.run(client, output).await,
            Verb::Set(set) => set.run(client, except, output).await,
        };
        connection.run_once(work).await.map(|()| 0)
    }
}

impl Get {
    async fn run(&self, client: &Client, output: Output) -> Result<(), Failure> {
        let path = &self.path;
        let text = |acl: &AclList| Vec::from_iter(acl.entries().iter().map(acl_word)).join(",");
        let json = |path: &str, acl: &AclList, version: i32| json!({ "path": path, "acl": acl_json(acl.entries()), "aversion": version });
        catch_up(client, path).await?;
        let mut lines = Lines::new(output);
        if !self.recursive {
            let (acl, stat) = client.acl(path).await.map_err(|error| explain(error, path, ""))?;
            lines.result(&text(&acl), || json(path, &acl, stat.aversion))?;
            return lines.finish();
        }
        let mut nodes = Readable::new(Walk::contents(client, path), output);
        while let Some(node) = nodes.next().await? {
            let Some(content) = &node.content else { continue };
            let line = format!("{} {}", node.path, text(&content.acl));
            lines.result(&line, || json(&node.path, &content.acl, node.stat.aversion))?;
        }
        lines.finish().and(nodes.finish())
    }
}

impl Set {
    async fn run(
        &self,
        client: &Client,
        except: Option<&str>,
        output: Output,
    ) -> Result<(), Failure> {
        let path = &self.path;
        let acl = parse_acl(&self.acl)?;
        if path == "/" && !self.yes {
            let nodes = if self.recursive { "every node" } else { "/" };
            confirm(&format!("this replaces the ACL of {nodes} (is a variable empty?)")).await?;
        }
        let changed = if self.recursive {
            catch_up(client, path).await?;
            let change = AclChange { client, acl: &acl, version: None, except };
            set_recursively(&change, path).await?
        } else {
            let changed = client.set_acl(path, &acl, self.version).await;
            changed.map(|_| 1).map_err(|error| explain_change(error, path))?
        };
        if output.is_json {
            output.result("", &json!({ "path": path, "changed": changed }))?;
        }
        Ok(())
    }
}

async fn set_recursively(change: &AclChange<'_>, path: &str) -> Result<usize, Failure> {
    let mut progress = Progress::on_terminal("ACLs set");
    let mut first_error = None;
    let report = |_: &str, outcome: Result<(), client::Error>| match outcome {
        Ok(()) => progress.add(1),
        Err(error) if error.code() == ErrorCode::NoNode => {}
        Err(error) => drop(first_error.get_or_insert(error)),
    };
    let walked = change.run(path, report).await;
    let changed = progress.count() as usize;
    let Some(error) = first_error.or(walked.err()) else { return Ok(changed) };
    let mut failure = explain_change(error, path);
    failure.message += &format!(". The new ACL is set on {}", counted(changed, "node"));
    Err(failure)
}

fn explain_change(error: client::Error, path: &str) -> Failure {
    let is_invalid = error.code() == ErrorCode::InvalidAcl;
    let mut failure = explain(error, path, "");
    if is_invalid {
        failure.message +=
            "; the server must know each scheme, and `auth` needs a login with --auth";
    }
    failure
}

/// The entries of an ACL as the user has typed them.
pub(super) fn parse_acl(entries: &[String]) -> Result<AclList, Failure> {
    subtree::parse_typed_acl(entries, None).map_err(Failure::invalid)
}
