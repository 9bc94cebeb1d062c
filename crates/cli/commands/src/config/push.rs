//! `oxkeeper config push`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use client::{Acl, AclList, Client, CreateMode, ErrorCode, Id, NewNode, Op, perms};
use command_line::prompt::confirm;
use command_line::{Connection, Failure, Outcome, Output, znode_path};
use ops::counted;
use ops::subtree::is_world_readable;
use ops::subtree::path::parent;
use recipes::{Tree, TreeCache};
use serde_json::json;

use super::exclude::Pattern;
use super::source::{self, Files};
use super::{child_prefix, descendants};
use crate::process::report_interruption;

/// The default of `jute.maxbuffer`: the longest request that a server accepts.
const REQUEST_BYTES_DEFAULT: usize = 0xf_ffff;
/// Upper bounds for the encoding of a request, and of an operation without its path and data.
const REQUEST_OVERHEAD: usize = 32;
const OP_OVERHEAD: usize = 56;
/// How often the push starts over after a concurrent change or a connection loss.
const ATTEMPTS_MAX: u32 = 10;

/// The ACL of each new znode that takes its parent's.
type Acls<'a> = BTreeMap<&'a str, AclList>;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Keep znodes that have no file in DIR, instead of deleting them
    #[arg(long)]
    keep: bool,
    /// Neither push nor delete what has this name, or this path below DIR; * and ? are wildcards
    #[arg(long, value_name = "PATTERN", value_parser = Pattern::parse)]
    exclude: Vec<Pattern>,
    /// Do not ask before deleting znodes, or before a push to /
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
        if self.path == "/" && connection.port.chroot().is_empty() && !self.keep {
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
        let mut agreed = None;
        for attempt in 1.. {
            let tree = TreeCache::start(&client, &self.path).await?.snapshot();
            let acls = self.acls_of_new_nodes(&client, &files, &tree, output).await?;
            let ops = self.plan(&files, &tree, &acls)?;
            let transactions = limits.split(&ops, &files, &acls);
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
            // After a concurrent change, the plan may delete other znodes than the user has seen.
            let lost = self.lost(&files, &ops);
            let needs_consent = !lost.is_empty() || self.path == "/" && !ops.is_empty();
            let is_agreed = agreed.as_ref().is_some_and(|agreed| lost.is_subset(agreed));
            if needs_consent && !is_agreed && !self.yes {
                if applied > 0 {
                    return Err(Failure::new(format!(
                        "others have created znodes below {} meanwhile; the push is incomplete, run \
                         it again",
                        self.path
                    )));
                }
                let plan = self.describe(&tree, &ops, &lost);
                confirm(&format!("on {}, {plan}", connection.port.servers)).await?;
                agreed = Some(lost);
            }
            if attempt == 1 {
                report_interruption(output, "the push may be incomplete; run it again")?;
            }
            let root_acl = acls.get(self.path.as_str()).cloned().unwrap_or_else(|| self.acl());
            let new_root = tree.is_empty().then_some(&root_acl);
            let result = self.apply(&client, &files, new_root, &transactions, &mut applied).await;
            match result {
                Ok(()) => return self.print_summary(&ops, applied, output),
                Err(error) if is_conflict(&error) && attempt < ATTEMPTS_MAX => {}
                Err(error) => return Err(push_failure(error, applied)),
            }
        }
        Ok(0)
    }

    /// The znodes that are deleted, or that lose their value to become an empty directory.
    fn lost(&self, files: &Files, ops: &[Op<'_>]) -> BTreeSet<String> {
        let lost = ops.iter().filter_map(|op| match op {
            Op::Delete { path, .. } => Some((*path).to_owned()),
            Op::Set { path, .. } if self.is_directory(files, path) => Some((*path).to_owned()),
            _ => None,
        });
        lost.collect()
    }

    fn describe(&self, tree: &Tree, ops: &[Op<'_>], lost: &BTreeSet<String>) -> String {
        let [created, updated, deleted] = self.counts(ops);
        let first = lost.first().map(|path| format!(". The first to lose its value is {path}"));
        format!(
            "pushing {} would delete {deleted} of the {} below {}, create {created} and update \
             {updated} (--dry-run lists them, --keep deletes none){}",
            self.dir.display(),
            counted(descendants(tree, &self.path).count(), "znode"),
            self.path,
            first.unwrap_or_default()
        )
    }

    /// The root is written only to detect concurrent pushes, and keeps its data.
    fn is_directory(&self, files: &Files, path: &str) -> bool {
        path != self.path && files.get(path).is_some_and(Option::is_none)
    }

    /// Below a znode in which not everybody may read and create, new ones are protected in the same way.
    async fn acls_of_new_nodes<'a>(
        &self,
        client: &Client,
        files: &'a Files,
        tree: &Tree,
        output: Output,
    ) -> Result<Acls<'a>, Failure> {
        let new = || files.keys().filter(|path| !self.private && !tree.contains_key(*path));
        let parents: BTreeSet<_> = new().filter_map(|path| parent(path)).collect();
        let existing = parents.into_iter().filter(|parent| tree.contains_key(*parent));
        let mut above = Acls::new();
        for (parent, reply) in Vec::from_iter(existing.map(|parent| (parent, client.acl(parent)))) {
            let acl = match reply.await {
                // The transaction fails for that too, and the push starts over.
                Err(error) if error.code() == ErrorCode::NoNode => continue,
                reply => reply?.0,
            };
            above.insert(parent, acl);
        }
        if let Some(root) = new().find(|path| **path == self.path) {
            above.extend(acl_of_nearest_ancestor(client, root).await?.map(|acl| (&**root, acl)));
        }
        above.retain(|_, acl| !is_open(acl));
        let has_hidden = above.values().any(|acl| acl.entries().iter().any(is_masked));
        if has_hidden {
            output.note(
                "the new znodes do not inherit the digest entries of their parent's ACL, which only \
                 its administrators can read. Push as one of those to keep them",
            );
        }
        let is_anonymous = has_hidden
            && client.who_am_i().await.is_ok_and(|ids| !ids.iter().any(ops::subtree::is_login));
        let mut protected: Acls<'a> =
            above.into_iter().map(|(path, acl)| (path, inherited(acl, is_anonymous))).collect();
        // Sorted by path, a parent precedes its children.
        for path in new() {
            if let Some(acl) = parent(path).and_then(|parent| protected.get(parent)).cloned() {
                protected.insert(path, acl);
            }
        }
        Ok(protected)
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
    fn plan<'a>(
        &self,
        files: &'a Files,
        tree: &'a Tree,
        acls: &Acls<'_>,
    ) -> Result<Vec<Op<'a>>, Failure> {
        let mut ops = Vec::new();
        let delete = |path: &'a String| Op::Delete { path, version: Some(tree[path].stat.version) };
        for (path, data) in files {
            let Some(node) = tree.get(path) else {
                let acl = acls.get(path.as_str()).cloned().unwrap_or_else(|| self.acl());
                let node = data.as_deref().map_or(CreateMode::Persistent.into(), NewNode::from);
                ops.push(Op::Create { path, node: node.acl(acl) });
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
                // Null data marks a directory without children.
                None if node.data.bytes().is_some() && self.ends_empty(files, tree, path) => {
                    ops.push(Op::Set { path, data: &[], version: Some(node.stat.version) });
                }
                _ => {}
            }
        }
        let is_obsolete = |path: &&String| !files.contains_key(*path) && !self.is_kept(tree, path);
        ops.extend(tree.keys().rev().filter(|_| !self.keep).filter(is_obsolete).map(delete));
        // A write to the root makes concurrent pushes conflict instead of merging.
        if let Some((path, root)) = tree.get_key_value(&self.path).filter(|_| !ops.is_empty()) {
            let data = root.data.bytes().unwrap_or_default();
            let version = Some(root.stat.version);
            ops.insert(0, Op::Set { path, data, version });
        }
        Ok(ops)
    }

    /// Whether a znode becomes a directory without children, and may lose its value for that.
    fn ends_empty(&self, files: &Files, tree: &Tree, path: &str) -> bool {
        path != self.path
            && !self.keep
            && !has_files_below(files, path)
            && !self.is_kept(tree, path)
    }

    fn acl(&self) -> AclList {
        if self.private { creator_only() } else { AclList::open() }
    }

    /// `new_root` is the ACL of the root, if the push creates it.
    async fn apply(
        &self,
        client: &Client,
        files: &Files,
        new_root: Option<&AclList>,
        transactions: &[&[Op<'_>]],
        applied: &mut usize,
    ) -> Result<(), client::Error> {
        for ops in transactions {
            let send = || client.multi_with_nulls(ops, |path| self.is_directory(files, path));
            let mut result = send().await;
            if let Some(acl) = new_root
                && result.as_ref().is_err_and(|error| error.code() == ErrorCode::NoNode)
            {
                let parents = recipes::Parents::create(client, &self.path, acl).await?;
                result = send().await;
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

/// Where everybody may read and create, a push needs no identity that an ACL could name.
fn is_open(acl: &AclList) -> bool {
    let public = acl.entries().iter().filter(|entry| entry.id.scheme() == "world");
    is_world_readable(acl) && public.fold(0, |all, entry| all | entry.perms) & perms::CREATE != 0
}

/// The ACL of a new child of a protected znode with `acl`. The pushing identity takes the place of
/// hidden digests.
fn inherited(acl: AclList, is_anonymous: bool) -> AclList {
    if !acl.entries().iter().any(is_masked) {
        return acl;
    }
    let mut entries = Vec::from_iter(acl.entries().iter().filter(|it| !is_masked(it)).cloned());
    let granted = entries.iter().fold(0, |all, entry| all | entry.perms);
    let changes = perms::WRITE | perms::DELETE;
    let can_be_changed = granted & perms::ADMIN != 0 || granted & changes == changes;
    // The server refuses the pusher's entry from a session without a login. That refusal is right
    // where nobody else could change the znode afterwards.
    if !(is_anonymous && can_be_changed) {
        entries.extend_from_slice(creator_only().entries());
    }
    entries.into()
}

/// The ACL of the nearest ancestor of `path` that exists.
async fn acl_of_nearest_ancestor(client: &Client, path: &str) -> Result<Option<AclList>, Failure> {
    for ancestor in std::iter::successors(parent(path), |path| parent(path)) {
        match client.acl(ancestor).await {
            Ok((acl, _)) => return Ok(Some(acl)),
            Err(error) if error.code() == ErrorCode::NoNode => {}
            // The whole ACL is hidden from this client.
            Err(error) if error.code() == ErrorCode::NoAuth => {
                let masked = Acl { perms: perms::ALL, id: Id::new("digest", ":x") };
                return Ok(Some(vec![masked].into()));
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}

fn creator_only() -> AclList {
    vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }].into()
}

/// Without the permission ADMIN, a server shows `x` in place of a digest.
fn is_masked(entry: &Acl) -> bool {
    entry.id.scheme() == "digest" && entry.id.text().ends_with(":x")
}

fn entry_bytes(entry: &Acl) -> usize {
    3 * size_of::<i32>() + entry.id.scheme().len() + entry.id.text().len()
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
        (ErrorCode::InvalidAcl, _) => {
            "; --private, or a protected parent, needs --auth, SASL or a client certificate"
        }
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
            op_overhead: OP_OVERHEAD + connection.port.chroot().len(),
        }
    }

    /// Cuts the operations into as few transactions as their order allows.
    fn split<'a, 'b>(
        &self,
        ops: &'a [Op<'b>],
        files: &Files,
        acls: &Acls<'_>,
    ) -> Vec<&'a [Op<'b>]> {
        let mut transactions = Vec::new();
        let mut start = 0;
        let mut bytes = 0;
        for (at, op) in ops.iter().enumerate() {
            let size = self.op_overhead
                + match op {
                    Op::Create { path, .. } => {
                        let inherited = acls.get(path).into_iter().flat_map(AclList::entries);
                        let acl_bytes: usize = inherited.map(entry_bytes).sum();
                        path.len() + files[*path].as_ref().map_or(0, Vec::len) + acl_bytes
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
