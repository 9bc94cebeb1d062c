//! The replies to the dialect's lists.

use std::collections::VecDeque;
use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use proto::clickhouse::{ListFilter, ListRequest};
use proto::jute::Put;
use proto::{EphemeralType, ErrorCode, OpCode, perms};
use tree::{NodeId, Paths};

use crate::read::{Read, WatchAccess};

impl Read<'_> {
    pub(super) fn list(
        &mut self,
        list: &ListRequest<'_>,
        watches: &mut impl WatchAccess,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        if list.watch && list.is_recursive {
            return Err(ErrorCode::BadArguments);
        }
        if list.op == OpCode::FilteredList && list.filter == ListFilter::All {
            self.children(&list.path, list.watch, watches, out)?.stat().encode(out);
            return Ok(());
        }
        let top = self.readable_id(&list.path, perms::READ)?;
        let mut nodes = self.select(top, list)?;
        if list.shuffle {
            self.shuffle(&mut nodes);
        }
        let is_truncated = nodes.len() > list.limit as usize;
        nodes.truncate(list.limit as usize);
        self.put_names(top, &nodes, list, out)?;
        if list.op != OpCode::ListRecursive {
            self.tree.node(top).stat().encode(out);
        }
        if matches!(list.op, OpCode::ListWithData | OpCode::ListWithOptions) {
            self.put_contents(&nodes, list, out)?;
        }
        if list.op == OpCode::ListWithOptions {
            out.put_bool(is_truncated);
        }
        if list.watch {
            let me = self.client.conn.watcher();
            self.with_room_for(&list.path, watches)?.add_child(&list.path, me);
        }
        Ok(())
    }

    /// The nodes of the list, level by level; one more than its limit if there are more.
    fn select(&mut self, top: NodeId, list: &ListRequest<'_>) -> Result<Vec<NodeId>, ErrorCode> {
        let shows_children = list.with_stat || list.with_data || list.filter != ListFilter::All;
        let tree = self.tree;
        let client = self.client;
        let mut nodes = Vec::new();
        let mut parents = VecDeque::from([top]);
        let mut paths = Paths::new(tree);
        let access_node = tree.find(rbac::NODE);
        while let Some(parent) = parents.pop_front() {
            for id in tree.child_ids(parent) {
                if nodes.len() > list.limit as usize && !list.shuffle {
                    return Ok(nodes);
                }
                self.visited += 1;
                let node = tree.node(id);
                let mut check = || {
                    // Building a path is slow, and only roles and their own node depend on it.
                    let has_effect = client.rules.access.is_active() || Some(id) == access_node;
                    let path = if has_effect { paths.get(id) } else { "" };
                    client.rules.check(path, node.acl(), perms::READ, client.ids)
                };
                if list.is_recursive {
                    if check().is_err() {
                        continue;
                    }
                    if node.child_count() > 0 {
                        parents.push_back(id);
                    }
                } else if shows_children {
                    check()?;
                }
                let is_ephemeral = || node.ephemeral_type() == EphemeralType::Session;
                if list.filter == ListFilter::All
                    || is_ephemeral() == (list.filter == ListFilter::Ephemeral)
                {
                    nodes.push(id);
                }
            }
        }
        Ok(nodes)
    }

    /// Clients shuffle so that they pick different nodes, for which a hash is random enough.
    fn shuffle(&self, nodes: &mut [NodeId]) {
        let seed = (self.client.session.0, self.xid, self.tree.last_processed().0);
        nodes.sort_by_cached_key(|id| FixedState::default().hash_one((seed, id)));
    }

    fn put_names(
        &self,
        top: NodeId,
        nodes: &[NodeId],
        list: &ListRequest<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        let prefix_len = match (list.op, top) {
            (OpCode::ListRecursive, _) => 0,
            (_, NodeId::ROOT) => 1,
            _ => list.path.len() + 1,
        };
        out.put_count(Some(nodes.len()));
        let mut paths = Paths::new(self.tree);
        for id in nodes {
            let name = if list.is_recursive {
                &paths.get(*id)[prefix_len..]
            } else {
                self.tree.node(*id).name()
            };
            // Valid paths have no supplementary characters, so UTF-8 is Java's encoding.
            out.put_buffer(Some(name.as_bytes()));
            self.check_reply_size(out)?;
        }
        Ok(())
    }

    fn put_contents(
        &mut self,
        nodes: &[NodeId],
        list: &ListRequest<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        let only_if = |is_wanted| if is_wanted { nodes } else { &[] };
        out.put_count(Some(only_if(list.with_stat).len()));
        for id in only_if(list.with_stat) {
            self.tree.node(*id).stat().encode(out);
            self.check_reply_size(out)?;
        }
        out.put_count(Some(only_if(list.with_data).len()));
        for id in only_if(list.with_data) {
            self.sharing.put_data(self.tree.node(*id).data(), out);
            self.check_reply_size(out)?;
        }
        Ok(())
    }
}
