//! Rebuilds the tree of one moment from a snapshot and the transactions after it.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;

use ops::subtree::path::is_within;
use ops::{Failure, time_text};
use proto::{EphemeralRules, OpCode, SessionId, Txn, TxnHeader, TxnRecord, Zxid, path};
use tree::{DataTree, Loader, Options, Watches};

use crate::error::{Error, Result, refuse};
use crate::observer::{Observer, Unit};
use crate::source::{Source, Span, decode};

/// About what a node takes besides its name and data.
const NODE_BYTES: usize = 100;

/// A position in a history.
#[derive(Debug, Clone, Copy)]
pub struct Point {
    pub zxid: Zxid,
    /// The time of that transaction, if it is known.
    pub time_ms: Option<i64>,
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.time_ms {
            Some(time_ms) => write!(f, "{} ({})", self.zxid, time_text(time_ms)),
            None => self.zxid.fmt(f),
        }
    }
}

/// The tree and the sessions after a transaction.
pub(crate) struct State {
    pub tree: DataTree,
    pub sessions: BTreeMap<SessionId, i32>,
    pub zxid: Zxid,
    /// The time of that transaction, if it was replayed.
    pub time_ms: Option<i64>,
    /// How many transactions were replayed.
    pub txns: u64,
    /// If set, only this subtree and its ancestors are kept.
    scope: Option<String>,
    /// Java's snapshots are fuzzy: this one may have parts of the transactions up to here.
    fuzzy_until: Zxid,
    /// Whether the snapshot states that end. Those before release 3.6 do not.
    has_stated_end: bool,
    /// The transaction that follows, if it was seen.
    next: Option<Zxid>,
    /// Zxids do not show whether the end of an epoch is missing: these are the two around the last
    /// change of epoch since which no digest has matched.
    unverified_epoch_change: Option<(Zxid, Zxid)>,
    /// The two between which transactions seem to be missing.
    gap: Option<(Zxid, Zxid)>,
    watches: Watches,
}

/// The state at `at`, of the whole tree or of the subtree `scope`. See [`State::check`].
pub(crate) fn rebuild(
    source: &dyn Source,
    span: &Span,
    at: Zxid,
    scope: Option<&str>,
    observer: &dyn Observer,
) -> Result<State> {
    let state = replay_to(source, span, at, scope, observer)?;
    // Servers report the start of an epoch as their zxid until its first transaction.
    let exists = state.zxid == at || span.snapshots.contains(&at) || state.next == Some(at.next());
    if !exists {
        let next = state.next.map_or(String::new(), |next| format!(" and {next}"));
        refuse!(
            "there is no transaction {at} in {}; the nearest are {}{next}. Check the digits; a Unix \
             time is written @SECONDS",
            source.name(),
            state.zxid
        );
    }
    Ok(state)
}

fn replay_to(
    source: &dyn Source,
    span: &Span,
    at: Zxid,
    scope: Option<&str>,
    observer: &dyn Observer,
) -> Result<State> {
    let scope = scope.filter(|_| !source.needs_digests());
    let candidates: Vec<Zxid> =
        span.snapshots.iter().copied().filter(|snapshot| *snapshot <= at).collect();
    let mut first_error = None;
    for (index, snapshot) in candidates.iter().enumerate().rev() {
        let mut state = match State::load(source, *snapshot, scope, observer) {
            Ok(state) if state.fuzzy_until <= at => state,
            Ok(_) => continue,
            Err(error @ (Error::Admin(_) | Error::Command(Failure { code: Some(_), .. }))) => {
                return Err(error);
            }
            Err(error) => {
                if index > 0 {
                    observer.note(&format!("{error}; trying an older snapshot"));
                }
                first_error.get_or_insert(error);
                continue;
            }
        };
        // The snapshot before was complete when this one began.
        if !state.has_stated_end
            && index > 0
            && source.hold(2 * state.tree.memory_bytes()).is_ok()
            && let Ok(mut older) = State::load(source, candidates[index - 1], scope, observer)
            && older.advance(source, at, observer).is_ok()
            && older.check(source).is_ok()
        {
            return Ok(older);
        }
        state.advance(source, at, observer)?;
        return Ok(state);
    }
    Err(first_error.unwrap_or_else(|| {
        Error::Refused(format!(
            "{at} cannot be restored from {}: its oldest snapshot was written while later \
             transactions were applied. Choose a later --at",
            source.name()
        ))
    }))
}

impl State {
    pub fn load(
        source: &dyn Source,
        zxid: Zxid,
        scope: Option<&str>,
        observer: &dyn Observer,
    ) -> Result<Self> {
        let ephemeral = EphemeralRules { extended_types: true, emulate_353: false };
        let hash_seed = getrandom::u64().unwrap_or_default();
        let options = Options { hash_seed, digest: scope.is_none(), ephemeral };
        let mut state = State {
            tree: DataTree::new(options),
            sessions: BTreeMap::new(),
            zxid,
            time_ms: None,
            txns: 0,
            scope: scope.map(str::to_owned),
            fuzzy_until: zxid,
            has_stated_end: true,
            next: None,
            unverified_epoch_change: None,
            gap: None,
            watches: Watches::new(),
        };
        let Some(mut reader) = source.snapshot(zxid)? else { return Ok(state) };
        let invalid =
            |error| Error::Refused(format!("snapshot {zxid} of {}: {error}", source.name()));
        state.sessions = reader.sessions().iter().copied().collect();
        let mut loader = Loader::new(options, reader.acls());
        let mut progress = observer.progress(Unit::NodesRead, None);
        let mut bytes = 0;
        while let Some(node) = reader.next_node()? {
            progress.add(1);
            // The configuration's version is not a transaction of this history.
            if node.path != path::CONFIG {
                let changed = node.stat.mzxid.max(node.stat.pzxid);
                state.fuzzy_until = state.fuzzy_until.max(changed);
            }
            if state.keeps(&node.path) {
                bytes += NODE_BYTES + node.path.len() + node.data.len();
                source.check_tree_size(bytes)?;
                let path = if node.path == "/" { "" } else { &*node.path };
                loader.node(path, node.data, node.acl_key, node.stat).map_err(invalid)?;
            }
        }
        let tail = reader.finish()?;
        let stated_end = tail.last_zxid.max(tail.digest.map(|digest| digest.zxid));
        state.has_stated_end = stated_end.is_some();
        state.fuzzy_until = state.fuzzy_until.max(stated_end.unwrap_or(zxid));
        state.tree = loader.finish(zxid, tail.digest).map_err(invalid)?;
        Ok(state)
    }

    /// Applies the transactions up to `at`.
    pub fn advance(
        &mut self,
        source: &dyn Source,
        at: Zxid,
        observer: &dyn Observer,
    ) -> Result<()> {
        if self.zxid >= at {
            return Ok(());
        }
        let mut progress = observer.progress(Unit::TransactionsReplayed, None);
        source.scan(self.zxid, &mut |header, txn| {
            if header.zxid > at {
                self.next = Some(header.zxid);
                return Ok(ControlFlow::Break(()));
            }
            self.apply(source, decode(source, header, txn)?);
            source.check_tree_size(self.tree.memory_bytes())?;
            progress.add(1);
            Ok(if header.zxid == at { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })
    }

    pub fn point(&self) -> Point {
        Point { zxid: self.zxid, time_ms: self.time_ms }
    }

    /// `None` also for a document that this release cannot read.
    pub fn users_and_roles(&self) -> Option<rbac::Document> {
        let node = self.tree.node(self.tree.find(rbac::NODE)?);
        rbac::Document::of_node(node.acl(), node.data(), node.persisted().mzxid)?.ok()
    }

    /// Refuses a tree that may not be the one which the servers had.
    pub fn check(&self, source: &dyn Source) -> Result<()> {
        let name = source.name();
        if let Some((before, after)) = self.gap {
            let earlier = (before.counter() > 0).then(|| format!(", or pass --at {before}"));
            refuse!(
                "transactions between {before} and {after} seem to be missing in {name}. Put the \
                 missing log back{}",
                earlier.unwrap_or_default()
            );
        }
        match self.tree.first_digest_mismatch().filter(|_| self.tree.digest_differs()) {
            Some(mismatch) => refuse!(
                "digest mismatch from {} on: the tree that {name} gives is not the one that the \
                 leader had. Use another server's files or an earlier --at",
                mismatch.zxid
            ),
            None => Ok(()),
        }
    }

    /// Ends all sessions, which deletes their ephemerals.
    pub fn close_sessions(&mut self) {
        self.sessions.clear();
        for client_id in self.tree.sessions_with_ephemerals().collect::<Vec<_>>() {
            let op = OpCode::CloseSession.code();
            let header = TxnHeader { client_id, cxid: 0, zxid: self.zxid, time_ms: 0, op };
            let txn = Txn::CloseSession { paths: None };
            self.tree.apply(&header, &txn, None, &mut self.watches, &mut Vec::new());
        }
    }

    pub fn apply(&mut self, source: &dyn Source, record: TxnRecord) {
        let TxnRecord { header, mut txn, digest, .. } = record;
        let before = self.zxid;
        let has_differed = self.tree.digest_differs();
        self.zxid = header.zxid;
        self.time_ms = Some(header.time_ms);
        self.txns += 1;
        match &mut txn {
            Txn::CreateSession { timeout_ms } => {
                self.sessions.insert(header.client_id, *timeout_ms);
            }
            Txn::CloseSession { .. } => {
                self.sessions.remove(&header.client_id);
            }
            Txn::Multi(parts) => parts.retain(|part| self.applies(part)),
            single if !self.applies(single) => return,
            _ => {}
        }
        let fits = digest.is_some() || !source.needs_digests() || self.fits(&txn);
        self.tree.apply(&header, &txn, digest, &mut self.watches, &mut Vec::new());
        if !source.needs_digests() {
            return;
        }
        let is_compared = digest.is_some() && self.tree.current_digest().is_some();
        if is_compared && !self.tree.digest_differs() {
            self.unverified_epoch_change = None;
            self.gap = None;
            return;
        }
        if before.epoch() != header.zxid.epoch() {
            let change = Some((before, header.zxid));
            let is_missing = match digest {
                Some(_) => self.tree.digest_differs() && !has_differed,
                None => source.may_lack_epochs(before, header.zxid),
            };
            self.unverified_epoch_change = change;
            self.gap = self.gap.or(change.filter(|_| is_missing));
        }
        if !fits && header.zxid > self.fuzzy_until {
            self.gap = self.gap.or(self.unverified_epoch_change);
        }
    }

    /// Whether a transaction can follow this state.
    fn fits(&self, txn: &Txn) -> bool {
        let stat = |path: &str| self.tree.find(path).map(|id| self.tree.node(id).persisted());
        let is_next = |new: i32, old: i32| i64::from(new) - i64::from(old) <= 1;
        match txn {
            Txn::Create(create) => stat(path::parent(&create.path).unwrap_or("/"))
                .is_some_and(|parent| is_next(create.parent_cversion, parent.cversion)),
            Txn::Delete { path } | Txn::SetAcl { path, .. } => stat(path).is_some(),
            Txn::SetData { path, version, .. } => {
                stat(path).is_some_and(|stat| is_next(*version, stat.version))
            }
            // Later parts may build on the first.
            Txn::Multi(parts) => parts.first().is_none_or(|first| self.fits(first)),
            _ => true,
        }
    }

    /// Other changes of nodes that are not kept have no effect.
    fn applies(&self, txn: &Txn) -> bool {
        !matches!(txn, Txn::Create(create) if !self.keeps(&create.path))
    }

    fn keeps(&self, path: &str) -> bool {
        let Some(root) = &self.scope else { return true };
        // Users and roles say how the subtree was protected.
        is_within(path, root) || is_within(root, path) || is_within(rbac::NODE, path)
    }
}
