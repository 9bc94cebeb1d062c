//! `oxkeeper config push`

use std::collections::BTreeSet;
use std::path::PathBuf;

use client::{Acl, AclList, Client, CreateMode, ErrorCode, Id, NewNode, Op, perms};
use command_line::prompt::confirm;
use command_line::{Connection, Failure, Outcome, Output, znode_path};
use recipes::{Tree, TreeCache};
use serde_json::json;

use super::exclude::{Pattern, is_bookkeeping};
use super::source::{self, Files};
use super::{MANY_DELETIONS, child_prefix, descendants};
use crate::process::report_interruption;

/// The default of `jute.maxbuffer`: the longest request that a server accepts.
const REQUEST_BYTES_DEFAULT: usize = 0xf_ffff;
/// Upper bounds for the encoding of a request, and of an operation without its path and data.
const REQUEST_OVERHEAD: usize = 32;
const OP_OVERHEAD: usize = 56;
/// How often the push starts over after a concurrent change or a connection loss.
const ATTEMPTS_MAX: u32 = 10;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Keep znodes that have no file in DIR, instead of deleting them
    #[arg(long)]
    keep: bool,
    /// Neither push nor delete what has this name, or this path below DIR; * and ? are wildcards
    #[arg(long, value_name = "PATTERN", value_parser = Pattern::parse)]
    exclude: Vec<Pattern>,
    /// Do not ask before deleting most of the subtree
    #[arg(long, short)]
    yes: bool,
    /// Restrict new znodes to the identity of this client
    #[arg(long)]
    private: bool,
    /// Print the changes without making them
    #[arg(long)]
    dry_run: bool,
    /// The directory to read, without bookkeeping such as .git and Kubernetes' ..data
    dir: PathBuf,
    /// The root of the subtree; missing parents are created
    #[arg(value_parser = znode_path)]
    path: String,
}

impl Args {
    pub async fn run(&self, connection: &Connection, output: Output) -> Outcome {
        if self.path == "/" && connection.chroot_len() == 0 && !self.keep {
            return Err(Failure::new(
                "a push to / would delete all other znodes; name a subtree, or pass --keep",
            ));
        }
        self.exclude.iter().try_for_each(|pattern| pattern.check_start(&self.dir, &self.path))?;
        let limits = Limits::of(connection);
        let file_bytes_max = limits.transaction_bytes.saturating_sub(limits.op_overhead);
        let files = source::read(&self.dir, &self.path, &self.exclude, file_bytes_max)?;
        let client = connection.connect().await?;
        let mut applied = 0;
        let mut agreed = 0;
        for attempt in 1.. {
            let tree = TreeCache::start(&client, &self.path).await?.snapshot();
            let ops = self.plan(&files, &tree)?;
            let transactions = limits.split(&ops, &files);
            if transactions.len() > 1 {
                output.note(&format!(
                    "the changes do not fit into one transaction (jute.maxbuffer) and take {}; \
                     the push is not atomic",
                    transactions.len()
                ));
            }
            if self.dry_run {
                print_changes(&ops, &self.path, output)?;
                break;
            }
            if let Some((deleted, plan)) = self.mass_deletion(&files, &tree, &ops)
                && deleted > agreed
                && applied == 0
                && !self.yes
            {
                confirm(&format!("on {}, {plan}", connection.port.servers)).await?;
                agreed = deleted;
            }
            if attempt == 1 {
                report_interruption(output, "the push may be incomplete; run it again")?;
            }
            let result = self.apply(&client, &tree, &transactions, &mut applied).await;
            match result {
                Ok(()) => return self.print_summary(&ops, applied, output),
                Err(error) if is_conflict(&error) && attempt < ATTEMPTS_MAX => {}
                Err(error) => return Err(push_failure(error, applied)),
            }
        }
        Ok(0)
    }

    /// The number of deletions and the plan, if most of the subtree would be deleted. Bookkeeping
    /// does not count.
    fn mass_deletion(&self, files: &Files, tree: &Tree, ops: &[Op<'_>]) -> Option<(usize, String)> {
        let counts = |path: &str| !is_bookkeeping(self.relative(path));
        let is_lost = |path: &str| counts(path) && !files.contains_key(path);
        let lost =
            changes(ops, &self.path).filter(|(action, path)| *action == "delete" && is_lost(path));
        let deleted = lost.count();
        let is_managed = |path: &str| counts(path) && !self.is_kept(tree, path);
        let present = descendants(tree, &self.path).filter(|(path, _)| is_managed(path));
        let (present, stay) = present.fold((0, 0), |(present, stay), (path, _)| {
            (present + 1, stay + usize::from(files.get(path).is_some_and(Option::is_some)))
        });
        let is_most = 2 * deleted > present && (deleted >= MANY_DELETIONS || stay == 0);
        is_most.then(|| {
            let [created, updated, _] = self.counts(ops);
            let dir = self.dir.display();
            let plan = format!(
                "pushing {dir} would delete {deleted} of the {present} znodes below {}, create \
                 {created} and update {updated} (--dry-run lists them, --keep deletes none)",
                self.path
            );
            (deleted, plan)
        })
    }

    /// Of a path below the root; empty for the root.
    fn relative<'a>(&self, path: &'a str) -> &'a str {
        path.strip_prefix(&child_prefix(&self.path)).unwrap_or_default()
    }

    /// Whether a znode or one below it is excluded, or is ephemeral and so belongs to a running
    /// program. Neither kind is ever deleted.
    fn is_kept(&self, tree: &Tree, path: &str) -> bool {
        let mut nodes = tree.get_key_value(path).into_iter().chain(descendants(tree, path));
        nodes.any(|(path, node)| {
            node.stat.ephemeral_owner != 0
                || self.exclude.iter().any(|pattern| pattern.covers(self.relative(path)))
        })
    }

    /// The numbers of created, updated and deleted znodes.
    fn counts(&self, ops: &[Op<'_>]) -> [usize; 3] {
        let count =
            |action| changes(ops, &self.path).filter(|(planned, _)| *planned == action).count();
        ["create", "update", "delete"].map(count)
    }

    /// The operations that make `tree` equal to `files`. Each fails if its node has changed since.
    fn plan<'a>(&self, files: &'a Files, tree: &'a Tree) -> Result<Vec<Op<'a>>, Failure> {
        let mut ops = Vec::new();
        let mut deleted = BTreeSet::new();
        let delete = |path: &'a String| Op::Delete { path, version: Some(tree[path].stat.version) };
        for (path, data) in files {
            let Some(node) = tree.get(path) else {
                ops.push(self.create(path, data.as_deref()));
                continue;
            };
            let has_children = descendants(tree, path).next().is_some();
            match data {
                Some(_) if has_children && (self.keep || self.is_kept(tree, path)) => {
                    return Err(Failure::new(format!(
                        "cannot push the file for {path}: the znode has children that must be \
                         kept; delete them or rename the file"
                    )));
                }
                Some(data) if node.data.bytes() != Some(data) => {
                    ops.push(Op::Set { path, data, version: Some(node.stat.version) });
                }
                // Only `create` can set the null data that marks a directory without children.
                None if node.data.bytes().is_some() && self.may_recreate(files, tree, path) => {
                    let below: Vec<_> = descendants(tree, path).map(|(path, _)| path).collect();
                    ops.extend(below.iter().rev().map(|path| delete(path)));
                    deleted.extend(below);
                    ops.extend([delete(path), self.create(path, None)]);
                }
                _ => {}
            }
        }
        let is_obsolete = |path: &&String| {
            !files.contains_key(*path) && !deleted.contains(path) && !self.is_kept(tree, path)
        };
        ops.extend(tree.keys().rev().filter(|_| !self.keep).filter(is_obsolete).map(delete));
        // A write to the root makes concurrent pushes conflict instead of merging.
        if let Some((path, root)) = tree.get_key_value(&self.path).filter(|_| !ops.is_empty()) {
            let data = root.data.bytes().unwrap_or_default();
            let version = Some(root.stat.version);
            ops.insert(0, Op::Set { path, data, version });
        }
        Ok(ops)
    }

    /// Whether a znode that becomes a directory has no descendants that stay.
    fn may_recreate(&self, files: &Files, tree: &Tree, path: &str) -> bool {
        let has_children = descendants(tree, path).next().is_some();
        let keeps_children = has_children && (self.keep || has_files_below(files, path));
        path != self.path && !keeps_children && !self.is_kept(tree, path)
    }

    fn create<'a>(&self, path: &'a str, data: Option<&'a [u8]>) -> Op<'a> {
        let node = data.map_or(CreateMode::Persistent.into(), NewNode::from);
        Op::Create { path, node: node.acl(self.acl()) }
    }

    fn acl(&self) -> AclList {
        if self.private {
            vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }].into()
        } else {
            AclList::open()
        }
    }

    async fn apply(
        &self,
        client: &Client,
        tree: &Tree,
        transactions: &[&[Op<'_>]],
        applied: &mut usize,
    ) -> Result<(), client::Error> {
        for ops in transactions {
            let mut result = client.multi(ops).await;
            if tree.is_empty()
                && result.as_ref().is_err_and(|error| error.code() == ErrorCode::NoNode)
            {
                let parents = recipes::Parents::create(client, &self.path, &self.acl()).await?;
                result = client.multi(ops).await;
                parents.finish().await?;
            }
            result?;
            *applied += 1;
        }
        Ok(())
    }

    fn print_summary(&self, ops: &[Op<'_>], transactions: usize, output: Output) -> Outcome {
        let [created, updated, deleted] = self.counts(ops);
        let path = &self.path;
        let counts = format!("{path}: {created} created, {updated} updated, {deleted} deleted");
        let text = match transactions {
            0 => format!("{path} is up to date"),
            1 => format!("{counts} in one transaction"),
            _ => format!("{counts} in {transactions} transactions"),
        };
        let json = json!({
            "path": path, "created": created, "updated": updated, "deleted": deleted,
            "transactions": transactions, "atomic": transactions <= 1,
        });
        output.result(text, &json).map(|()| 0)
    }
}

fn has_files_below(files: &Files, path: &str) -> bool {
    let prefix = child_prefix(path);
    files.range(prefix.clone()..).next().is_some_and(|(path, _)| path.starts_with(&prefix))
}

/// The action and path of each operation, except the write to the root.
fn changes<'a>(ops: &'a [Op<'a>], root: &'a str) -> impl Iterator<Item = (&'static str, &'a str)> {
    ops.iter().filter_map(move |op| match op {
        Op::Create { path, .. } => Some(("create", *path)),
        Op::Set { path, .. } if *path != root => Some(("update", *path)),
        Op::Delete { path, .. } => Some(("delete", *path)),
        _ => None,
    })
}

fn print_changes(ops: &[Op<'_>], root: &str, output: Output) -> Result<(), Failure> {
    changes(ops, root).try_for_each(|(action, path)| {
        output.result(format!("{action} {path}"), &json!({ "action": action, "path": path }))
    })
}

fn is_conflict(error: &client::Error) -> bool {
    use ErrorCode::{BadVersion, ConnectionLoss, NoNode, NodeExists, NotEmpty};
    // An error with a detail comes from a missing chroot.
    matches!(error.code(), BadVersion | ConnectionLoss | NoNode | NodeExists | NotEmpty)
        && error.detail().is_none()
}

fn push_failure(error: client::Error, applied: usize) -> Failure {
    let advice = match (error.code(), applied) {
        (ErrorCode::ConnectionLoss, _) => {
            "; if the servers have a lower jute.maxbuffer, pass it as -Djute.maxbuffer"
        }
        (ErrorCode::InvalidAcl, _) => "; --private needs --auth, SASL or a client certificate",
        (_, 1..) => "; the push is incomplete, run it again",
        _ => "",
    };
    let mut failure = Failure::from(error);
    failure.message += advice;
    failure
}

struct Limits {
    transaction_bytes: usize,
    op_overhead: usize,
}

impl Limits {
    fn of(connection: &Connection) -> Self {
        let request_bytes = connection.port.settings.max_buffer().unwrap_or(REQUEST_BYTES_DEFAULT);
        Limits {
            transaction_bytes: request_bytes.saturating_sub(REQUEST_OVERHEAD),
            op_overhead: OP_OVERHEAD + connection.chroot_len(),
        }
    }

    /// Cuts the operations into as few transactions as their order allows.
    fn split<'a, 'b>(&self, ops: &'a [Op<'b>], files: &Files) -> Vec<&'a [Op<'b>]> {
        let mut transactions = Vec::new();
        let mut start = 0;
        let mut bytes = 0;
        for (at, op) in ops.iter().enumerate() {
            let size = self.op_overhead
                + match op {
                    Op::Create { path, .. } => {
                        path.len() + files[*path].as_ref().map_or(0, Vec::len)
                    }
                    Op::Set { path, data, .. } => path.len() + data.len(),
                    Op::Delete { path, .. } | Op::Check { path, .. } => path.len(),
                };
            if bytes + size > self.transaction_bytes && at > start {
                transactions.push(&ops[start..at]);
                start = at;
                bytes = 0;
            }
            bytes += size;
        }
        transactions.extend(Some(&ops[start..]).filter(|rest| !rest.is_empty()));
        transactions
    }
}
