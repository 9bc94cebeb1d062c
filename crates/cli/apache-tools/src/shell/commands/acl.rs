//! The shell's commands for ACLs and logins.

use client::{Acl, AclList, Id};
use ops::subtree::{self, AclChange};
use serde_json::json;

use super::{Context, version};
use crate::commons_cli::Arguments;
use crate::shell::failure::{Outcome, exception_text};
use crate::shell::format;

/// Does not wait: a refusal shows as an event and ends the session.
pub(super) fn add_auth(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let auth = args.words.get(2).map_or("", String::as_str);
    drop(cx.client.add_auth(&args.words[1], auth.as_bytes()));
    cx.console.json(|| json!({ "sent": args.words[1] }));
    Ok(())
}

pub(super) async fn get_acl(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let (acl, stat) = cx.client.acl(path).await?;
    acl.entries().iter().for_each(|entry| cx.console.line(format::acl_entry(entry)));
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| {
        json!({
            "path": path,
            "acl": subtree::acl_json(acl.entries()),
            "stat": subtree::stat_json(&stat),
        })
    });
    Ok(())
}

pub(super) async fn set_acl(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let acl = parse_acl(cx, &args.words[2]);
    let version = version(args)?;
    let nodes = if args.has("R") { "every node" } else { "/" };
    cx.confirm_root(args, &format!("This changes the ACL of {nodes}")).await?;
    if args.has("R") {
        return set_recursively(cx, path, &acl, version).await;
    }
    let stat = cx.client.set_acl(path, &acl, version).await?;
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| json!({ "path": path, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

/// Errors of single nodes are printed, without a line end, and the rest goes on.
async fn set_recursively(
    cx: &Context<'_>,
    root: &str,
    acl: &AclList,
    version: Option<i32>,
) -> Outcome {
    let mut has_failed = false;
    let change = AclChange { client: cx.client, acl, version, except: None };
    let report = |path: &str, outcome: Result<(), client::Error>| match outcome {
        Ok(()) => cx.console.json(|| json!({ "path": path })),
        Err(error) => {
            has_failed = true;
            cx.console.part(exception_text(&error));
            cx.console.json(|| json!({ "path": path, "error": error.code().name() }));
        }
    };
    cx.client.get(root).await?;
    change.run(root, report).await?;
    if has_failed { cx.after_printed_error("setAcl") } else { Ok(()) }
}

pub(super) async fn who_am_i(cx: &Context<'_>) -> Outcome {
    let identities = cx.client.who_am_i().await?;
    cx.console.line("Auth scheme: User");
    for id in &identities {
        cx.console.line(format!("{}: {}", id.scheme(), id.text()));
    }
    let pair = |id: &Id| json!({ "scheme": id.scheme(), "user": id.text() });
    cx.console.json(|| json!({ "identities": identities.iter().map(pair).collect::<Vec<_>>() }));
    Ok(())
}

/// `scheme:id:perms,...`. Invalid entries are reported and skipped, as in the Java shell.
pub(super) fn parse_acl(cx: &Context<'_>, text: &str) -> AclList {
    let entries = text.trim_end_matches(',').split(',').filter_map(|entry| {
        let parts = entry.split_once(':').and_then(|(scheme, rest)| {
            let (id, letters) = rest.rsplit_once(':')?;
            Some((scheme, id, letters))
        });
        let Some((scheme, id, letters)) = parts else {
            cx.console.stderr(format!("{entry} does not have the form scheme:id:perm"));
            return None;
        };
        let bit = |letter| {
            subtree::permission(letter).unwrap_or_else(|| {
                cx.console.stderr(format!("Unknown perm type: {letter}"));
                0
            })
        };
        let perms = letters.chars().map(bit).fold(0, |perms, bit| perms | bit);
        Some(Acl { perms, id: Id::new(scheme, id) })
    });
    AclList::from(entries.collect::<Vec<_>>())
}
