//! The classification of opcodes.
//!
//! No `match` here has a wildcard: a new opcode does not compile until it has a class, and a new
//! class does not until every question has an answer for it. Other crates use these methods
//! instead of keeping lists.

use crate::op::OpCode;

/// How the server treats an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpClass {
    /// A read whose request starts with the path that it reads; in listWithOptions a version
    /// comes first.
    NodeRead,
    /// Any other request that a server answers from its own state: multiRead, ping, whoAmI and
    /// the watch operations.
    OtherRead,
    /// A round trip to the leader that changes nothing.
    Sync,
    /// A write whose request starts with the path that it writes.
    NodeWrite,
    /// A write without a single path: multi and reconfig.
    CompoundWrite,
    /// Made by the server from a connect request.
    CreateSession,
    /// Sent by a client, or made by the leader when a session expires.
    CloseSession,
    /// The leader's deletion of an empty container or an expired TTL node.
    DeleteContainer,
    /// Authenticates a connection.
    Auth,
    /// Never a request of its own: check (only inside a multi), notification and error.
    NotARequest,
}

/// Whether an operation reads or writes the path that it names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// It reads the path.
    Read,
    /// It writes the path.
    Write,
}

impl OpCode {
    /// The operation's class.
    #[inline]
    pub fn class(self) -> OpClass {
        use OpCode::*;
        match self {
            Exists | GetData | GetAcl | GetChildren | GetChildren2 | GetChildrenPaginated
            | GetAllChildrenNumber | GetEphemerals => OpClass::NodeRead,
            MultiRead | Ping | WhoAmI | SetWatches | SetWatches2 | CheckWatches | RemoveWatches
            | AddWatch => OpClass::OtherRead,
            Sync => OpClass::Sync,
            Create | Create2 | CreateContainer | CreateTtl | Delete | SetData | SetAcl => {
                OpClass::NodeWrite
            }
            // In a multi the two checks are parts of the transaction.
            FilteredList | ListWithData | ListRecursive | ListWithOptions | CheckNotExists
            | CheckStat => OpClass::NodeRead,
            CreateIfNotExists | RemoveRecursive | TryRemove => OpClass::NodeWrite,
            Multi | Reconfig => OpClass::CompoundWrite,
            CreateSession => OpClass::CreateSession,
            CloseSession => OpClass::CloseSession,
            DeleteContainer => OpClass::DeleteContainer,
            Auth | Sasl => OpClass::Auth,
            Check | Notification | Error => OpClass::NotARequest,
        }
    }

    /// Whether any server may answer it from its own tree, without the leader.
    #[inline]
    pub fn is_read(self) -> bool {
        use OpClass::*;
        match self.class() {
            NodeRead | OtherRead => true,
            Sync | NodeWrite | CompoundWrite | CreateSession | CloseSession | DeleteContainer
            | Auth | NotARequest => false,
        }
    }

    /// Whether it becomes a transaction on a client's behalf.
    #[inline]
    pub fn is_write(self) -> bool {
        use OpClass::*;
        match self.class() {
            NodeWrite | CompoundWrite | CreateSession | CloseSession => true,
            NodeRead | OtherRead | Sync | DeleteContainer | Auth | NotARequest => false,
        }
    }

    /// Whether it is a client's write to the tree, as opposed to its session. These are the
    /// requests of the audit log.
    #[inline]
    pub fn is_tree_write(self) -> bool {
        use OpClass::*;
        match self.class() {
            NodeWrite | CompoundWrite => true,
            NodeRead | OtherRead | Sync | CreateSession | CloseSession | DeleteContainer | Auth
            | NotARequest => false,
        }
    }

    /// How the path statistics count it; `None` unless a client's request starts with a path.
    /// As in Java, sync counts as a read.
    #[inline]
    pub fn path_access(self) -> Option<Access> {
        use OpClass::*;
        match self.class() {
            NodeRead | Sync => Some(Access::Read),
            NodeWrite => Some(Access::Write),
            OtherRead | CompoundWrite | CreateSession | CloseSession | DeleteContainer | Auth
            | NotARequest => None,
        }
    }

    /// Whether Java accepts it from a client (`Request.isValid`). That includes deleteContainer,
    /// and since 3.8.5 and 3.9.3 no longer a check outside a multi.
    #[inline]
    pub fn is_client_request(self) -> bool {
        use OpClass::*;
        match self.class() {
            NodeRead | OtherRead | Sync | NodeWrite | CompoundWrite | CloseSession
            | DeleteContainer | Auth => true,
            CreateSession | NotARequest => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::jute::Reader;

    use super::*;
    use crate::{Txn, TxnError};

    fn all() -> impl Iterator<Item = OpCode> {
        (-100..200).filter_map(OpCode::from_code)
    }

    fn codes(has: impl Fn(OpCode) -> bool) -> Vec<i32> {
        all().filter(|op| has(*op)).map(OpCode::code).collect()
    }

    #[test]
    fn each_question_selects_its_opcodes() {
        let reads = [3, 4, 6, 8, 11, 12, 17, 18, 22, 71, 101, 103, 104, 105, 106, 107];
        assert_eq!(codes(OpCode::is_read), reads);
        assert_eq!(codes(OpCode::is_write), [-11, -10, 1, 2, 5, 7, 14, 15, 16, 19, 21]);
        assert_eq!(codes(OpCode::is_tree_write), [1, 2, 5, 7, 14, 15, 16, 19, 21]);
        assert_eq!(codes(|op| !op.is_client_request()), [-10, -1, 0, 13]);
        let with = |access| codes(|op| op.path_access() == Some(access));
        assert_eq!(with(Access::Read), [3, 4, 6, 8, 9, 12, 71, 103, 104]);
        assert_eq!(with(Access::Write), [1, 2, 5, 7, 15, 19, 21]);
    }

    #[test]
    fn clickhouse_has_three_writes() {
        let ops = || (200..1000).filter_map(OpCode::from_code);
        assert!(ops().all(|op| op.is_clickhouse() && op.is_read() != op.is_write()));
        assert!(ops().filter(|op| op.is_write()).map(OpCode::code).eq([502, 503, 505]));
        assert!(!all().any(OpCode::is_clickhouse));
    }

    /// `Txn::decode` has a wildcard, so a new write could be forgotten there.
    #[test]
    fn every_write_and_no_read_has_a_transaction_format() {
        for op in all().filter(|op| op.is_write() || op.is_read()) {
            let decoded = Txn::decode(op.code(), &mut Reader::new(&[]));
            let is_known = !matches!(decoded, Err(TxnError::UnknownType(_)));
            assert_eq!(is_known, op.is_write(), "{op:?}");
        }
    }
}
