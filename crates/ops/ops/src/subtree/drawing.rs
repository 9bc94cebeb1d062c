//! Draws a subtree as lines of text.

use super::path::name;
use super::walk::Visited;

/// Turns the nodes of a walk into lines.
#[derive(Default)]
pub struct Drawing {
    /// The name of the last child of each ancestor of the next node, and whether it was drawn.
    last_children: Vec<(Option<String>, bool)>,
}

impl Drawing {
    /// The branch, the name, the size of the data, and whether the node is ephemeral.
    pub fn line(&mut self, node: &Visited) -> String {
        let name = if node.depth == 0 { &node.path } else { name(&node.path) };
        self.last_children.truncate(node.depth);
        if let Some((last, is_drawn)) = self.last_children.last_mut() {
            *is_drawn = last.as_deref() == Some(name);
        }
        let mut line = String::new();
        for (depth, (_, is_drawn)) in (1..).zip(&self.last_children) {
            line += match (depth == node.depth, is_drawn) {
                (true, false) => "├── ",
                (true, true) => "└── ",
                (false, false) => "│   ",
                (false, true) => "    ",
            };
        }
        self.last_children.push((node.children.last().cloned(), false));
        line += name;
        if node.stat.data_length > 0 {
            line += &format!("  {} B", node.stat.data_length);
        }
        if node.stat.ephemeral_owner != 0 {
            line += "  ephemeral";
        }
        line
    }
}
