use crate::data_tree::{DataTree, NodeId};
use crate::node::NONE;

/// Builds the paths of many nodes. Siblings that follow each other share the path of their parent.
pub struct Paths<'a> {
    tree: &'a DataTree,
    path: String,
    parent: u32,
    parent_len: usize,
}

impl<'a> Paths<'a> {
    /// For nodes of this tree.
    pub fn new(tree: &'a DataTree) -> Self {
        Paths { tree, path: String::new(), parent: NONE, parent_len: 0 }
    }

    /// The path of a node other than the root.
    pub fn get(&mut self, id: NodeId) -> &str {
        let node = &self.tree.arena[id.0];
        if node.parent != self.parent {
            self.path.clear();
            self.tree.push_path(node.parent, &mut self.path);
            (self.parent, self.parent_len) = (node.parent, self.path.len());
        }
        self.path.truncate(self.parent_len);
        self.path.push('/');
        self.path.push_str(node.name_str());
        &self.path
    }
}
