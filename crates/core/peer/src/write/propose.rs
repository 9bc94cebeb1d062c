//! Gives a request a zxid and a log record.

use proto::{
    ErrorCode, Id, OpCode, Request, SessionId, Txn, TxnDigest, TxnHeader, TxnRecord, Zxid,
};
use tree::DataTree;
use zab::member::Member;
use zab::{leader, member};

use crate::Peer;
use crate::clickhouse::RemovalBudget;
use crate::sessions::table::Owner;
use crate::write::memory_budget::MemoryGrowth;
use crate::write::pending::{Origin, Pending};
use crate::write::prep::Prep;

/// A request that is to be given a zxid.
pub(crate) struct Submission<'a> {
    pub(crate) session: SessionId,
    /// The client's xid.
    pub(crate) cxid: i32,
    /// Where it came from.
    pub(crate) owner: Owner,
    /// The recipient of the reply, if it is a client of this server.
    pub(crate) origin: Option<Origin>,
    /// The client's authenticated identities.
    pub(crate) ids: &'a [Id],
    pub(crate) what: Prepared<'a>,
}

/// What a transaction is made of.
pub(crate) enum Prepared<'a> {
    /// A ready transaction.
    Txn(Txn),
    /// A client's request.
    Request(Request<'a>),
    /// A node found by the container sweep.
    DeleteContainer(String),
    /// A refused request, which still takes a zxid.
    Refused(ErrorCode),
}

impl Prepared<'_> {
    /// The error for a request that Java fails on, or whose transaction is too large.
    /// MARSHALLINGERROR for a write of ClickHouse's dialect means that the leader lacks the dialect.
    fn unreadable_error(&self) -> ErrorCode {
        match self {
            Prepared::Request(request) if request.is_clickhouse_write() => ErrorCode::BadArguments,
            _ => ErrorCode::MarshallingError,
        }
    }
}

impl<'a> Submission<'a> {
    /// A submission by a client of this server.
    pub(crate) fn of(origin: &Origin, ids: &'a [Id], what: Prepared<'a>) -> Self {
        let Origin { session, xid: cxid, .. } = *origin;
        Submission { session, cxid, owner: Owner::Here, origin: Some(*origin), ids, what }
    }

    /// A submission by the server itself.
    pub(crate) fn by_server(session: SessionId, what: Prepared<'a>) -> Self {
        Submission { session, cxid: 0, owner: Owner::Here, origin: None, ids: &[], what }
    }
}

impl Peer {
    /// Assigns the next zxid to the request, as a transaction or as an error.
    pub(crate) fn propose(&mut self, tree: &DataTree, submission: Submission<'_>) {
        // A leader that has just stepped down has no next zxid; its clients are disconnected.
        let Some(zxid) = self.next_zxid() else { return };
        let Submission { session, cxid, owner, origin, ids, what } = submission;
        self.outstanding.begin(tree);
        let unreadable = what.unreadable_error();
        let (mut txn, growth) = self.prepare(tree, (session, owner), zxid, ids, what);
        if matches!(txn, Txn::Error { code } if code == ErrorCode::MarshallingError.code()) {
            txn = Txn::Error { code: unreadable.code() };
        }
        let time_ms = self.now.wall_ms;
        let header = TxnHeader { client_id: session, cxid, zxid, time_ms, op: txn.op().code() };
        let has_writer = self.settings.records_writers && txn.may_have_writer();
        let writer = has_writer.then(|| self.writers.of(ids, &self.rules)).flatten();
        let mut record = TxnRecord { header, txn, digest: self.digest(tree), writer };
        if matches!(record.txn, Txn::Error { .. }) {
            record.digest = None;
        }
        if !self.log(tree, &mut record, unreadable) {
            // The leader has stepped down, so the transaction is dropped.
            return self.outstanding.roll_back();
        }
        self.outstanding.keep();
        self.memory.proposed(zxid, growth);
        self.pending.push_back(Pending::Txn { record, origin });
    }

    fn next_zxid(&mut self) -> Option<Zxid> {
        match &self.ensemble {
            None => Some(self.proposals.propose()),
            Some(ensemble) => ensemble.member.leader()?.next_zxid(),
        }
    }

    fn prepare(
        &mut self,
        tree: &DataTree,
        (session, owner): (SessionId, Owner),
        zxid: Zxid,
        ids: &[Id],
        what: Prepared<'_>,
    ) -> (Txn, MemoryGrowth) {
        let own_memory = self.memory();
        let mut prep = Prep {
            member: self.ensemble.as_ref().map(|ensemble| &ensemble.member),
            tree,
            outstanding: &mut self.outstanding,
            sessions: &self.sessions,
            rules: &self.rules,
            settings: &self.settings,
            session,
            owner,
            ids,
            acl_budget_bytes: self.settings.limits.record_max_bytes(),
            removal_budget: RemovalBudget::new(self.settings.limits),
            zxid,
            wall_ms: self.now.wall_ms,
            notices: &mut self.notices,
            memory: &mut self.memory,
            own_memory,
            growth: MemoryGrowth::default(),
        };
        let result = match what {
            Prepared::Txn(txn) => Ok(txn),
            Prepared::Request(request) => prep.request(&request),
            Prepared::DeleteContainer(path) => prep.delete_container(&path),
            Prepared::Refused(code) => Err(code),
        };
        match result {
            Ok(txn) => (txn, prep.growth),
            Err(code) => {
                self.outstanding.roll_back();
                (Txn::Error { code: code.code() }, MemoryGrowth::default())
            }
        }
    }

    fn digest(&self, tree: &DataTree) -> Option<TxnDigest> {
        self.settings.digest.then(|| TxnDigest {
            version: TxnDigest::VERSION,
            tree_digest: self.outstanding.digest(tree),
        })
    }

    /// Hands the record to the log, and to the followers; false if the leader takes no more. One
    /// that no server could read back is refused with `too_large` instead.
    fn log(&mut self, tree: &DataTree, record: &mut TxnRecord, too_large: ErrorCode) -> bool {
        let mut len = self.log.draft(record);
        let max_bytes = self.settings.limits.record_max_bytes();
        // The writer never makes a request fail that Java accepts.
        if len > max_bytes && record.writer.take().is_some() {
            len = self.log.draft(record);
        }
        if len > max_bytes {
            self.shrink(tree, record, too_large);
            len = self.log.draft(record);
        }
        let zxid = record.header.zxid;
        if self.ensemble.is_some() {
            // The member gives it to the disk, too.
            let record = self.log.take_draft();
            self.feed(member::Input::Leader(leader::Input::Propose { zxid, record }));
            let leader = self.member().and_then(Member::leader);
            return leader.is_some_and(|leader| leader.proposed() == zxid);
        }
        self.log.keep_draft(zxid);
        self.snapshots.logged(len);
        true
    }

    fn shrink(&mut self, tree: &DataTree, record: &mut TxnRecord, too_large: ErrorCode) {
        if let Txn::CloseSession { paths } = &mut record.txn {
            // Readers then take the ephemerals from their tree, as before release 3.6. Java would
            // read a digest as the paths, and stop.
            *paths = None;
            record.digest = None;
            return;
        }
        self.outstanding.roll_back();
        self.outstanding.begin(tree);
        record.txn = Txn::Error { code: too_large.code() };
        record.header.op = OpCode::Error.code();
        record.digest = None;
    }
}
