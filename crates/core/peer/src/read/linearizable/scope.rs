//! Decides which reads have to wait for a read barrier.

use proto::jute::{Limits, Reader};
use proto::path::is_within;
use proto::{OpCode, Request};

/// Which reads are linearizable (`oxkeeper.linearizableReads`).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum LinearizableReads {
    /// None, unless a client asks for a barrier.
    #[default]
    Off,
    /// All reads of the tree.
    All,
    /// The reads whose result a write in one of these subtrees can change.
    Subtrees(Vec<String>),
}

impl LinearizableReads {
    /// Whether a request has to wait for a read barrier. One that cannot be decoded does.
    #[inline]
    pub fn covers(&self, op: OpCode, body: &[u8], limits: Limits) -> bool {
        match self {
            LinearizableReads::Off => false,
            LinearizableReads::All => op.reads_tree(),
            LinearizableReads::Subtrees(roots) => {
                op.reads_tree() && touches(roots, op, Reader::with_limits(body, limits))
            }
        }
    }
}

fn touches(roots: &[String], op: OpCode, mut body: Reader<'_>) -> bool {
    // An ancestor shows the subtree in its children, its stat and its number of descendants.
    let is_related = |path: Option<&str>| {
        path.is_none_or(|path| {
            roots.iter().any(|root| is_within(path, root) || is_within(root, path))
        })
    };
    if op == OpCode::MultiRead {
        return match Request::decode(op, &mut body) {
            Ok(Request::MultiRead(multi)) => multi.parts.iter().any(|part| is_related(part.path())),
            _ => true,
        };
    }
    // These requests do not all start with a path.
    if op.is_clickhouse() {
        return true;
    }
    let path = body.string().ok().flatten();
    // The prefix of getEphemerals may end within a name, and a blank one selects all.
    let is_prefix = |prefix: &str| {
        let prefix = prefix.trim_matches(|c| c <= ' ');
        roots.iter().any(|root| root.starts_with(prefix))
    };
    is_related(path.as_deref())
        || (op == OpCode::GetEphemerals && path.as_deref().is_some_and(is_prefix))
}

#[cfg(test)]
mod tests {
    use proto::MultiHeader;
    use proto::jute::Put;

    use super::*;

    fn body(path: &str) -> Vec<u8> {
        let mut body = Vec::new();
        body.put_string(Some(path));
        body.put_bool(false);
        body
    }

    fn covers(op: OpCode, body: &[u8]) -> bool {
        let roots = vec!["/app/locks".to_owned(), "/b".to_owned()];
        LinearizableReads::Subtrees(roots).covers(op, body, Limits::default())
    }

    #[test]
    fn a_subtree_covers_its_nodes_and_its_ancestors() {
        use OpCode::{Exists, GetAcl, GetAllChildrenNumber, GetChildrenPaginated, GetData};
        for op in [Exists, GetData, GetAcl, GetChildrenPaginated, GetAllChildrenNumber] {
            for path in ["/app/locks", "/app/locks/a/b", "/app", "/", "", "/b/c"] {
                assert!(covers(op, &body(path)), "{op:?} {path}");
            }
            for path in ["/app/locks2", "/app/lock", "/app/other", "/ap", "/c/b"] {
                assert!(!covers(op, &body(path)), "{op:?} {path}");
            }
            assert!(covers(op, &[0xff]));
        }
    }

    #[test]
    fn the_prefix_of_ephemerals_may_end_within_a_name() {
        for prefix in ["/app/lo", "/app/", "/app/locks/x", " ", " / "] {
            assert!(covers(OpCode::GetEphemerals, &body(prefix)), "{prefix}");
        }
        assert!(!covers(OpCode::GetEphemerals, &body("/app/x")));
    }

    #[test]
    fn one_part_decides_for_a_multi_read() {
        let multi = |paths: &[&str]| {
            let mut out = Vec::new();
            for path in paths {
                MultiHeader { op: OpCode::GetData.code(), done: false, err: -1 }.encode(&mut out);
                out.extend(body(path));
            }
            MultiHeader::END.encode(&mut out);
            out
        };
        assert!(covers(OpCode::MultiRead, &multi(&["/x", "/b/y"])));
        assert!(!covers(OpCode::MultiRead, &multi(&["/x", "/y"])));
    }

    #[test]
    fn only_reads_of_the_tree_are_covered() {
        let all = |op| LinearizableReads::All.covers(op, &body("/b"), Limits::default());
        use OpCode::{AddWatch, CloseSession, Ping, SetData, SetWatches2, Sync};
        assert!(![Ping, SetWatches2, AddWatch, Sync, SetData, CloseSession].into_iter().any(all));
        assert!(all(OpCode::GetChildren2) && all(OpCode::MultiRead));
    }
}
