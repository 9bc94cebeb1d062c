//! `oxkeeper access`, `user` and `role`

mod control;
mod init;
mod password;
mod refusals;
mod role;
mod user;

use std::io::{IsTerminal, stdin};

use client::Client;
use command_line::prompt::confirm;
use command_line::{Failure, Output, Target, escape_controls};
pub use control::Args as AccessArgs;
use ops::access::store::{self, Stored};
use ops::access::{Change, Edit, Plan};
use rbac::Mode;
pub use role::Args as RoleArgs;
use serde::Serialize;
use serde_json::json;
pub use user::Args as UserArgs;

/// Users and roles belong to the whole ensemble, whatever the chroot.
async fn with_client<T>(
    target: &Target,
    output: Output,
    work: impl AsyncFnOnce(&Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let port = target.ensemble_port(output).await?.without_chroot().preferring_own_server().await?;
    port.open_for_administration(output)?.run_once(work).await
}

async fn read(target: &Target, output: Output) -> Result<Stored, Failure> {
    with_client(target, output, store::read).await
}

async fn change(
    target: &Target,
    change: Change,
    yes: bool,
    output: Output,
) -> Result<Stored, Failure> {
    let edit = Edit::new(change)?;
    let agree = |Plan { text, needs_consent }| async move {
        let plan = format!("on {}: {text}", target.name());
        if !yes && (needs_consent || stdin().is_terminal()) {
            return confirm(&plan).await;
        }
        output.note(&plan);
        Ok(())
    };
    with_client(target, output, async |client| store::change(client, &edit, agree).await).await
}

fn note_if_unenforced(stored: &Stored, output: Output) {
    if stored.document.mode != Mode::Enabled {
        output.note("this takes effect with: oxkeeper access enable");
    }
}

fn print(lines: &[String], value: &impl Serialize, output: Output) -> Result<(), Failure> {
    let lines: Vec<_> = lines.iter().map(|line| escape_controls(line)).collect();
    output.result(lines.join("\n"), &json!(value))
}

fn print_removed(kind: &str, name: &str, output: Output) -> Result<(), Failure> {
    print(&[format!("Removed {kind} {name}")], &json!({ "removed": name }), output)
}

/// Prints one line for each, or says that there are none.
fn print_all<T: Serialize>(
    all: &[T],
    line: impl Fn(&T) -> String,
    none: &str,
    output: Output,
) -> Result<(), Failure> {
    if all.is_empty() && !output.is_json {
        return output.result(none, &json!(null));
    }
    all.iter().try_for_each(|one| print(&[line(one)], one, output))
}

fn or_none(items: &[impl AsRef<str>]) -> String {
    let items: Vec<_> = items.iter().map(AsRef::as_ref).collect();
    if items.is_empty() { "none".to_owned() } else { items.join(", ") }
}
