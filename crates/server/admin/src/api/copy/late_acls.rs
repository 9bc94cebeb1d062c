//! Takes along the ACLs that others set between a move's last check and its commit.
//!
//! Under a leader that knows no guards, such as Apache ZooKeeper, no transaction fails because an
//! ACL has changed. The server's own transactions show afterwards whether it has happened.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use history::{History, Recording};
use ops::subtree::copy::Node;
use ops::subtree::path::relative;
use proto::jute::Reader;
use proto::{AclList, OpCode, SessionId, Txn, TxnHeader, TxnRecord, Zxid};

use super::plan::Plan;
use crate::api::error::{Error, Result};
use crate::api::jobs::on_thread;
use crate::api::request::Caller;

/// For a log that lags behind the quorum.
const READ_WAIT: Duration = Duration::from_millis(10);
const READ_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct LateAcls {
    since: Zxid,
    /// Keeps the transactions of the move in memory.
    _recording: Recording,
}

impl LateAcls {
    /// Must come before the move checks its source.
    pub fn watch(caller: &Caller) -> Self {
        let (history, since) = caller.access.transactions();
        LateAcls { since, _recording: history.record_briefly() }
    }

    /// Sets at the target what the source has got meanwhile. The move must be complete.
    pub async fn take_along(self, caller: &Caller, plan: &Plan) -> Result<()> {
        let Node { source, target, .. } = plan.top();
        let incomplete = |cause: &str| {
            let text = format!(
                "{source} was moved to {target}, but an ACL that was set meanwhile may be missing \
                 there ({cause}); check the ACLs of {target}"
            );
            Error::new(StatusCode::CONFLICT, text).with("path", target.as_str())
        };
        let (history, upto) = caller.access.transactions();
        let search = Search { history, top: source.clone(), mover: caller.client.session().id };
        let acls = on_thread(move || Ok(search.run(self.since, upto))).await?;
        for (below, acl) in acls.map_err(|error| incomplete(&error.to_string()))? {
            let set = caller.client.set_acl(&format!("{target}{below}"), &acl, Some(0)).await;
            set.map_err(|error| incomplete(&error.to_string()))?;
        }
        Ok(())
    }
}

struct Search {
    history: Arc<History>,
    top: String,
    mover: SessionId,
}

impl Search {
    /// The last ACL that each node got before the move deleted `top`, by its path below `top`.
    fn run(&self, since: Zxid, upto: Zxid) -> Result<BTreeMap<String, AclList>, history::Error> {
        let mut acls = BTreeMap::new();
        if self.history.applied()? >= upto && self.history.acls_stable_after() <= since {
            return Ok(acls);
        }
        let mut reader = self.history.txns(since)?;
        let mut is_moved = false;
        let deadline = Instant::now() + READ_TIMEOUT;
        while !is_moved && reader.position() < upto {
            if Instant::now() > deadline {
                return Err(history::Error::NotServing);
            }
            let count = reader.read(&mut |_, bytes| match self.decode(bytes) {
                Some(Txn::SetAcl { path, acl, .. }) if !is_moved => {
                    acls.extend(relative(&path, &self.top).map(|below| (below.to_owned(), acl)));
                }
                Some(Txn::Multi(parts)) => {
                    let deletes_top =
                        |part: &Txn| matches!(part, Txn::Delete { path } if **path == *self.top);
                    let has_failed = parts.iter().any(|part| matches!(part, Txn::Error { .. }));
                    is_moved |= !has_failed && parts.iter().any(deletes_top);
                }
                _ => {}
            })?;
            if count == 0 {
                reader.wait(READ_WAIT);
            }
        }
        Ok(acls)
    }

    /// Only a setACL, which no multi can contain, or a transaction of the move.
    fn decode(&self, bytes: &[u8]) -> Option<Txn> {
        let header = TxnHeader::decode(&mut Reader::new(bytes)).ok()?;
        if header.op != OpCode::SetAcl.code() && header.client_id != self.mover {
            return None;
        }
        Some(TxnRecord::decode(&mut Reader::new(bytes)).ok()?.txn)
    }
}
