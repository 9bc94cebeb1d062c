//! `oxkeeper migrate check`: what would stop or change. It writes no file.

mod data;
mod http;
mod java;
mod settings;

use command_line::{Failure, Outcome, escape_controls, exit_code};
use config::Config;
use net::Srvr;
use serde::Serialize;
use serde_json::json;

pub(crate) use self::java::minor_release;
use crate::launch::Launch;
use crate::process::{Kind, Process};
use crate::site::Site;
use crate::{Options, quorum};

#[derive(Debug, Serialize)]
pub(crate) struct Finding {
    /// Whether it keeps the host from being swapped.
    pub stops: bool,
    pub topic: &'static str,
    pub what: String,
    pub fix: String,
}

fn stop(topic: &'static str, what: impl ToString, fix: impl ToString) -> Finding {
    Finding { stops: true, topic, what: what.to_string(), fix: fix.to_string() }
}

fn change(topic: &'static str, what: impl ToString, fix: impl ToString) -> Finding {
    Finding { stops: false, ..stop(topic, what, fix) }
}

impl Finding {
    pub fn text(&self) -> String {
        let verdict = if self.stops { "STOPS  " } else { "CHANGES" };
        format!(
            "{verdict} {}: {}\n        fix: {}",
            self.topic,
            escape_controls(&self.what),
            escape_controls(&self.fix)
        )
    }
}

pub(crate) async fn run(site: &Site, options: &Options) -> Outcome {
    let file = site.config_file.display();
    let Some(java) = site.running(Kind::Java) else {
        let Some(own) = site.running(Kind::Oxkeeper) else {
            return Err(Failure::new(format!(
                "no server runs with {file}, so its flags are unknown. Start Java first, and run this as root or as its user"
            )));
        };
        let text = format!("Oxkeeper runs {file} already, as process {}.", own.pid);
        return site.output.result(text, &json!({ "config": site.config_file, "can_swap": true, "swapped": true, "findings": [] })).map(|()| 0);
    };
    let findings = findings(site, Some(&java), &site.launch_of(&java)?, options).await?;
    let stops = findings.iter().filter(|finding| finding.stops).count();
    let verdict = match stops {
        0 => "This host can be swapped: oxkeeper migrate swap".to_owned(),
        _ => format!("This host cannot be swapped yet: {stops} of these must be fixed first."),
    };
    let heading = format!("Java runs {file} as process {}.", java.pid);
    let lines = [heading].into_iter().chain(findings.iter().map(Finding::text)).chain([verdict]);
    let json = json!({ "config": site.config_file, "pid": java.pid, "can_swap": stops == 0, "swapped": false, "findings": findings });
    site.output.result(lines.collect::<Vec<_>>().join("\n"), &json)?;
    Ok(if stops == 0 { 0 } else { exit_code::FAILURE })
}

/// Those that stop the swap come first. `process` is `None` if Java is down.
pub(crate) async fn findings(
    site: &Site,
    process: Option<&Process>,
    java: &Launch,
    options: &Options,
) -> Result<Vec<Finding>, Failure> {
    let own = java.for_oxkeeper().map_err(|error| Failure::new(error.to_string()))?;
    let loaded = site.try_load(&site.config_file, &own)?;
    let mut found = settings::agents(&own.properties());
    match loaded {
        Ok(config) => {
            found.extend(settings::all(&config, java));
            found.extend(http::all(&config, process, minor_release(java)));
            found.extend(data::owners(&config, &own));
            found.extend(data::space(&config));
            let mut served = None;
            if let Some(process) = process {
                found.extend(java::all(site, &config, process, java));
                served = ensemble(site, &config, options, &mut found).await?;
            }
            found.extend(data::load(site, &config, process, java, served, options.timeout));
        }
        Err(errors) => {
            let fix = "correct it, restart Java, and check again";
            found.extend(errors.parts().iter().map(|error| match error {
                config::Error::PlugIn { .. } => stop("plug-in", error, fix),
                _ => stop("configuration", error, fix),
            }));
        }
    }
    found.sort_by_key(|finding| !finding.stops);
    Ok(found)
}

/// Returns the last transaction that the server has applied, if its files must have it.
async fn ensemble(
    site: &Site,
    config: &Config,
    options: &Options,
    found: &mut Vec<Finding>,
) -> Result<Option<i64>, Failure> {
    let (server, port) = site.own_port(config)?;
    let srvr = match port.ask(&server, "srvr").await {
        Ok(srvr) => srvr,
        Err(why) => {
            let fix =
                "for a TLS port, pass --cacert, --cert and --key; otherwise see `oxkeeper doctor`";
            found.push(stop(
                "client port",
                format!("{server} {why}, so a new server could not be checked"),
                fix,
            ));
            String::new()
        }
    };
    found.extend(Srvr(&srvr).version().and_then(|version| release(version, config)));
    if Srvr(&srvr).mode() == Some("leader") {
        found.push(change(
            "leader",
            "this server leads, so the others elect a new leader and all clients reconnect",
            "swap the leader last",
        ));
    }
    let others = quorum::ask_others(site, config).await?;
    if !others.has_quorum {
        let what = format!("there is no quorum without this server: {}", others.summary);
        let fix =
            "start the others, name their client ports with --servers, or pass --allow-downtime";
        found.push(Finding { stops: !options.allow_downtime, ..stop("quorum", what, fix) });
    }
    // A member's log may be behind its tree, and it gets the rest from the leader. The start of an
    // epoch is no transaction.
    let is_alone = config.ensemble.membership.members.len() <= 1;
    Ok(Srvr(&srvr).zxid().filter(|zxid| is_alone && *zxid as u32 != 0))
}

fn lacks_multi_read_limit(config: &Config) -> bool {
    config.limits.multi_read_max_ops.is_none() || config.limits.multi_read_max_bytes.is_none()
}

fn release(version: &str, config: &Config) -> Option<Finding> {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse::<u32>().ok());
    let name = version.split('-').next().unwrap_or(version);
    Some(match (numbers.next()??, numbers.next()??) {
        (3, 10) if lacks_multi_read_limit(config) => change(
            "version",
            format!(
                "ZooKeeper {name} has default limits for a multiRead, and Oxkeeper applies only those that are set"
            ),
            "to keep them, set multiRead.maxOps=1000 and multiRead.maxResponseBytes=67108864",
        ),
        (3, 6..=10) => return None,
        (3, 5) => change(
            "version",
            format!("ZooKeeper {name} writes no digests, so the swap cannot compare the trees"),
            "none is needed; to have them compared, upgrade to 3.6 or later first",
        ),
        (..=3, ..5) => Finding {
            stops: config.is_distributed(),
            ..stop(
                "version",
                format!(
                    "ZooKeeper {name} is older than 3.5, the first release that is tested with Oxkeeper"
                ),
                "upgrade the ensemble to 3.5 or later first",
            )
        },
        _ => change(
            "version",
            format!(
                "ZooKeeper {name} is newer than 3.10, the last release that is tested with Oxkeeper"
            ),
            "try the swap on a test ensemble first",
        ),
    })
}
