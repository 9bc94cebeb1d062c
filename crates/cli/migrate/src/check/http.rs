//! Findings about HTTP: the ports that the swap opens, and the callers that it refuses.

use config::Config;

use super::{Finding, change};
use crate::process::Process;

/// `process` is `None` if Java is down. `minor` is the x of its release 3.x, if that is known.
pub(super) fn all(config: &Config, process: Option<&Process>, minor: Option<u32>) -> Vec<Finding> {
    // The configuration does not tell: 3.10 has another default, and a distribution may lack Jetty.
    let is_open_now = |port: u16| process.is_some_and(|process| net::listens(process.pid, port));
    let mut found = Vec::new();
    let admin = &config.admin;
    if admin.enabled
        && let Ok(port) = u16::try_from(admin.port)
    {
        let is_open = is_open_now(port);
        if !is_open {
            let what = format!(
                "the swap opens the admin port {port} on {}, on which Java does not listen now, \
                 unless admin.enableServer=false is set. Without a login it shows settings, metrics, \
                 connections, and the paths of watches and ephemerals",
                admin.address
            );
            found.push(change(
                "admin port",
                what,
                "to keep it closed, set admin.enableServer=false",
            ));
        } else if config.properties.lookup("zookeeper.admin.serverAddress").is_none() {
            let what = format!("the admin port {port} will listen on 127.0.0.1 only");
            found.push(change(
                "admin port",
                what,
                "set admin.serverAddress if other machines use it",
            ));
        }
        if is_open || process.is_none() {
            found.extend(jobs(config, minor));
        }
    }
    let metrics = config.prometheus.ports.iter().filter_map(|port| port.number.clone().ok());
    for port in metrics.filter(|port| !is_open_now(*port)) {
        let host = &config.prometheus.host;
        let what = format!(
            "the swap opens the metrics port {port} on {host}, on which Java does not listen now"
        );
        found.push(change(
            "metrics port",
            what,
            "to keep it closed, remove metricsProvider.className",
        ));
    }
    found
}

/// Java gives these commands to whoever has all permissions on `/`.
fn jobs(config: &Config, minor: Option<u32>) -> Option<Finding> {
    let admin = &config.admin;
    let commands = [
        ("/commands/snapshot", 9, admin.snapshot_enabled),
        ("/commands/restore", 9, admin.restore_enabled),
        ("/commands/shed_connections", 10, true),
    ];
    let is_in_java = |since: u32| minor.is_none_or(|minor| minor >= since);
    let used = commands.iter().filter(|(_, since, is_enabled)| *is_enabled && is_in_java(*since));
    let names = Vec::from_iter(used.map(|(name, ..)| *name));
    if names.is_empty() || (admin.open_root && !admin.super_user_only) {
        return None;
    }
    let what = format!(
        "jobs that call {} will need an administrator's login or oxkeeper.admin.openRoot=true: the \
         ACL of / no longer admits them",
        names.join(" or ")
    );
    let fix = format!(
        "none is needed for the super user. On this host, a job of root or of the server's user can \
         pass `-H @{}` to curl. For others, run `oxkeeper access init NAME` after the swap",
        config.data_dir.join("version-2").join(admin_types::token::FILE_NAME).display()
    );
    Some(change("admin commands", what, fix))
}
