//! The shell's commands that create, change and delete nodes.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine};
use client::clickhouse::{Change, Feature, REMOVED_NODES_MAX};
use client::{AclList, CreateMode, ErrorCode, NewNode, Op};
use ops::subtree::{self, Deletion, Walk};
use serde_json::json;

use super::{Context, acl, number, version, write_failure};
use crate::commons_cli::Arguments;
use crate::shell::failure::{Failure, Outcome, exception_text};
use crate::shell::format;

const BATCH: i32 = 1000;
const TTL_MAX_MS: i64 = 0xff_ffff_ffff;

/// The arguments of `create`.
pub(super) struct Create {
    /// Without its data and ACL.
    node: NewNode<'static>,
    acl: AclList,
    pub data: Option<Vec<u8>>,
}

impl Create {
    pub async fn parse(cx: &Context<'_>, args: &Arguments) -> Result<Self, Failure> {
        let mut node = NewNode::from(mode(args)?);
        if let Some(ttl_ms) = ttl_ms(args)? {
            node = node.ttl(Duration::from_millis(ttl_ms));
        }
        let mut operands = args.words.iter().skip(2);
        let data = match args.value("file") {
            Some(file) => Some(cx.read_input(file).await?),
            None => operands.next().map(|word| word.as_bytes().to_vec()),
        };
        let acl = operands.next().map_or_else(AclList::open, |acl| acl::parse_acl(cx, acl));
        Ok(Create { node, acl, data })
    }

    pub fn node(&self) -> NewNode<'_> {
        let node = self.node.clone().acl(self.acl.clone());
        match &self.data {
            Some(data) => node.data(data),
            None => node,
        }
    }
}

pub(super) async fn create(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let create = Create::parse(cx, args).await?;
    let mut created = cx.client.create(path, create.node()).await;
    if args.has("p") && created.as_ref().is_err_and(|error| error.code() == ErrorCode::NoNode) {
        let parents = recipes::Parents::create(cx.client, path, &create.acl).await?;
        created = cx.client.create(path, create.node()).await;
        parents.finish().await?;
    }
    let path = created.map_err(|error| {
        // The Java shell reports these two errors twice.
        match error.code() {
            ErrorCode::EphemeralOnLocalSession => {
                cx.console.note("Unable to create ephemeral node on a local session");
            }
            ErrorCode::InvalidAcl => cx.console.note(exception_text(&error)),
            _ => {}
        }
        write_failure(error, create.data.as_ref().map_or(0, Vec::len))
    })?;
    cx.console.note(format!("Created {path}"));
    cx.console.json(|| json!({ "created": path }));
    Ok(())
}

fn mode(args: &Arguments) -> Result<CreateMode, Failure> {
    let ephemeral = args.has("e");
    let sequential = args.has("s");
    if args.has("c") && (ephemeral || sequential) {
        return Err(Failure::new(
            "-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.",
        ));
    }
    Ok(match (ephemeral, sequential) {
        (true, true) => CreateMode::EphemeralSequential,
        (true, false) => CreateMode::Ephemeral,
        (false, true) => CreateMode::PersistentSequential,
        (false, false) if args.has("c") => CreateMode::Container,
        (false, false) => CreateMode::Persistent,
    })
}

fn ttl_ms(args: &Arguments) -> Result<Option<u64>, Failure> {
    let Some(word) = args.value("t") else { return Ok(None) };
    let ttl_ms: i64 = word.parse().map_err(|_| Failure::new("-t argument must be a long value"))?;
    for (option, kind) in [("e", "Ephemeral"), ("c", "Container")] {
        if args.has(option) {
            return Err(Failure::new(format!("TTLs cannot be used with {kind} znodes")));
        }
    }
    let refused =
        || Failure::new(format!("ttl must be positive and cannot be larger than: {TTL_MAX_MS}"));
    let known = u64::try_from(ttl_ms).ok().filter(|ttl| (1..=TTL_MAX_MS as u64).contains(ttl));
    known.ok_or_else(refused).map(Some)
}

/// The data that the arguments of `set` describe.
pub(super) async fn set_data(cx: &Context<'_>, args: &Arguments) -> Result<Vec<u8>, Failure> {
    let (data, name) = match (args.value("file"), args.words.get(2)) {
        (Some(file), None) => (cx.read_input(file).await?, file),
        (None, Some(word)) => (word.as_bytes().to_vec(), word.as_str()),
        _ => return Err(Failure::new("Pass either the data or --file")),
    };
    if let Some(file) = args.value("file") {
        let checked =
            command_line::check_piped_value(cx.client, &args.words[1], file.as_ref(), &data);
        checked.await.map_err(|failure| Failure::new(failure.message))?;
    }
    if !args.has("b") {
        return Ok(data);
    }
    let is_wrapped = args.has("file");
    let text: Vec<u8> =
        data.into_iter().filter(|byte| !(is_wrapped && byte.is_ascii_whitespace())).collect();
    let decoded = BASE64_STANDARD.decode(&text).or_else(|_| BASE64_STANDARD_NO_PAD.decode(&text));
    decoded.map_err(|why| Failure::new(format!("'{name}' is not valid Base64: {why}")))
}

pub(super) async fn set(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    cx.confirm_root(args, "This changes the value of /").await?;
    let data = set_data(cx, args).await?;
    let stat = cx.client.set(path, &data, version(args)?).await;
    let stat = stat.map_err(|error| write_failure(error, data.len()))?;
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| json!({ "path": path, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

pub(super) async fn delete(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    cx.client.delete(path, version(args)?).await?;
    cx.console.json(|| json!({ "deleted": path }));
    Ok(())
}

/// Deletes a subtree: atomically if the server can and no batch size is given, otherwise leaves first.
pub(super) async fn delete_all(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let batch =
        number::<i32>(args, "b").map_err(|_| Failure::new("-b argument must be an int value"))?;
    cx.confirm_root(args, "This deletes every node").await?;
    if batch.is_none() && delete_atomically(cx, &args.words[1]).await? {
        cx.console.json(|| json!({ "deleted": args.words[1], "complete": true }));
        return Ok(());
    }
    let mut deletion = Deletion::new(cx.client);
    deletion.batch_nodes = usize::try_from(batch.unwrap_or(BATCH)).unwrap_or(0);
    let paths = Walk::names(cx.client, &args.words[1]).paths_to_delete().await?;
    let is_done = match deletion.delete(&paths).await {
        Err(error) if deletion.batch_nodes == 0 => return Err(error.into()),
        result => result.is_ok(),
    };
    if !is_done {
        cx.console.note("Failed to delete some node(s) in the subtree!");
    }
    cx.console.json(|| json!({ "deleted": args.words[1], "complete": is_done }));
    if is_done { Ok(()) } else { cx.after_printed_error("deleteall") }
}

/// Returns whether the subtree is gone. If the server refuses, nothing has changed, and the deletion
/// node by node succeeds or reports the cause.
async fn delete_atomically(cx: &Context<'_>, path: &str) -> Result<bool, Failure> {
    let clickhouse = cx.client.clickhouse();
    if !clickhouse.features().await.is_ok_and(|features| features.has(Feature::RemoveRecursive)) {
        return Ok(false);
    }
    // A refused write takes a zxid, which Java's shell does not spend on a missing node.
    if !matches!(cx.client.exists(path).await, Ok(Some(_))) {
        return Ok(false);
    }
    // The removal alone accepts a node that has gone meanwhile.
    let exists = Op::Check { path, version: None }.into();
    let removal = Change::RemoveRecursive { path, limit: REMOVED_NODES_MAX };
    match clickhouse.multi(&[exists, removal]).await {
        Err(error) if error.code() == ErrorCode::ConnectionLoss => Err(error.at(path).into()),
        result => Ok(result.is_ok()),
    }
}
