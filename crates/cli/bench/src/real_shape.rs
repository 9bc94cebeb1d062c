//! A tree with the statistics of a large ClickHouse site: names of 24 bytes and data of 47 on
//! average, 43 % of the nodes empty, and a tenth of them below one parent.
//!
//! Nodes are numbered, parents first. Node 0 is the parent of every tenth node. The others form
//! tables, each with 37 folders of 26 leaves.

use crate::workloads::Random;

const FOLDER_NODES: usize = 27;
const TABLE_NODES: usize = 1 + 37 * FOLDER_NODES;
const NAME_FILL: &str = "replicated_merge_tree_part_block";
const DATA_MAX_BYTES: usize = 640;
/// Values are cut from this at different places.
static TEXT: [u8; 2 * DATA_MAX_BYTES] = {
    let mut text = [0; 2 * DATA_MAX_BYTES];
    let mut at = 0;
    while at < text.len() {
        text[at] = b'!' + (at * at % 641 % 94) as u8;
        at += 1;
    }
    text
};

/// `None` for a child of the tree's top.
pub fn parent(number: usize) -> Option<usize> {
    if number.is_multiple_of(10) {
        return (number > 0).then_some(0);
    }
    let in_tables = number - number / 10 - 1;
    let in_table = (in_tables % TABLE_NODES).checked_sub(1)?;
    let parent = match in_table % FOLDER_NODES {
        0 => in_tables - in_table - 1,
        leaf => in_tables - leaf,
    };
    Some(parent + parent / 9 + 1)
}

/// Appends the path of a node. Names have 8 to 40 bytes.
pub fn push_path(number: usize, path: &mut String) {
    if let Some(parent) = parent(number) {
        push_path(parent, path);
    }
    path.push('/');
    path.push_str(&NAME_FILL[..Random::new(2 * number).below(NAME_FILL.len() + 1)]);
    path.extend(
        (0..8).rev().map(|digit| char::from(b"0123456789abcdef"[number >> (4 * digit) & 15])),
    );
}

/// Nine of ten values have up to 100 bytes, and the others up to 640.
pub fn data(number: usize) -> &'static [u8] {
    let mut random = Random::new(2 * number + 1);
    let len = match random.below(1000) {
        0..430 => 0,
        430..943 => 1 + random.below(100),
        _ => 101 + random.below(DATA_MAX_BYTES - 100),
    };
    &TEXT[random.below(DATA_MAX_BYTES)..][..len]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tree_has_the_stated_statistics() {
        const NODES: usize = 1_000_000;
        let mean = |of: fn(usize) -> usize| ((0..NODES).map(of).sum::<usize>() + NODES / 2) / NODES;
        let name_len = |number| {
            let mut path = String::new();
            push_path(number, &mut path);
            proto::path::name(&path).unwrap().len()
        };
        assert_eq!((mean(name_len), mean(|it| data(it).len())), (24, 47));
        assert_eq!(mean(|it| 100 * usize::from(data(it).is_empty())), 43);
        assert_eq!(mean(|it| 100 * usize::from(parent(it) == Some(0))), 10);
        assert!((0..NODES).all(|it| parent(it).is_none_or(|parent| parent < it)));
    }
}
