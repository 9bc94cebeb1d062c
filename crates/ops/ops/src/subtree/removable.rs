//! Picks the nodes of a walk that can be deleted without taking another node along.

use client::Stat;

use super::guards::Seen;
use super::path::is_within;

/// Collects the unwanted nodes whose descendants are all unwanted too.
#[derive(Default)]
pub struct Removable {
    /// The unwanted ancestors of the next node, with how many of their children are not collected.
    open: Vec<(Seen, i32)>,
    nodes: Vec<Seen>,
    /// How many unwanted nodes have a descendant that stays.
    blocked: usize,
}

impl Removable {
    /// Takes the next unwanted node, in the order of a walk. Ephemerals and the root always stay.
    pub fn add(&mut self, path: String, stat: &Stat) {
        while self.open.pop_if(|(above, _)| !is_within(&path, &above.path)).is_some() {
            self.blocked += 1;
        }
        if stat.ephemeral_owner != 0 || path == "/" {
            return;
        }
        self.open.push((Seen::new(path, stat), stat.num_children));
        while let Some((node, _)) = self.open.pop_if(|(_, children)| *children == 0) {
            if let Some((above, children)) = self.open.last_mut()
                && super::path::parent(&node.path) == Some(&above.path)
            {
                *children -= 1;
            }
            self.nodes.push(node);
        }
    }

    /// The nodes, children first, and how many others stay for the sake of a descendant.
    pub fn finish(self) -> (Vec<Seen>, usize) {
        (self.nodes, self.blocked + self.open.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_goes_only_with_all_its_descendants() {
        let mut removable = Removable::default();
        // `/b/kept` and `/c/kept` are wanted, and `/d/owned` is ephemeral.
        for (path, num_children, ephemeral_owner) in [
            ("/", 4, 0),
            ("/a", 2, 0),
            ("/a/x", 1, 0),
            ("/a/x/y", 0, 0),
            ("/a/z", 0, 0),
            ("/b", 2, 0),
            ("/b/x", 0, 0),
            ("/c", 1, 0),
            ("/c/kept/x", 0, 0),
            ("/d", 1, 0),
            ("/d/owned", 0, 7),
        ] {
            removable.add(path.into(), &Stat { num_children, ephemeral_owner, ..Stat::default() });
        }
        let (nodes, blocked) = removable.finish();
        let paths = Vec::from_iter(nodes.iter().map(|node| node.path.as_str()));
        assert_eq!(paths, ["/a/x/y", "/a/x", "/a/z", "/a", "/b/x", "/c/kept/x"]);
        assert_eq!(blocked, 3);
    }
}
