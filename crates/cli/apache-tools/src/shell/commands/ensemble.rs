//! The shell's `version`, `config` and `reconfig`.

use bounded::Limit;
use client::{Data, Reconfig};
use config::Properties;
use ops::subtree;
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::catalog;
use crate::shell::failure::{Failure, Outcome};
use crate::shell::format;

pub(super) fn version(cx: &Context<'_>) -> Outcome {
    cx.console.line(format!("ZooKeeper CLI version: {}", cx.version));
    cx.console.json(|| json!({ "version": cx.version }));
    Ok(())
}

pub(super) async fn config(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let answer = if args.has("w") { cx.watching.config() } else { cx.client.config() };
    let (data, stat) = answer.await?;
    let config = config_text(&data);
    cx.console.line(if args.has("c") { client_addresses(&config) } else { config.clone() });
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| json!({ "config": config, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

fn config_text(data: &Data) -> String {
    String::from_utf8_lossy(data.bytes().unwrap_or(b"null")).into_owned()
}

/// The version and where clients connect: `100000000 host:port,host:port`.
fn client_addresses(config: &str) -> String {
    let Ok(properties) = Properties::parse(config.as_bytes()) else { return " ".to_owned() };
    let version = properties.find("version").map_or("", |entry| entry.value.trim());
    let members = properties.iter().filter(|entry| entry.key.starts_with("server."));
    let addresses: Vec<String> =
        members.map(|member| client_address(member.value.trim())).collect();
    format!("{version} {}", addresses.join(","))
}

/// The part behind the semicolon of a server line; a port alone is on every address. A member
/// that names none leaves its place empty.
fn client_address(member: &str) -> String {
    let Some(address) = member.split(';').nth(1).filter(|address| !address.is_empty()) else {
        return String::new();
    };
    let address = address.split('|').next().unwrap_or_default().trim();
    if address.contains(':') { address.to_owned() } else { format!("0.0.0.0:{address}") }
}

pub(super) async fn reconfig(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let change = change(args)?;
    let (data, stat) = cx.client.reconfig(change).await?;
    let config = config_text(&data);
    cx.console.line(format!("Committed new configuration:\n{config}"));
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| json!({ "config": config, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

fn change(args: &Arguments) -> Result<Reconfig<'static>, Failure> {
    let is_whole = args.has("file") || args.has("members");
    let is_step = args.has("add") || args.has("remove");
    if !is_whole && !is_step {
        return Err(catalog::usage_error("reconfig"));
    }
    let current_config = match args.value("v").map(|word| i64::from_str_radix(word, 16)) {
        None => -1,
        Some(Ok(version)) => version,
        Some(Err(_)) => {
            let text = "-v must be followed by a long (configuration version)";
            return Err(Failure::new(text));
        }
    };
    if is_whole && is_step {
        return Err(Failure::new(
            "Can't use -file or -members together with -add or -remove (mixing incremental and \
             non-incremental modes is not allowed)",
        ));
    }
    if args.has("file") && args.has("members") {
        return Err(Failure::new(
            "Can't use -file and -members together (conflicting non-incremental modes)",
        ));
    }
    // The Java shell sends everything in lower case, host names included.
    let lower = |name| args.value(name).map(|value: &str| value.to_lowercase().into());
    let new_members = match args.value("file") {
        Some(file) => Some(members_of_file(file)?.into()),
        None => lower("members"),
    };
    Ok(Reconfig { joining: lower("add"), leaving: lower("remove"), new_members, current_config })
}

/// The lines of a configuration file that make the ensemble.
fn members_of_file(file: &str) -> Result<String, Failure> {
    let refused = |why: String| Failure::new(format!("Error processing {file}: {why}"));
    let bytes = bounded::read(file, Limit::Config).map_err(|error| refused(error.to_string()))?;
    let properties =
        config::parse_properties(&bytes).map_err(|error| refused(error.to_string()))?;
    let is_member = |key: &str| ["server.", "group.", "weight."].iter().any(|p| key.starts_with(p));
    let lines = properties.iter().filter(|entry| is_member(&entry.key));
    let lines: Vec<String> = lines.map(|entry| format!("{}={}", entry.key, entry.value)).collect();
    if lines.is_empty() {
        return Err(refused("it has no line server.N=...".to_owned()));
    }
    Ok(lines.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_addresses_are_cut_from_the_configuration() {
        let config = "server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2;2182\nversion=100";
        assert_eq!(client_addresses(config), "100 0.0.0.0:2181,0.0.0.0:2182");
        assert_eq!(client_addresses("server.1=a:1:2\nserver.2=b:1:2\nversion=0"), "0 ,");
        assert_eq!(client_addresses(""), " ");
    }
}
