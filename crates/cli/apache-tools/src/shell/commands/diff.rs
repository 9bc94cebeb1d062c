//! `diff`

use std::path::Path;

use client::{Client, Options};
use command_line::exports::{self, Records, Side};
use ops::subtree::path::OWN_NODES;
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::failure::{Failure, Outcome};

/// Compares a subtree with an export or with a subtree elsewhere. Fails when they differ.
pub(super) async fn diff(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = args.words[1].as_str();
    let other = args.words[2].as_str();
    let here = Side::server(cx.client, root, cx.port.own_nodes());
    if Path::new(other).is_file() {
        return compare(cx, here, Side::file(Records::open(other.as_ref())?)).await;
    }
    let (servers, path) = client::split_chroot(other);
    if !servers.contains(':') {
        let text =
            format!("no such file: {other}; to compare with a server, write host:port[/path]");
        return Err(Failure::new(text));
    }
    let path = if path.is_empty() { root } else { path };
    let mut options = Options::new();
    if let Some(tls) = cx.port.tls.clone() {
        options = options.tls(tls);
    }
    if let Some(login) = cx.login.cloned() {
        options = options.login(login);
    }

    let connected = options.connect(servers).await;
    let client: Client = connected.map_err(|error| Failure::new(error.to_string()))?;
    let there = Side::server(&client, path, Some(OWN_NODES));
    let outcome = compare(cx, here, there).await;
    // The second session served only this comparison.
    let _ = client.close().await;
    outcome
}

async fn compare(cx: &Context<'_>, here: Side<'_>, there: Side<'_>) -> Outcome {
    exports::diff(here, there, |path, difference| {
        cx.console.line(difference.line(path));
        cx.console.json(|| json!({ "path": path, "difference": difference.name() }));
        Ok(())
    })
    .await
}
