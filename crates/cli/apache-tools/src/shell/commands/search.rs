//! `tree` and `find`.

use ops::subtree::{self, Drawing, Filter, Visited, Walk, WildMatch};
use serde_json::json;

use super::{Context, number};
use crate::commons_cli::Arguments;
use crate::shell::failure::Outcome;

/// Draws a subtree with the sizes of its data.
pub(super) async fn tree(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let depth_max: usize = number(args, "L")?.unwrap_or(usize::MAX);
    let mut walk = Walk::names(cx.client, &args.words[1]).down_to(depth_max);
    let mut drawing = Drawing::default();
    while let Some(node) = walk.next().await? {
        cx.console.line(drawing.line(&node));
        cx.console.json(|| found_json(&node));
    }
    Ok(())
}

/// Prints the paths of the nodes that match all that is asked.
pub(super) async fn find(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let filter = Filter {
        name: args.value("name").map(WildMatch::new),
        data: args.value("data"),
        is_ephemeral: args.has("e"),
        ..Filter::default()
    };
    let mut walk = filter.walk(cx.client, &args.words[1]);
    while let Some(node) = walk.next().await? {
        if filter.matches(&node) {
            cx.console.line(&node.path);
            cx.console.json(|| found_json(&node));
        }
    }
    Ok(())
}

fn found_json(node: &Visited) -> serde_json::Value {
    json!({ "path": node.path, "stat": subtree::stat_json(&node.stat) })
}
