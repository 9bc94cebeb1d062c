//! Reads that see every write that was acknowledged before them.

use proto::{ErrorCode, OpCode, read_barrier};
use tokio::sync::oneshot;

use crate::machine::{Call, Input, OnReply, Reply};
use crate::{Client, Error};

impl Client {
    /// A handle to this session whose reads see every write that was acknowledged to
    /// anybody before the call: `client.linearizable().get("/a")`.
    ///
    /// It works with every server and needs no setting. Each read is sent together with a read
    /// barrier, which costs Oxkeeper a round trip to its leader and other servers an empty
    /// transaction. A server that is cut off does not answer; a read-only one fails with
    /// NOTREADONLY.
    #[must_use]
    pub fn linearizable(&self) -> Client {
        let mut client = self.clone();
        client.is_linearizable = true;
        client
    }

    /// Submits the barrier for a request that is submitted next, if it needs one.
    pub(crate) fn barrier_for(&self, op: OpCode) -> Barrier {
        Barrier((self.is_linearizable && op.reads_tree()).then(|| {
            let (token, reply) = oneshot::channel();
            let body = read_barrier::BODY.to_vec();
            let call = Call { op: OpCode::Multi, body, on_reply: OnReply::Nothing, token };
            self.send(Input::Call(call));
            reply
        }))
    }
}

/// The reply to the barrier of a read, if it has one.
pub(crate) struct Barrier(Option<oneshot::Receiver<Reply>>);

impl Barrier {
    /// The read's reply, unless the barrier has failed. Replies come in order, so it has ended.
    pub(crate) fn check(self, read: Result<Vec<u8>, Error>) -> Result<Vec<u8>, Error> {
        let error = match self.0.map(|mut barrier| barrier.try_recv()) {
            None | Some(Ok(Ok(_))) => return read,
            Some(Ok(Err(code))) => Error::from_code(code),
            // The session was closed meanwhile.
            Some(Err(_)) => Error::new(ErrorCode::SessionExpired),
        };
        match read {
            Err(same) if same.code() == error.code() => Err(same),
            _ => Err(error.because("the server cannot confirm that its data is up to date")),
        }
    }
}
