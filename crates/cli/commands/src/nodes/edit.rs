//! `oxkeeper edit`

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use client::{Client, ErrorCode, Stat};
use command_line::prompt::confirm;
use command_line::{Failure, Outcome, Output, TargetArgs, exit_code, read_value, znode_path};
use ops::subtree::path::name;
use ops::subtree::{NEEDS_GUARDS, Seen, UNGUARDED_RISK, Unguarded, stat_json};
use serde_json::json;

use super::write::explain_write;
use super::{catch_up, explain};
use crate::process::report_interruption;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
It runs $VISUAL or $EDITOR, and writes the text unless the node has changed meanwhile. If the text
cannot be written, its file is kept and named.

Examples:
  oxkeeper edit /app/config")]
pub struct Args {
    /// The node
    #[arg(value_parser = znode_path)]
    path: String,
    /// Do not ask if the leader checks only versions, as Apache ZooKeeper's does
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let path = &self.path;
        let port = self.target.resolve()?.client_port(output).await?;
        let read = async |client: &Client| {
            catch_up(client, path).await?;
            client.get(path).await.map_err(|error| explain(error, path, ""))
        };
        // No session is held while the editor runs, because it could expire.
        let (data, stat) = port.open(output)?.run_once(read).await?;
        let old = data.bytes().unwrap_or_default();
        if str::from_utf8(old).is_err() || old.contains(&0) {
            return Err(Failure::new(format!(
                "the value of {path} is no text; use `oxkeeper get` and `oxkeeper set --file`"
            )));
        }
        let file =
            save(path, old).map_err(|error| Failure::file("write to", &env::temp_dir(), &error))?;
        report_interruption(output, &format!("your text is kept in {}", file.display()))?;
        let editing = file.clone();
        let edited = tokio::task::spawn_blocking(move || run_editor(&editing)).await;
        let edited = edited.unwrap_or_else(|error| Err(Failure::new(error.to_string())));
        let new = read_value(&file).map_err(|error| Failure::file("read", &file, &error))?;
        let new = without_added_newline(&new, old);
        let written = match edited {
            Ok(()) if new == old => {
                output.note(&format!("{path} is unchanged"));
                Ok(stat)
            }
            Ok(()) if new.is_empty() => Err(Failure::new(format!(
                "the text is empty; to empty the node, use `set {path} ''`"
            ))),
            Ok(()) => {
                let write_if = async |is_accepted| {
                    let unguarded = Unguarded::accepted_if(is_accepted);
                    let write =
                        async |client: &Client| write(client, path, new, &stat, unguarded).await;
                    port.open(output)?.run_once(write).await
                };
                match write_if(self.yes).await {
                    Err(failure) if failure.code == Some(NEEDS_GUARDS) => {
                        async {
                            confirm(&format!("this writes {path}; {UNGUARDED_RISK}")).await?;
                            write_if(true).await
                        }
                        .await
                    }
                    written => written,
                }
            }
            Err(failure) => Err(failure),
        };
        if written.is_ok() || new == old {
            // A file that stays is private, and holds nothing that the node lacks.
            let _ = fs::remove_file(&file);
        }
        let stat = written.map_err(|mut failure| {
            if new != old {
                failure.message += &format!(". Your text is kept in {}", file.display());
            }
            failure
        })?;
        if output.is_json {
            output.result("", &json!({ "path": path, "stat": stat_json(&stat) }))?;
        }
        Ok(0)
    }
}

/// A file that only its owner can read. It outlives this process, which a signal may end.
fn save(path: &str, text: &[u8]) -> io::Result<PathBuf> {
    // An editor chooses its syntax by the extension.
    let extension = name(path).rsplit_once('.').map(|(_, extension)| extension);
    let is_plain =
        |it: &&str| it.len() <= 10 && it.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let suffix = format!(".{}", extension.filter(is_plain).unwrap_or("txt"));
    let mut file = tempfile::Builder::new().prefix("oxkeeper-").suffix(&suffix).tempfile()?;
    file.write_all(text)?;
    Ok(file.keep()?.1)
}

fn run_editor(file: &Path) -> Result<(), Failure> {
    let named = ["VISUAL", "EDITOR"].into_iter().filter_map(|name| env::var(name).ok());
    let usual = if cfg!(windows) { "notepad" } else { "vi" };
    let editor =
        named.chain([usual.to_owned()]).find(|it| !it.trim().is_empty()).unwrap_or_default();
    // The variable may have options, as in `code --wait`.
    let status = if cfg!(windows) {
        Command::new("cmd").args(["/C", &editor]).arg(file).status()
    } else {
        Command::new("sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(file).status()
    };
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(Failure::new(format!(
            "nothing was changed: the editor `{editor}` has failed ({status}); EDITOR names another"
        ))),
        Err(error) => Err(Failure::new(format!("cannot run the editor `{editor}`: {error}"))),
    }
}

/// Most editors end a file with a newline, which would become part of a value such as a host name.
fn without_added_newline<'a>(new: &'a [u8], old: &[u8]) -> &'a [u8] {
    if old.ends_with(b"\n") {
        return new;
    }
    new.strip_suffix(b"\r\n").or(new.strip_suffix(b"\n")).unwrap_or(new)
}

async fn write(
    client: &Client,
    path: &str,
    value: &[u8],
    read: &Stat,
    unguarded: Unguarded,
) -> Result<Stat, Failure> {
    let conflict = || Failure {
        code: Some(ErrorCode::BadVersion),
        exit_code: Some(exit_code::VERSION_CONFLICT),
        ..Failure::new(format!("nothing was changed: another client has changed {path} meanwhile"))
    };
    let seen = Seen::new(path.to_owned(), read);
    let written = seen.set(client, Some(value), unguarded).await;
    written.map_err(|error| match error.code() {
        ErrorCode::BadVersion | ErrorCode::NoNode => conflict(),
        _ => explain_write(error, path, value.len(), ""),
    })
}
