//! Compares the nodes to restore with the ensemble's.

use std::collections::{BTreeMap, HashSet};

use client::{Client, Error, ErrorCode};
use futures_util::future::join_all;
use ops::access::coverage::{self, Coverage};
use ops::subtree::kind::{ToldKind, read_kind};
use ops::subtree::path::is_within;
use ops::subtree::{UNGUARDED_RISK, Unguarded};
use ops::{Fingerprint, counted, escape_controls, subtree};
use proto::{AclList, Data, EphemeralType, Stat, guard, path, perms};

use super::apply::needs_final_acl;
use super::marks::{Counter, Findings};
use super::refill::{is_mere_parent, is_unwritten};
use super::{Node, Subtree, WriteOptions, acl, join};
use crate::observer::{Observer, Unit};

/// How many nodes are requested ahead of their replies.
pub(super) const WINDOW: usize = 128;

/// What is done with a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Create,
    /// An earlier run has left it with a temporary ACL.
    Finish {
        sets_data: bool,
    },
    Overwrite {
        sets_data: bool,
        sets_acl: bool,
        aversion: i32,
    },
    Same,
    /// It differs, and is kept.
    Keep,
    /// It exists, and the caller may not read it.
    Unreadable,
    /// It is an ephemeral now, or below one.
    Blocked,
}

/// A node that did not exist at the restored moment, as the plan has seen it.
#[derive(Clone)]
pub(super) struct Extra {
    pub(super) path: String,
    /// It passes whatever the value is, but not for a later node of the same name.
    pub(super) guard: i32,
}

/// The writes that bring a subtree of the ensemble to its old state.
pub struct Plan<'a> {
    pub(super) subtree: &'a Subtree,
    pub(super) args: &'a WriteOptions,
    /// One for each node.
    pub(super) actions: Vec<Action>,
    /// How far each node's sequence counter is short once its children are created.
    pub(super) steps: Vec<u32>,
    /// The nodes to delete, parents first.
    pub(super) extras: Vec<Extra>,
    /// The existing nodes whose old ACL allows more than their present one.
    pub(super) loosened: Vec<&'a str>,
    /// The nodes that get their old value while some readers lose access and others gain it.
    other_readers: Vec<&'a str>,
    /// The tops of what is written that roles protected then, and that none protects now.
    ungranted: Vec<&'a str>,
    /// The nodes that get their old value and ACL, but stay the containers that a client has made.
    containers: Vec<&'a str>,
    /// The present stats of the nodes that are written without `--overwrite`, by their indexes.
    pub(super) refills: BTreeMap<usize, Stat>,
    /// For each node whose value is set, by its index: a guard of the ACL that it will have then.
    pub(super) acl_guards: BTreeMap<usize, i32>,
    /// For each node whose old ACL admits readers who must not see its present value, by its index:
    /// what both ACLs allow.
    pub(super) common_acls: BTreeMap<usize, AclList>,
    /// The nodes that an interrupted `--overwrite` has left with a temporary ACL and their present value.
    unfinished: Vec<&'a str>,
    pub(super) marks: Findings,
    /// `Accepted` if the plan changes existing nodes under a leader without guards. Its openings say so.
    pub(super) unguarded: Unguarded,
    /// A hash of the present state of the nodes that the plan overwrites.
    pub(super) fingerprint: Fingerprint,
}

impl<'a> Plan<'a> {
    pub(super) async fn make(
        client: Client,
        subtree: &'a Subtree,
        args: &'a WriteOptions,
        window: usize,
        observer: &dyn Observer,
    ) -> Result<Self, Error> {
        let mut plan = Plan::compare_all(&client, subtree, args, window, observer).await?;
        if args.prune {
            plan.find_extras(&client).await?;
        }
        plan.find_risks(&client).await?;
        Ok(plan)
    }

    /// What is left after an interruption. It prunes the same nodes as this plan, so that what others have
    /// created since stays, and each node that cannot be deleted is named.
    pub(super) async fn rest(
        &self,
        client: &Client,
        observer: &dyn Observer,
    ) -> Result<Self, Error> {
        let mut rest = Plan::compare_all(client, self.subtree, self.args, WINDOW, observer).await?;
        rest.extras.clone_from(&self.extras);
        rest.find_risks(client).await?;
        Ok(rest)
    }

    async fn compare_all(
        client: &Client,
        subtree: &'a Subtree,
        args: &'a WriteOptions,
        window: usize,
        observer: &dyn Observer,
    ) -> Result<Self, Error> {
        let plan = Plan::compare_readable(client, subtree, args, window, observer).await?;
        if !plan.actions.contains(&Action::Unreadable) {
            return Ok(plan);
        }
        // An earlier run may have left a temporary ACL there.
        acl::log_in(client, &args.secret).await?;
        Plan::compare_readable(client, subtree, args, window, observer).await
    }

    async fn compare_readable(
        client: &Client,
        subtree: &'a Subtree,
        args: &'a WriteOptions,
        window: usize,
        observer: &dyn Observer,
    ) -> Result<Self, Error> {
        let nodes = &subtree.nodes;
        let actions = vec![Action::Create; nodes.len()];
        let steps = nodes.iter().map(|node| node.counter).collect();
        let mut plan = Plan {
            subtree,
            args,
            actions,
            steps,
            extras: Vec::new(),
            loosened: Vec::new(),
            other_readers: Vec::new(),
            ungranted: Vec::new(),
            containers: Vec::new(),
            refills: BTreeMap::new(),
            acl_guards: BTreeMap::new(),
            common_acls: BTreeMap::new(),
            unfinished: Vec::new(),
            marks: Findings::default(),
            unguarded: Unguarded::Refused,
            fingerprint: Fingerprint::default(),
        };
        client.sync("/").await?;
        let mut progress = observer.progress(Unit::NodesCompared, None);
        // Below a missing node nothing needs to be asked.
        let mut unvisited = vec![0];
        while !unvisited.is_empty() {
            let window = unvisited.split_off(unvisited.len().saturating_sub(window));
            let ask =
                |index: &usize| (client.get(&nodes[*index].path), client.acl(&nodes[*index].path));
            let replies: Vec<_> = window.iter().map(ask).collect();
            for (index, (data, acl)) in window.into_iter().zip(replies) {
                if plan.compare(index, data.await, acl.await)? {
                    unvisited.extend(&nodes[index].children);
                }
                progress.add(1);
            }
        }
        for (index, node) in nodes.iter().enumerate() {
            for child in node.children.iter().copied() {
                if plan.actions[index] == Action::Blocked {
                    plan.actions[child] = Action::Blocked;
                    plan.steps[child] = 0;
                } else if plan.actions[child] == Action::Create {
                    plan.steps[index] = plan.steps[index].saturating_sub(1);
                }
            }
        }
        Ok(plan)
    }

    /// Finds what the user has to be told about the planned writes.
    async fn find_risks(&mut self, client: &Client) -> Result<(), Error> {
        self.find_ungranted(client).await?;
        self.find_containers(client).await?;
        self.find_marks(client).await?;
        let changes_existing = |(index, _, action)| {
            matches!(action, Action::Overwrite { .. }) || needs_final_acl(self, index)
        };
        if !self.extras.is_empty() || self.nodes().any(changes_existing) {
            self.unguarded = Unguarded::needed(client).await?;
        }
        Ok(())
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = (usize, &'a Node, Action)> {
        let nodes = self.subtree.nodes.iter().zip(&self.actions).enumerate();
        nodes.map(|(index, (node, action))| (index, node, *action))
    }

    /// Whether the counter of a node is advanced.
    pub(super) fn advances(&self, index: usize) -> bool {
        (1..=self.args.sequence_steps_max()).contains(&self.steps[index])
    }

    pub fn is_empty(&self) -> bool {
        use Action::{Create, Finish, Overwrite};
        let writes = |(index, _, action)| {
            matches!(action, Create | Finish { .. } | Overwrite { .. }) || self.advances(index)
        };
        self.extras.is_empty() && !self.nodes().any(writes) && !self.marks.has_stale_mark
    }

    /// How many nodes `--prune` deletes.
    pub fn deletions(&self) -> usize {
        self.extras.len()
    }

    /// How many nodes of the subtree exist, as far as `--prune` has looked.
    pub fn existing(&self) -> usize {
        let nodes = self.nodes().skip(self.subtree.top);
        let kept =
            nodes.filter(|(_, _, action)| !matches!(action, Action::Create | Action::Blocked));
        kept.count() + self.extras.len()
    }

    /// A sentence for each way in which the plan gives others access, or may change their nodes.
    pub fn openings(&self) -> Vec<String> {
        let loosened = self.loosened.first().map(|first| {
            format!(
                "the old ACLs OPEN {} to clients that lack access now, the first being {first}",
                counted(self.loosened.len(), "node")
            )
        });
        let other_readers = self.other_readers.first().map(|first| {
            format!(
                "the old ACLs exchange the readers of {}, the first being {first}; a client that \
                 stays a reader through another entry gets no watch event for the old value",
                counted(self.other_readers.len(), "node")
            )
        });
        let ungranted = self.ungranted.iter().map(|path| {
            format!(
                "a role protected {path} at that time, but no grant covers it now, which OPENS it \
                 to every client that its ACLs admit"
            )
        });
        let unguarded = (self.unguarded == Unguarded::Accepted).then(|| UNGUARDED_RISK.to_owned());
        let sentences = loosened.into_iter().chain(other_readers).chain(ungranted).chain(unguarded);
        sentences.map(|text| escape_controls(&text)).collect()
    }

    /// What was asked for and cannot be done.
    pub(super) fn shortfalls(&self) -> Vec<String> {
        let with = |wanted| {
            let nodes = self
                .nodes()
                .filter(move |(_, node, action)| *action == wanted && !node.is_only_parent);
            Some(nodes.count()).filter(|nodes| *nodes > 0).map(|nodes| counted(nodes, "node"))
        };
        let blocked = with(Action::Blocked).map(|nodes| {
            format!("{nodes} cannot be created, because an ephemeral node is in the way")
        });
        let unreadable =
            with(Action::Unreadable).filter(|_| self.args.overwrite || self.args.prune);
        let unreadable = unreadable.map(|nodes| {
            format!("{nodes} cannot be reset, because these credentials cannot read them")
        });
        let counters = self.counters_left().filter(|_| self.args.max_sequence_steps.is_none());
        let unfinished = self.unfinished.iter().map(|path| {
            let path = escape_controls(path);
            format!(
                "an interrupted run has left a temporary ACL on {path}; finish it with --overwrite"
            )
        });
        let shortfalls = blocked.into_iter().chain(unreadable).chain(counters).chain(unfinished);
        shortfalls.chain(self.marks.shortfalls.iter().cloned()).collect()
    }

    async fn find_marks(&mut self, client: &Client) -> Result<(), Error> {
        let paths_with = |kind| self.hidden_counters(|index| self.counter(index) == Some(kind));
        self.marks = Findings::read(client, paths_with).await?;
        Ok(())
    }

    /// `None` if the plan writes the node, or sees that its counter is behind.
    fn counter(&self, index: usize) -> Option<Counter> {
        let node = &self.subtree.nodes[index];
        let steps = (node.counter as usize).saturating_sub(node.children.len());
        let is_left_out = self.args.max_sequence_steps.is_some_and(|max| steps > max as usize);
        match self.actions[index] {
            Action::Unreadable if is_left_out => Some(Counter::HiddenAndLeftOut),
            Action::Unreadable => Some(Counter::Hidden),
            Action::Same | Action::Keep if self.steps[index] == 0 => Some(Counter::Restored),
            _ => None,
        }
    }

    /// The paths of the wanted nodes that need a [mark](super::marks) while their counters are behind.
    pub(super) fn hidden_counters(&self, is_wanted: impl Fn(usize) -> bool) -> Vec<&'a str> {
        let nodes =
            self.nodes().filter(|(index, node, _)| node.has_hidden_counter() && is_wanted(*index));
        nodes.map(|(_, node, _)| node.path.as_str()).collect()
    }

    /// A sentence for each counter that is too far behind.
    pub(super) fn counters_left(&self) -> impl Iterator<Item = String> {
        let steps = self.subtree.nodes.iter().zip(&self.steps);
        let too_far = steps.filter(|(_, steps)| **steps > self.args.sequence_steps_max());
        too_far.map(|(node, steps)| {
            let path = &node.path;
            format!(
                "the sequence counter of {path} is not restored without --max-sequence-steps {steps}"
            )
        })
    }

    /// Returns whether the node may have children.
    fn compare(
        &mut self,
        index: usize,
        data: Result<(Data, Stat), Error>,
        acl: Result<(AclList, Stat), Error>,
    ) -> Result<bool, Error> {
        let node: &'a Node = &self.subtree.nodes[index];
        let (action, counter) = match data.and_then(|data| Ok((data, acl?.0))) {
            Err(error) if error.code() == ErrorCode::NoNode => return Ok(false),
            Err(error) if error.code() == ErrorCode::NoAuth => (Action::Unreadable, u32::MAX),
            Err(error) => return Err(error),
            Ok(((_, stat), _)) if stat.ephemeral_owner != 0 => (Action::Blocked, u32::MAX),
            Ok(((data, stat), acl)) => {
                let sets_data = data != node.data;
                let sets_acl = !subtree::is_same_acl(&acl, &node.acl);
                let is_refilled = self.subtree.is_own
                    && is_mere_parent(node, &stat)
                    && (acl.is_open() || !sets_acl);
                let gained = subtree::gained_permissions(&acl, &node.acl);
                let hides_value = sets_data && gained & perms::READ != 0;
                // Any other data was written by someone else.
                let may_set = data == Data::NULL || is_unwritten(&stat) || self.args.overwrite;
                let is_unfinished = acl::is_temporary(&acl, &stat) && sets_acl;
                let action = if is_unfinished && (may_set || !hides_value) {
                    if sets_data && may_set && !self.args.overwrite {
                        self.refills.insert(index, stat);
                    }
                    if sets_data && may_set {
                        self.acl_guards.insert(index, guard::of_acl(stat.czxid, stat.aversion));
                    }
                    Action::Finish { sets_data: sets_data && may_set }
                } else if node.is_only_parent || !(sets_data || sets_acl) {
                    Action::Same
                } else if self.args.overwrite || is_refilled {
                    if !self.args.overwrite {
                        self.refills.insert(index, stat);
                    }
                    self.fingerprint.add((&node.path, stat.mzxid, stat.aversion));
                    if gained != 0 {
                        self.loosened.push(&node.path);
                    }
                    let aversion = stat.aversion;
                    if sets_data {
                        let then = aversion.wrapping_add(sets_acl.into());
                        self.acl_guards.insert(index, guard::of_acl(stat.czxid, then));
                    }
                    if hides_value {
                        if subtree::gained_permissions(&node.acl, &acl) & perms::READ != 0 {
                            self.other_readers.push(&node.path);
                        }
                        self.common_acls.insert(index, acl::common(&acl, &node.acl));
                    }
                    Action::Overwrite { sets_data, sets_acl, aversion }
                } else {
                    self.unfinished.extend(is_unfinished.then_some(node.path.as_str()));
                    Action::Keep
                };
                (action, stat.sequence_counter().cast_unsigned())
            }
        };
        self.actions[index] = action;
        self.steps[index] = node.counter.saturating_sub(counter);
        Ok(action != Action::Blocked)
    }

    /// A sentence for each node that keeps a kind which it did not have.
    pub(super) fn kinds_left(&self) -> impl Iterator<Item = String> {
        self.containers.iter().map(|path| {
            format!(
                "a client has created {} again as a container, which the server removes when it has \
                 no child left. To make it persistent, stop that client, delete the node and restore \
                 it again",
                escape_controls(path)
            )
        })
    }

    async fn find_containers(&mut self, client: &Client) -> Result<(), Error> {
        let overwritten = self.nodes().filter(|(_, node, action)| {
            matches!(action, Action::Overwrite { .. }) && node.kind != EphemeralType::Container
        });
        let paths = Vec::from_iter(overwritten.map(|(_, node, _)| node.path.as_str()));
        for some in paths.chunks(WINDOW) {
            let kinds = join_all(some.iter().map(|path| read_kind(client, path))).await;
            for (path, kind) in some.iter().zip(kinds) {
                if kind? == ToldKind::Known(EphemeralType::Container) {
                    self.containers.push(path);
                }
            }
        }
        Ok(())
    }

    async fn find_ungranted(&mut self, client: &Client) -> Result<(), Error> {
        use Action::{Create, Finish, Overwrite};
        let subtree = self.subtree;
        let root = subtree.nodes[subtree.top].path.as_str();
        // For each grant, the path that must be protected so that all its written nodes are.
        let mut tops = BTreeMap::new();
        for (index, node, action) in self.nodes() {
            if matches!(action, Create | Finish { .. } | Overwrite { .. })
                && let Some(granted) = subtree.granted.iter().find(|it| is_within(&node.path, it))
            {
                let above = if index < subtree.top { node.path.as_str() } else { root };
                tops.entry(granted).or_insert(if is_within(granted, root) {
                    granted
                } else {
                    above
                });
            }
        }
        for top in tops.into_values() {
            if coverage::ask(client, top).await? != Some(Coverage::Whole) {
                self.ungranted.push(top);
            }
        }
        Ok(())
    }

    async fn find_extras(&mut self, client: &Client) -> Result<(), Error> {
        use Action::{Blocked, Create, Unreadable};
        let nodes = &self.subtree.nodes;
        let exists = |(_, _, action): &(_, _, _)| !matches!(action, Create | Blocked | Unreadable);
        let existing = self.nodes().skip(self.subtree.top).filter(exists);
        let mut unvisited: Vec<_> =
            existing.map(|(_, node, _)| (node.path.clone(), Some(node))).collect();
        let mut needed = HashSet::new();
        while !unvisited.is_empty() {
            let window = unvisited.split_off(unvisited.len().saturating_sub(WINDOW));
            let replies: Vec<_> = window.iter().map(|(path, _)| client.children2(path)).collect();
            for ((path, node), reply) in window.into_iter().zip(replies) {
                let (names, stat) = match reply.await {
                    Err(error) if error.code() == ErrorCode::NoNode => continue,
                    reply => reply?,
                };
                let children = node.iter().flat_map(|node| &node.children);
                let wanted: HashSet<_> = children.map(|child| nodes[*child].name()).collect();
                let extras = names.iter().filter(|name| !wanted.contains(&***name));
                let extras =
                    extras.map(|name| join(&path, name)).filter(|child| child != "/zookeeper");
                unvisited.extend(extras.map(|path| (path, None)));
                if node.is_none() && stat.ephemeral_owner == 0 {
                    let guard = guard::of_acl(stat.czxid, stat.aversion);
                    self.extras.push(Extra { path, guard });
                } else if node.is_none() {
                    let parents =
                        std::iter::successors(path::parent(&path), |child| path::parent(child));
                    needed.extend(parents.take_while(|parent| parent.len() > 1).map(str::to_owned));
                }
            }
        }
        // An ephemeral keeps its parents.
        self.extras.retain(|extra| !needed.contains(&extra.path));
        Ok(())
    }
}
