//! A client's request for a read barrier, which is correct against every server.
//!
//! It is an empty multi followed by a marker. Other servers ignore trailing bytes and commit an
//! empty transaction, after which the connection's reads see all earlier writes. Oxkeeper
//! recognizes the marker and gives the same reply after a read barrier, without a transaction.

use crate::{OpClass, OpCode};

/// The body of the request: [`crate::MultiHeader::END`], then the marker.
pub const BODY: &[u8] = b"\xff\xff\xff\xff\x01\xff\xff\xff\xffreadBarrier";

impl OpCode {
    /// Whether its reply shows a state of the tree. Pings, whoAmI and the watch operations do not.
    #[inline]
    pub fn reads_tree(self) -> bool {
        self.class() == OpClass::NodeRead || self == OpCode::MultiRead
    }
}

/// The operation to serve a request as: for a barrier an empty multi read, which has its reply.
#[inline]
pub fn served_as(op: OpCode, body: &[u8]) -> Option<OpCode> {
    (op == OpCode::Multi && body == BODY).then_some(OpCode::MultiRead)
}
