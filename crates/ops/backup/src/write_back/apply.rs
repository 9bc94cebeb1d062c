//! Carries out a plan: deletes, data, new nodes, sequence counters, and last the ACLs.
//!
//! Counters follow the children, because the servers remove an empty container that has a counter.

use std::collections::HashSet;
use std::time::Duration;

use client::{Client, CreateMode, Error, ErrorCode, NewNode, Op, Pending};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use ops::escape_controls;
use ops::subtree::{self, Pipeline, Unguarded};
use proto::jute::Limits;
use proto::{AclList, EphemeralType, Id, Stat, guard};

use super::plan::{Action, Plan};
use super::refill::refill;
use super::{Node, acl, marks};
use crate::observer::{Observer, Unit};

/// Well below the default of `jute.maxbuffer`. Each retry takes a quarter, for servers with less.
const BATCH_BYTES: usize = 128 << 10;
/// More than the fixed fields of a create request.
const REQUEST_OVERHEAD_BYTES: usize = 64;
const IN_FLIGHT_REQUESTS: usize = 256;
/// Fewer than other requests, because each refill may carry a large value.
const REFILLS_IN_FLIGHT: usize = 32;
/// More than other requests, because each ACL takes a read and a write.
const ACLS_IN_FLIGHT: usize = 2 * IN_FLIGHT_REQUESTS;
const IN_FLIGHT_BYTES: usize = 2 << 20;

/// What has turned out to be impossible while a plan was carried out.
#[derive(Debug, PartialEq, Eq)]
pub struct Applied {
    /// One for each part that was left undone.
    pub warnings: Vec<String>,
    /// The nodes that `--prune` was to delete, and that are still there.
    pub(super) undeleted: HashSet<String>,
}

/// `attempt` counts from 1.
pub(super) async fn apply(
    client: &Client,
    plan: &Plan<'_>,
    attempt: u32,
    observer: &dyn Observer,
) -> Result<Applied, Error> {
    let needs_caller = plan.nodes().any(|(index, _, _)| needs_final_acl(plan, index));
    let caller =
        if needs_caller { acl::log_in(client, &plan.args.secret).await? } else { Vec::new() };
    let pipeline = Writes {
        sent: Pipeline::with_window(IN_FLIGHT_REQUESTS).with_bytes(IN_FLIGHT_BYTES),
        tolerated: Vec::new(),
    };
    let warnings = Vec::new();
    let mut writer =
        Writer { client, plan, caller, pipeline, warnings, kept: HashSet::new(), observer };
    marks::set(client, &plan.hidden_counters(|index| plan.steps[index] > 0)).await?;
    let undeleted = writer.delete_extras().await?;
    writer.refill_parents().await?;
    writer.set_data().await?;
    let batch_bytes_max = BATCH_BYTES >> (2 * (attempt - 1));
    writer.create(batch_bytes_max).await?;
    let refused = writer.advance_counters(batch_bytes_max).await?;
    let is_finished = |index: usize| {
        let is_read = !matches!(plan.actions[index], Action::Unreadable | Action::Blocked);
        let is_left = plan.steps[index] > 0 && !plan.advances(index);
        is_read && !is_left && !refused.contains(&plan.subtree.nodes[index].path)
    };
    marks::remove(client, &plan.hidden_counters(is_finished)).await?;
    writer.set_acls(&refused).await?;
    Ok(Applied { warnings: writer.warnings, undeleted })
}

/// Whether the node has a temporary ACL at some time before the plan's last step.
pub(super) fn needs_final_acl(plan: &Plan<'_>, index: usize) -> bool {
    matches!(plan.actions[index], Action::Finish { .. }) || has_temporary_acl(plan, index)
}

pub(super) fn acl_left_warning(node: &Node) -> String {
    format!(
        "the ACL of {} was not restored, because another client has changed the node meanwhile; \
         check that ACL",
        escape_controls(&node.path)
    )
}

fn has_temporary_acl(plan: &Plan<'_>, index: usize) -> bool {
    let node = &plan.subtree.nodes[index];
    let has_work_below = !node.children.is_empty() || plan.advances(index);
    match plan.actions[index] {
        Action::Create => {
            is_oversized(node) || (has_work_below && !acl::admits_children(&node.acl))
        }
        Action::Overwrite { sets_acl, .. } => {
            plan.common_acls.contains_key(&index) || (sets_acl && !node.acl.is_open())
        }
        _ => false,
    }
}

fn request_bytes(node: &Node) -> usize {
    let entry_bytes = |entry: &proto::Acl| 12 + entry.id.scheme().len() + entry.id.text().len();
    let acl_bytes: usize = node.acl.entries().iter().map(entry_bytes).sum();
    REQUEST_OVERHEAD_BYTES + node.path.len() + node.data.len() + acl_bytes
}

/// A `setData` can store a little more than fits into a create request.
fn is_oversized(node: &Node) -> bool {
    request_bytes(node) > Limits::DEFAULT_MAX_BUFFER_BYTES - 1024 - acl::ADDED_BYTES
}

struct Writer<'a> {
    client: &'a Client,
    plan: &'a Plan<'a>,
    caller: Vec<Id>,
    pipeline: Writes,
    warnings: Vec<String>,
    /// The indexes of the planned refills that were not made.
    kept: HashSet<usize>,
    observer: &'a dyn Observer,
}

impl<'a> Writer<'a> {
    /// Returns the nodes that are still there.
    async fn delete_extras(&mut self) -> Result<HashSet<String>, Error> {
        use ErrorCode::{BadVersion, NoAuth, NoNode, NotEmpty};
        let total = Some(self.plan.extras.len() as u64);
        let mut progress = self.observer.progress(Unit::NodesDeleted, total);
        let is_guarded = self.plan.unguarded == Unguarded::Refused;
        let mut changed = Vec::new();
        for some in self.plan.extras.rchunks(IN_FLIGHT_REQUESTS) {
            // The plan may be minutes old, and a version alone does not show a later node.
            let stats = join_all(some.iter().map(|extra| self.client.exists(&extra.path))).await;
            for (extra, stat) in some.iter().zip(stats).rev() {
                match stat {
                    Ok(Some(stat)) if guard::admits(extra.guard, &stat) => {
                        let version = if is_guarded { extra.guard } else { stat.version };
                        let reply = self.client.delete(&extra.path, Some(version));
                        self.pipeline.send(reply, 0, &[NoNode, NotEmpty, BadVersion]).await?;
                    }
                    Ok(None) => {}
                    Err(error) if error.code() != NoAuth => return Err(error),
                    // The plan could read the node, so a refusal also shows a change.
                    Ok(Some(_)) | Err(_) => changed.push(extra.path.as_str()),
                }
                progress.add(1);
            }
        }
        self.pipeline.drain().await?;
        let refused = |code| {
            let errors = self.pipeline.tolerated.iter();
            errors.filter(move |error| error.code() == code).filter_map(Error::path)
        };
        if is_guarded && refused(BadVersion).next().is_some() {
            subtree::require_guards(self.client).await?;
        }
        changed.extend(refused(BadVersion));
        for path in &changed {
            self.warnings
                .push(format!("{path} was not deleted: another client has changed it meanwhile"));
        }
        for path in refused(NotEmpty) {
            self.warnings.push(format!("{path} was not deleted: it still has a child"));
        }
        Ok(changed.into_iter().chain(refused(NotEmpty)).map(str::to_owned).collect())
    }

    async fn refill_parents(&mut self) -> Result<(), Error> {
        let (client, plan) = (self.client, self.plan);
        for some in Vec::from_iter(&plan.refills).chunks(REFILLS_IN_FLIGHT) {
            let start = |&(&index, stat): &(&usize, &'a Stat)| {
                let action = plan.actions[index];
                let sets_acl = matches!(action, Action::Overwrite { sets_acl: true, .. });
                let sets_data = !matches!(action, Action::Overwrite { sets_data: false, .. });
                let acl = sets_acl.then(|| self.first_acl(index));
                refill(client, &plan.subtree.nodes[index], stat, acl, sets_data, plan.unguarded)
            };
            for (&(&index, _), refusal) in some.iter().zip(join_all(some.iter().map(start)).await) {
                if let Some(why) = refusal? {
                    let path = escape_controls(&plan.subtree.nodes[index].path);
                    self.warnings.push(format!("{path} {why}"));
                    self.kept.insert(index);
                }
            }
        }
        Ok(())
    }

    async fn set_data(&mut self) -> Result<(), Error> {
        let mut progress = self.observer.progress(Unit::NodesOverwritten, None);
        let plan = self.plan;
        let nodes = || plan.nodes().filter(|(index, _, _)| !plan.refills.contains_key(index));
        for (index, node, action) in nodes() {
            // The mark of a temporary ACL is right only after the planned version.
            if let Action::Overwrite { sets_acl: true, aversion, .. } = action {
                let reply = self.client.set_acl(&node.path, &self.first_acl(index), Some(aversion));
                self.pipeline.send(reply, 0, &[]).await?;
            }
        }
        // No value may be written under another ACL than the planned one.
        self.pipeline.drain().await?;
        let sets_data = |action| {
            matches!(
                action,
                Action::Overwrite { sets_data: true, .. } | Action::Finish { sets_data: true }
            )
        };
        let is_guarded = plan.unguarded == Unguarded::Refused;
        for (index, node, _) in nodes().filter(|(_, _, action)| sets_data(*action)) {
            let guard = is_guarded.then(|| plan.acl_guards[&index]);
            let reply = subtree::set_value(self.client, &node.path, node.data.bytes(), guard);
            self.pipeline.send(reply, node.data.len(), &[]).await?;
            progress.add(1);
        }
        self.pipeline.drain().await
    }

    async fn create(&mut self, batch_bytes_max: usize) -> Result<(), Error> {
        let missing = || self.plan.nodes().filter(|(_, _, action)| *action == Action::Create);
        let mut progress =
            self.observer.progress(Unit::NodesCreated, Some(missing().count() as u64));
        let mut batch = Vec::new();
        let mut batch_bytes = 0;
        for (index, node, _) in self.plan.nodes().filter(|(_, _, action)| *action == Action::Create)
        {
            let added = if has_temporary_acl(self.plan, index) { acl::ADDED_BYTES } else { 0 };
            let bytes = request_bytes(node) + added;
            if batch_bytes + bytes > batch_bytes_max && !batch.is_empty() {
                self.pipeline.send(self.client.multi(&batch), batch_bytes, &[]).await?;
                batch = Vec::new();
                batch_bytes = 0;
            }
            let new_node = self.new_node(index);
            if bytes <= batch_bytes_max {
                batch.push(Op::Create { path: &node.path, node: new_node });
                batch_bytes += bytes;
            } else {
                self.pipeline.send(self.client.create(&node.path, new_node), bytes, &[]).await?;
            }
            if is_oversized(node) {
                // If another client has created it meanwhile, its data must stay.
                self.pipeline.drain().await?;
                let reply = subtree::set_value(self.client, &node.path, node.data.bytes(), None);
                self.pipeline.send(reply, bytes, &[]).await?;
            }
            progress.add(1);
        }
        if !batch.is_empty() {
            self.pipeline.send(self.client.multi(&batch), batch_bytes, &[]).await?;
        }
        self.pipeline.drain().await
    }

    /// Returns the paths of those that the servers have refused.
    async fn advance_counters(&mut self, batch_bytes_max: usize) -> Result<HashSet<String>, Error> {
        use ErrorCode::{NoAuth, NoChildrenForEphemerals, NoNode, QuotaExceeded};
        let plan = self.plan;
        let due = || plan.nodes().filter(|(index, _, _)| plan.advances(*index));
        let total = due().map(|(index, _, _)| u64::from(plan.steps[index])).sum();
        let mut progress = self.observer.progress(Unit::SequenceNumbersSkipped, Some(total));
        self.pipeline.tolerated.clear();
        for (index, node, _) in due() {
            let mut missing = i64::from(plan.steps[index]);
            let step_bytes = 2 * (node.path.len() + 2 * REQUEST_OVERHEAD_BYTES);
            let steps_max = (batch_bytes_max / step_bytes).max(1) as i64;
            while missing > 0 {
                let (reply, steps) =
                    subtree::sequence::advance(self.client, &node.path, missing.min(steps_max));
                let tolerated = &[NoNode, NoChildrenForEphemerals, NoAuth, QuotaExceeded];
                self.pipeline.send(reply, steps as usize * step_bytes, tolerated).await?;
                progress.add(steps as u64);
                missing -= steps;
            }
        }
        self.pipeline.drain().await?;
        let mut refused = HashSet::new();
        for error in std::mem::take(&mut self.pipeline.tolerated) {
            let cause = match error.code() {
                NoAuth => "its ACL does not allow it; run the command as another user",
                QuotaExceeded => "its quota is used up; raise it and run the command again",
                _ => continue,
            };
            let parent = error.path().and_then(proto::path::parent).unwrap_or_default();
            self.warnings
                .push(format!("the sequence counter of {parent} was not restored: {cause}"));
            refused.insert(parent.to_owned());
        }
        Ok(refused)
    }

    /// Replaces the temporary ACLs, except those that another client has changed. Nodes with `refused`
    /// counters stay open to the run that is to finish them, unless a part is enough.
    async fn set_acls(&mut self, refused: &HashSet<String>) -> Result<(), Error> {
        let (client, plan) = (self.client, self.plan);
        let mut progress = self.observer.progress(Unit::AclsSet, None);
        // A refill that was refused has not given its node a temporary ACL.
        let is_due = |(index, node, action): &(usize, &Node, Action)| {
            let is_untouched =
                matches!(action, Action::Overwrite { .. }) && self.kept.contains(index);
            let is_left = refused.contains(&node.path) && !plan.args.partial;
            needs_final_acl(plan, *index) && !is_untouched && !is_left
        };
        let finish =
            |(_, node, _)| async move { (node, finish_acl(client, node, plan.unguarded).await) };
        let mut outcomes =
            stream::iter(plan.nodes().filter(is_due)).map(finish).buffered(ACLS_IN_FLIGHT);
        while let Some((node, outcome)) = outcomes.next().await {
            match outcome.map_err(|error| (error.code(), error)) {
                // An empty container may be gone already.
                Ok(()) | Err((ErrorCode::NoNode, _)) => progress.add(1),
                Err((ErrorCode::BadVersion, _)) => self.warnings.push(acl_left_warning(node)),
                Err((ErrorCode::DataInconsistency, _)) => {
                    self.warnings.push(format!(
                        "{} was replaced by another client at the last moment, and has the restored ACL \
                         in place of that client's; check it",
                        escape_controls(&node.path)
                    ));
                }
                Err((acl::CLOSED, _)) => {
                    self.warnings.push(format!(
                        "{} {}",
                        escape_controls(&node.path),
                        acl::CLOSED_WARNING
                    ));
                }
                Err((_, error)) => return Err(error),
            }
        }
        Ok(())
    }

    fn first_acl(&self, index: usize) -> AclList {
        let own = &self.plan.subtree.nodes[index].acl;
        match self.plan.actions[index] {
            _ if !has_temporary_acl(self.plan, index) => own.clone(),
            Action::Overwrite { aversion, .. } => {
                let admitted = self.plan.common_acls.get(&index).unwrap_or(own);
                acl::temporary(admitted, &self.caller, aversion.wrapping_add(1))
            }
            _ => acl::temporary(own, &self.caller, 0),
        }
    }

    fn new_node(&self, index: usize) -> NewNode<'a> {
        let node = &self.plan.subtree.nodes[index];
        let new_node = match node.kind {
            EphemeralType::Container => NewNode::from(CreateMode::Container),
            EphemeralType::Ttl(ttl_ms) => {
                NewNode::from(CreateMode::Persistent).ttl(Duration::from_millis(ttl_ms as u64))
            }
            EphemeralType::Void | EphemeralType::Session => NewNode::from(CreateMode::Persistent),
        };
        let new_node = new_node.acl(self.first_acl(index));
        match node.data.bytes() {
            Some(data) if !is_oversized(node) => new_node.data(data),
            _ => new_node,
        }
    }
}

/// Fails with BADVERSION if the node has neither its old ACL nor a temporary one.
async fn finish_acl(client: &Client, node: &Node, unguarded: Unguarded) -> Result<(), Error> {
    let changed = || Error::new(ErrorCode::BadVersion).at(&node.path);
    match client.acl(&node.path).await {
        Ok((now, _)) if subtree::is_same_acl(&now, &node.acl) => Ok(()),
        Ok((now, mut stat)) if acl::is_temporary(&now, &stat) => {
            // A later node of this name has version 0 too, and the final ACL may lock the caller out of
            // it. So the write that can reach such a node is one that still admits the caller.
            if unguarded == Unguarded::Accepted && stat.aversion == 0 {
                stat = acl::replace(client, &node.path, &stat, &acl::renewed(&now, 0), unguarded)
                    .await?;
            }
            acl::replace(client, &node.path, &stat, &node.acl, unguarded).await.map(drop)
        }
        Ok(_) => Err(changed()),
        // A temporary ACL admits the caller.
        Err(error) if error.code() == ErrorCode::NoAuth => Err(changed()),
        Err(error) => Err(error),
    }
}

struct Writes {
    /// Each with the errors that do not end the work.
    sent: Pipeline<&'static [ErrorCode]>,
    /// The errors that did not end the work, without repetitions.
    tolerated: Vec<Error>,
}

impl Writes {
    async fn send<T: 'static>(
        &mut self,
        reply: Pending<T>,
        bytes: usize,
        tolerated: &'static [ErrorCode],
    ) -> Result<(), Error> {
        self.sent.push(tolerated, bytes, reply);
        while self.sent.is_full() && self.receive().await? {}
        Ok(())
    }

    async fn drain(&mut self) -> Result<(), Error> {
        while self.receive().await? {}
        Ok(())
    }

    /// Returns false if nothing was in flight.
    async fn receive(&mut self) -> Result<bool, Error> {
        match self.sent.next().await {
            None => return Ok(false),
            Some((tolerated, Err(error))) if tolerated.contains(&error.code()) => {
                if self.tolerated.last().is_none_or(|last| last.path() != error.path()) {
                    self.tolerated.push(error);
                }
            }
            Some((_, result)) => result?,
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use proto::{Data, Zxid};
    use serde_json::json;
    use testkit::java::{ServerKind, ServerOptions};

    use super::super::{Origin, Report, Subtree, WriteOptions};
    use super::*;
    use crate::observer::Silent;

    const KEEPING: WriteOptions = WriteOptions {
        dry_run: false,
        overwrite: false,
        prune: false,
        max_sequence_steps: None,
        partial: false,
        secret: String::new(),
    };

    fn subtree_of(node: Node) -> Subtree {
        Subtree { nodes: vec![node], top: 0, ephemerals: 0, granted: Vec::new(), is_own: true }
    }

    #[tokio::test]
    async fn a_temporary_acl_that_is_changed_after_the_plan_stays_as_it_is() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        let temporary = acl::temporary(&AclList::read_only(), &[Id::new("ip", "127.0.0.1")], 0);
        for (path, data) in [("/written", Data::NULL), ("/unwritten", Data::new(b"old"))] {
            let left = NewNode::from(CreateMode::Persistent).acl(temporary.clone());
            client.create(path, left).await.unwrap();
            let subtree = subtree_of(Node::read_only(path, data));
            let args = KEEPING;
            let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
            assert!(matches!(plan.actions[0], Action::Finish { .. }), "{path}");
            let closed: AclList = temporary.entries()[1..].to_vec().into();
            client.set_acl(path, &closed, None).await.unwrap();
            let warnings = apply(&client, &plan, 1, &Silent).await.unwrap().warnings;
            assert_eq!(client.acl(path).await.unwrap().0, closed, "{path}");
            assert!(warnings.last().unwrap().contains("was not restored"), "{warnings:?}");
            let warnings =
                plan.resume(&client, 2, Unguarded::Refused, &Silent).await.unwrap().warnings;
            assert_eq!(client.acl(path).await.unwrap().0, closed, "{path}");
            assert!(warnings.last().unwrap().contains("was not restored"), "{warnings:?}");
        }
    }

    #[tokio::test]
    async fn an_overwrite_stops_at_an_acl_that_was_set_after_the_plan() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        let args = WriteOptions { overwrite: true, ..KEEPING };
        for (path, acl) in [("/other-acl", AclList::read_only()), ("/same-acl", AclList::open())] {
            client.create(path, "new").await.unwrap();
            let subtree = subtree_of(Node { acl, ..Node::read_only(path, Data::new(b"old")) });
            let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
            let theirs = client.set_acl(path, &AclList::open(), None).await.unwrap();
            let refusal = apply(&client, &plan, 1, &Silent).await.unwrap_err();
            assert_eq!(refusal.code(), ErrorCode::BadVersion);
            assert_eq!(client.exists(path).await.unwrap(), Some(theirs));
        }
    }

    #[tokio::test]
    async fn a_node_that_is_changed_after_the_plan_is_named_and_not_pruned() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        for path in ["/a", "/a/closed", "/a/parent", "/a/replaced", "/a/written"] {
            client.create(path, "").await.unwrap();
        }
        let subtree = subtree_of(Node::read_only("/a", Data::NULL));
        let args = WriteOptions { prune: true, ..KEEPING };
        let subtree = Subtree { is_own: false, ..subtree };
        let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
        client.set("/a/written", b"x", None).await.unwrap();
        client.delete("/a/replaced", None).await.unwrap();
        client.create("/a/replaced", "theirs").await.unwrap();
        let closed = subtree::parse_acl(&["world:anyone:a".to_owned()]).unwrap();
        client.set_acl("/a/closed", &closed, None).await.unwrap();
        client.create("/a/parent/child", NewNode::from(CreateMode::Ephemeral)).await.unwrap();
        let applied = apply(&client, &plan, 1, &Silent).await.unwrap();
        let mut warnings = applied.warnings.clone();
        warnings.sort();
        let expected = [
            "/a/closed was not deleted: another client has changed it meanwhile",
            "/a/parent was not deleted: it still has a child",
            "/a/replaced was not deleted: another client has changed it meanwhile",
        ];
        assert_eq!(warnings, expected);
        let resumed = plan.resume(&client, 2, Unguarded::Refused, &Silent).await.unwrap();
        assert_eq!(resumed, applied);
        assert_eq!(client.exists("/a/written").await.unwrap(), None);
        assert!(client.exists("/a/replaced").await.unwrap().is_some());
        let origin =
            Origin { text: String::new(), json: json!({}), zxid: Zxid::default(), shortfall: None };
        let json = Report::new(&plan, &origin).to_json(Some(&applied), 10);
        assert_eq!(
            (&json["deleted"], &json["paths"]["deleted"]),
            (&json!(1), &json!(["/a/written"]))
        );
    }

    #[tokio::test]
    async fn a_node_opens_only_once_it_has_its_old_value() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let stranger = Client::connect(&server.connect_string()).await.unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        client.add_auth("digest", b"owner:secret").await.unwrap();
        let reader = Client::connect(&server.connect_string()).await.unwrap();
        reader.add_auth("digest", b"super:test").await.unwrap();
        let entries = ["auth::cdrwa", "digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU=:r"];
        let private = subtree::parse_acl(&entries.map(str::to_owned)).unwrap();
        client.create("/a", NewNode::from("secret").acl(private)).await.unwrap();
        let subtree = subtree_of(Node::read_only("/a", Data::new(b"old")));
        let (overwriting, keeping) = (WriteOptions { overwrite: true, ..KEEPING }, KEEPING);
        let plan = |args| Plan::make(client.clone(), &subtree, args, 1, &Silent);
        // The run fails between the first ACL and the value.
        let mut interrupted = plan(&overwriting).await.unwrap();
        interrupted.acl_guards.insert(0, i32::MAX);
        apply(&client, &interrupted, 1, &Silent).await.unwrap_err();
        let keeping = plan(&keeping).await.unwrap();
        assert!(keeping.shortfalls()[0].contains("temporary ACL on /a"));
        apply(&client, &keeping, 1, &Silent).await.unwrap();
        assert!(reader.get("/a").await.is_ok(), "whoever both ACLs admit keeps reading");
        assert_eq!(stranger.get("/a").await.unwrap_err().code(), ErrorCode::NoAuth);
        apply(&client, &plan(&overwriting).await.unwrap(), 1, &Silent).await.unwrap();
        assert_eq!(stranger.get("/a").await.unwrap().0.bytes(), Some(&b"old"[..]));
    }

    #[tokio::test]
    async fn an_unfinished_node_admits_only_its_owner_and_the_secret() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let connect = async || Client::connect(&server.connect_string()).await.unwrap();
        let owner = connect().await;
        owner.add_auth("digest", b"super:test").await.unwrap();
        let entry = "digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU=:cdrwa".to_owned();
        let private = subtree::parse_acl(&[entry]).unwrap();
        for (path, login) in [("/anonymous", None), ("/named", Some(b"operator:password"))] {
            let node = Node::read_only(path, Data::new(b"old"));
            let subtree = subtree_of(Node { acl: private.clone(), counter: 1, ..node });
            let first = connect().await;
            if let Some(login) = login {
                first.add_auth("digest", login).await.unwrap();
            }
            marks::set(&first, &[path]).await.unwrap();
            let caller = acl::log_in(&first, "secret").await.unwrap();
            let unfinished = NewNode::from("old").acl(acl::temporary(&private, &caller, 0));
            first.create(path, unfinished).await.unwrap();
            assert_eq!(connect().await.get(path).await.unwrap_err().code(), ErrorCode::NoAuth);
            let shown = owner.acl(path).await.unwrap().0;
            assert!(shown.entries().iter().all(|entry| !entry.id.text().starts_with("operator")));
            for (secret, finishes) in [("another", false), ("secret", true)] {
                let (client, args) =
                    (connect().await, WriteOptions { secret: secret.to_owned(), ..KEEPING });
                let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
                assert_eq!(plan.shortfalls().is_empty(), finishes, "{path}");
                apply(&client, &plan, 1, &Silent).await.unwrap();
                assert_eq!(owner.acl(path).await.unwrap().0 == private, finishes, "{path}");
            }
        }
    }

    #[tokio::test]
    async fn an_unreadable_node_is_a_shortfall_only_while_its_counter_is_behind() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let is_whole = async |client: &Client, subtree: &Subtree, args: &WriteOptions| {
            let plan = Plan::make(client.clone(), subtree, args, 1, &Silent).await.unwrap();
            assert_eq!(plan.actions, [Action::Unreadable]);
            plan.shortfalls().is_empty()
        };
        let closed = subtree::parse_acl(&["ip:192.0.2.1:cdrwa".to_owned()]).unwrap();
        for (path, max_sequence_steps) in [("/finished", None), ("/left", Some(1))] {
            let client = Client::connect(&server.connect_string()).await.unwrap();
            let node =
                Node { acl: closed.clone(), counter: 5, ..Node::read_only(path, Data::NULL) };
            let subtree = subtree_of(node);
            let args = WriteOptions { max_sequence_steps, ..KEEPING };
            let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
            apply(&client, &plan, 1, &Silent).await.unwrap();
            assert!(is_whole(&client, &subtree, &args).await, "{path}");
            let again = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
            let expected = if path == "/left" { "has not finished" } else { "cannot tell" };
            assert!(again.marks.warnings.concat().contains(expected), "{path}");
            assert_eq!(is_whole(&client, &subtree, &KEEPING).await, path == "/finished");
        }
    }

    #[tokio::test]
    async fn a_missing_mark_proves_nothing_once_its_parent_was_closed() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        let acl = |entry: &str| subtree::parse_acl(&[entry.to_owned()]).unwrap();
        let node = Node::read_only("/a", Data::NULL);
        let subtree = subtree_of(Node { acl: acl("ip:192.0.2.1:cdrwa"), counter: 5, ..node });
        let (leaving, keeping) = (WriteOptions { max_sequence_steps: Some(1), ..KEEPING }, KEEPING);
        let plan = async |args| Plan::make(client.clone(), &subtree, args, 1, &Silent).await;
        client.set_acl("/zookeeper", &acl("world:anyone:ra"), None).await.unwrap();
        apply(&client, &plan(&leaving).await.unwrap(), 1, &Silent).await.unwrap();
        for parent in ["world:anyone:ra", "world:anyone:cdrwa"] {
            client.set_acl("/zookeeper", &acl(parent), None).await.unwrap();
            let shortfalls = plan(&keeping).await.unwrap().shortfalls();
            assert!(shortfalls.concat().contains("cannot tell"), "{parent}");
            let warnings = plan(&leaving).await.unwrap().marks.warnings.concat();
            assert!(warnings.contains("cannot tell"), "{parent}");
        }
    }

    #[tokio::test]
    async fn the_plan_names_the_nodes_whose_readers_are_exchanged() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        let acl = |entry: &str| subtree::parse_acl(&[entry.to_owned()]).unwrap();
        client.create("/a", NewNode::from("new").acl(acl("ip:127.0.0.1:cdrwa"))).await.unwrap();
        let args = WriteOptions { overwrite: true, ..KEEPING };
        for (old, is_named) in [("world:anyone:r", false), ("ip:192.0.2.1:r", true)] {
            let subtree =
                subtree_of(Node { acl: acl(old), ..Node::read_only("/a", Data::new(b"old")) });
            let plan = Plan::make(client.clone(), &subtree, &args, 1, &Silent).await.unwrap();
            assert_eq!(
                plan.openings().concat().contains("exchange the readers"),
                is_named,
                "{old}"
            );
        }
    }

    #[tokio::test]
    async fn a_node_that_another_client_has_created_keeps_its_acl() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        client.create("/theirs", "").await.unwrap();
        let refusal =
            finish_acl(&client, &Node::read_only("/theirs", Data::NULL), Unguarded::Refused).await;
        assert_eq!(refusal.unwrap_err().code(), ErrorCode::BadVersion);
        assert!(client.acl("/theirs").await.unwrap().0.is_open());
    }
}
