//! Findings in the configuration and the flags.

use std::path::Path;

use admin::jmx_exporter::{Agent, Rules};
use bounded::Limit;
use config::{Config, SystemProperties};
use server::Server;

use super::{Finding, change, stop};
use crate::launch::Launch;

pub(super) fn agents(properties: &SystemProperties) -> Vec<Finding> {
    let judge = |option: &String| {
        let jar = option.split('=').next().unwrap_or_default();
        let Some(agent) = Agent::parse(option) else {
            return change(
                "agent",
                format!("the Java agent {jar} will have no effect"),
                "use the metrics of the admin port, or remove the flag",
            );
        };
        match agent.and_then(|agent| Ok((Rules::read(&agent.rule_file)?, agent.port))) {
            Ok((rules, port)) => {
                let skipped: String = rules.skipped.iter().map(|why| format!("; {why}")).collect();
                let what = format!(
                    "port {port} of {jar} keeps ZooKeeper's series, but loses those of the JVM, such as jvm_*{skipped}"
                );
                change("agent", what, "remove alerts on the heap and the garbage collector")
            }
            Err(why) => stop(
                "agent",
                format!("the port of {jar} would stay closed: {why}"),
                "correct that, or remove the flag and restart Java",
            ),
        }
    };
    properties.agents().iter().map(judge).collect()
}

pub(super) fn all(config: &Config, java: &Launch) -> Vec<Finding> {
    let mut found = Vec::new();
    for note in config.notes.iter().filter(|note| !note.is_info()) {
        found.push(change("setting", note, "correct or remove it"));
    }
    if let Err(error) = Server::check(config) {
        found.push(stop(
            "key store or login",
            error,
            "correct it as the message says, and check again",
        ));
    }
    let property = |name| config.properties.lookup(name);
    if let Some(port) = property("com.sun.management.jmxremote.port") {
        let fix = "use /metrics on the admin port, or the JMX exporter as -javaagent; `oxkeeper session close` ends a session";
        found.push(change("JMX", format!("nothing will listen on the JMX port {port}"), fix));
    }
    found.extend(locale(config, java));
    found
}

/// A JVM before release 18 hashes passwords and paths in its locale's encoding.
fn locale(config: &Config, java: &Launch) -> Option<Finding> {
    let release = java_release(&java.program);
    if release >= Some(18) && config.properties.lookup("file.encoding").is_none() {
        return None;
    }
    let encoding = config.properties.java_encoding();
    let java = release.map_or("Java".to_owned(), |release| format!("Java {release}"));
    let what = format!(
        "{java} uses the encoding {encoding}, and Oxkeeper UTF-8. \
         With paths outside ASCII, Java logs harmless digest mismatches while Oxkeeper leads, and after a rollback"
    );
    (!encoding.replace('-', "").eq_ignore_ascii_case("utf8")).then(|| {
        change(
            "locale",
            what,
            "none is needed, except that the ACLs which ZooKeeper before 3.7 made for a digest password outside ASCII must be set again",
        )
    })
}

/// From the file `release` of its installation.
fn java_release(program: &Path) -> Option<u32> {
    let text = program
        .ancestors()
        .skip(2)
        .take(2)
        .find_map(|home| bounded::read_to_string(home.join("release"), Limit::Config).ok())?;
    let version = text.lines().find_map(|line| line.strip_prefix("JAVA_VERSION=\""))?;
    version
        .strip_prefix("1.")
        .unwrap_or(version)
        .split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}
