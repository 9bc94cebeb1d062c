//! Tells the tree which nodes a batch is about, before the first of it is worked on; see
//! [`DataTree::prefetch`].

use proto::OpCode;
use proto::jute::Reader;
use tree::DataTree;
use zab::wire::FromLearner;
use zab::{leader, member};

use crate::Input;
use crate::write::pending::Pending;

/// More nodes would evict the first ones from the CPU cache before they are used.
const NODES_MAX: usize = 512;

/// Prefetches the nodes that the requests in `inputs` write.
pub(crate) fn prefetch_for_prep<'a>(inputs: impl Iterator<Item = &'a Input>, tree: &DataTree) {
    let paths = inputs.flat_map(requests).filter_map(|(op, body)| written_path(op, body));
    tree.prefetch(paths.take(NODES_MAX));
}

/// Prefetches the nodes of the transactions and reads that come next.
pub(crate) fn prefetch_for_apply<'a>(next: impl Iterator<Item = &'a Pending>, tree: &DataTree) {
    tree.prefetch(next.flat_map(|pending| {
        let (txn, read) = match pending {
            Pending::Txn { record, .. } => (Some(&record.txn), None),
            Pending::Read { body, .. } => (None, Reader::new(body).buffer().ok().flatten()),
            _ => (None, None),
        };
        txn.into_iter().flat_map(tree::prefetched_paths).chain(read)
    }));
}

/// The operations and bodies of the requests in an input.
fn requests(input: &Input) -> impl Iterator<Item = (i32, &[u8])> {
    let (own, forwarded) = match input {
        Input::Requests(batch) => (Some(batch), &[][..]),
        Input::Member(member::Input::Leader(leader::Input::Packets(_, packets))) => {
            (None, &packets[..])
        }
        _ => (None, &[][..]),
    };
    let own = own.into_iter().flat_map(|batch| {
        batch.items.iter().map(|request| (request.op.code(), &batch.bytes[request.body.clone()]))
    });
    own.chain(forwarded.iter().filter_map(|packet| match packet {
        FromLearner::Request(request) => Some((request.op(), request.body())),
        _ => None,
    }))
}

fn written_path(op: i32, body: &[u8]) -> Option<&[u8]> {
    match OpCode::from_code(op)? {
        OpCode::Create | OpCode::Create2 | OpCode::SetData | OpCode::Delete => {
            Reader::new(body).buffer().ok()?
        }
        _ => None,
    }
}
