//! `tree` and `find`.

use client::Stat;
use ops::subtree::{self, Visited, Walk, matches_glob, path};
use serde_json::json;

use super::{Context, number};
use crate::commons_cli::Arguments;
use crate::shell::failure::Outcome;

/// Draws a subtree with the sizes of its data.
pub(super) async fn tree(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let depth_max: usize = number(args, "L")?.unwrap_or(usize::MAX);
    let mut walk = Walk::names(cx.client, cx.client.reading(), &args.words[1]);
    // How many siblings are still to come at each level.
    let mut open: Vec<usize> = Vec::new();
    while let Some(node) = walk.next().await? {
        open.truncate(node.depth);
        if let Some(left) = open.last_mut() {
            *left = left.saturating_sub(1);
        }
        show_branch(cx, &node, &open);
        open.push(node.children.len());
        if node.depth == depth_max {
            walk.skip_children();
        }
    }
    Ok(())
}

fn show_branch(cx: &Context<'_>, node: &Visited, open: &[usize]) {
    let mut branch = String::new();
    for (level, left) in open.iter().enumerate() {
        let is_last_level = level + 1 == open.len();
        branch += match (is_last_level, *left > 0) {
            (true, true) => "├── ",
            (true, false) => "└── ",
            (false, true) => "│   ",
            (false, false) => "    ",
        };
    }
    let name = match node.depth {
        0 => node.path.as_str(),
        _ => path::name(&node.path),
    };
    cx.console.line(format!("{branch}{name}{}", mark(&node.stat)));
    cx.console.json(|| found_json(node));
}

/// The size and kind that follow a name.
fn mark(stat: &Stat) -> String {
    let bytes = stat.data_length;
    let size = if bytes > 0 { format!("  {bytes} B") } else { String::new() };
    let kind = if stat.ephemeral_owner != 0 { "  ephemeral" } else { "" };
    size + kind
}

/// Prints the paths of the nodes that match all that is asked.
pub(super) async fn find(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let reads = cx.client.reading();
    let mut walk = if args.has("data") {
        Walk::contents(cx.client, reads, &args.words[1])
    } else {
        Walk::names(cx.client, reads, &args.words[1])
    };
    while let Some(node) = walk.next().await? {
        if matches_filters(&node, args) {
            cx.console.line(&node.path);
            cx.console.json(|| found_json(&node));
        }
    }
    Ok(())
}

fn matches_filters(node: &Visited, args: &Arguments) -> bool {
    let data = node.content.as_ref().and_then(|content| content.data.bytes()).unwrap_or_default();
    args.value("name").is_none_or(|pattern| matches_glob(pattern, path::name(&node.path)))
        && args.value("data").is_none_or(|part| contains(data, part.as_bytes()))
        && (!args.has("e") || node.stat.ephemeral_owner != 0)
}

fn contains(data: &[u8], part: &[u8]) -> bool {
    part.is_empty() || data.windows(part.len()).any(|window| window == part)
}

fn found_json(node: &Visited) -> serde_json::Value {
    json!({ "path": node.path, "stat": subtree::stat_json(&node.stat) })
}
