//! `oxkeeper migrate swap` and `rollback`: what is found, and the plan.

mod protections;
mod settings;
mod steps;
mod stored_access;
mod verify;

use std::cell::Cell;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use command_line::prompt::confirm;
use command_line::{Failure, FailureKind, Outcome};
use config::{Config, Ensemble};
use serde_json::json;

use self::settings::Settings;
use crate::SUPERVISOR_OPTIONS;
use crate::launch::Launch;
use crate::process::{Kind, Process};
use crate::record::{Commands, Record};
use crate::site::Site;
use crate::{SwitchOptions, check, quorum};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

struct Switch<'a> {
    site: &'a Site,
    config: Config,
    commands: Commands,
    /// `None` if no swap has noted it.
    java: Option<Launch>,
    oxkeeper: Launch,
    wanted: Kind,
    /// The configuration of the server that is replaced.
    earlier_file: PathBuf,
    /// The commands that are kept if these fail.
    noted_commands: Commands,
    is_interrupted: Cell<bool>,
}

pub(crate) async fn run(site: &Site, options: &SwitchOptions, wanted: Kind) -> Outcome {
    let output = site.output;
    let file = site.config_file.display();
    let earlier = wanted.other();
    // The server locks the data directory.
    let lock = File::open(&site.config_file)
        .map_err(|error| Failure::file("open", &site.config_file, &error))?;
    if matches!(lock.try_lock(), Err(TryLockError::WouldBlock)) {
        return Err(Failure::new(format!(
            "another `oxkeeper migrate` is working on {file}; wait for it"
        )));
    }
    // An interrupted run may have told it to stop.
    let stopping = site.running(earlier).filter(|_| site.is_unfinished());
    let began = Instant::now();
    while stopping.as_ref().is_some_and(Process::is_running) && began.elapsed() < EXIT_TIMEOUT {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let switch = Switch::new(site, options, wanted)?;
    let old = site.running(earlier);
    let new = site.running(wanted);
    if old.is_some() && new.is_some() {
        return Err(Failure::new(format!(
            "Java and Oxkeeper both run on {}; stop one of them",
            site.data_dir.display()
        )));
    }
    let timeout = options.options.timeout;
    if new.is_some() && !site.is_unfinished() {
        let state = switch.verify(wanted, &mut None, timeout).await?;
        return report(site, wanted, &format!("already, and {state}"), false);
    }
    let plan = switch.plan(options, wanted, old.as_ref(), new.is_some()).await?;
    if options.dry_run {
        return output
            .result(plan.join("\n"), &json!({ "plan": plan, "changed": false }))
            .map(|()| 0);
    }
    plan.iter().for_each(|step| output.note(step));
    if !options.yes {
        confirm(&format!("this replaces {} by {} for {file}", earlier.name(), wanted.name()))
            .await?;
        // The answer may have taken long.
        if old.is_some() {
            switch.require_protections().await?;
            switch.require_quorum(options).await?;
        }
    }
    switch.record(&switch.commands)?;
    site.remember();
    site.set_unfinished(true);
    let outcome = switch.replace(wanted, timeout).await;
    if outcome.is_err() {
        // The cause of the failure matters more than one of this.
        let _ = switch.record(&switch.noted_commands);
    }
    site.set_unfinished(false);
    report(site, wanted, &format!("now, and {}", outcome?), true)
}

fn report(site: &Site, kind: Kind, state: &str, is_changed: bool) -> Outcome {
    let mut text = format!("{} runs {} {state}.", kind.name(), site.config_file.display());
    if kind == Kind::Oxkeeper && is_changed {
        text += "\nWhatever starts Java at boot must start Oxkeeper from now on. `oxkeeper migrate rollback` goes back.";
    }
    let json = json!({ "config": site.config_file, "running": kind.name().to_lowercase(), "changed": is_changed });
    site.output.result(text, &json).map(|()| 0)
}

fn notes_or_refusal(findings: &[check::Finding]) -> Result<Vec<String>, Failure> {
    let stops = findings.iter().filter(|finding| finding.stops);
    let stops: Vec<_> = stops
        .map(|finding| format!("{}: {} (fix: {})", finding.topic, finding.what, finding.fix))
        .collect();
    if stops.is_empty() {
        Ok(findings.iter().map(|finding| format!("note: {}", finding.what)).collect())
    } else {
        Err(Failure::new(format!("nothing was changed, because of {}", stops.join("; "))))
    }
}

fn outdated_list(ensemble: &Ensemble, config_file: &Path) -> String {
    let file = ensemble.dynamic_config_file.as_deref().unwrap_or(config_file).display();
    let lines = ensemble.membership.to_lines();
    let mut text = format!(
        "nothing was changed, because Java would start with the outdated server list of {file}. \
         Replace that list with these lines, and run this again: {}",
        lines.join(" ")
    );
    if ensemble.unlisted_self.is_some() {
        text += ". This server is not among them, so keep its own line too, as an observer";
    }
    text
}

impl<'a> Switch<'a> {
    fn new(site: &'a Site, options: &SwitchOptions, wanted: Kind) -> Result<Self, Failure> {
        let launch = |kind| site.running(kind).map(|process| site.launch_of(&process)).transpose();
        let running_java = launch(Kind::Java)?;
        let running_own = launch(Kind::Oxkeeper)?;
        // A new swap replaces what an earlier one has noted.
        let record =
            if running_java.is_some() && !site.is_unfinished() { None } else { site.record()? };
        let (noted_java, noted_commands) =
            record.map(|record| (record.java, record.commands)).unzip();
        let java = running_java.or(noted_java);
        let oxkeeper = match running_own {
            Some(own) => Ok(Some(own)),
            None => java.as_ref().map(Launch::for_oxkeeper).transpose(),
        };
        let oxkeeper = oxkeeper.map_err(|error| Failure::new(error.to_string()))?;
        let oxkeeper = oxkeeper.ok_or_else(|| {
            Failure::new(format!("no server runs with {}, and no swap was begun. Start it, and run this as root or as its user", site.config_file.display()))
        })?;
        let noted_commands = noted_commands.unwrap_or_default();
        let commands = options.commands.clone().or(noted_commands.clone());
        let (config, _) = site.load(&site.config_file, &oxkeeper)?;
        let earlier_file = site.running(wanted.other()).and_then(|process| process.config());
        let earlier_file = earlier_file.unwrap_or(site.config_file.clone());
        let is_interrupted = Cell::new(false);
        Ok(Switch {
            site,
            config,
            commands,
            java,
            oxkeeper,
            wanted,
            earlier_file,
            noted_commands,
            is_interrupted,
        })
    }

    /// Those of the server that is replaced. They are read anew, because a server may rewrite its file.
    fn settings(&self) -> Settings {
        let launch =
            if self.wanted == Kind::Java { Some(&self.oxkeeper) } else { self.java.as_ref() };
        launch.map(|launch| Settings::of(&self.earlier_file, launch)).unwrap_or_default()
    }

    fn record(&self, commands: &Commands) -> Result<(), Failure> {
        let Some(java) = self.java.clone() else { return Ok(()) };
        Record::new(java, commands.clone()).write(&self.site.data_dir)
    }

    /// Refuses what could not be undone, or would stop the ensemble.
    async fn plan(
        &self,
        options: &SwitchOptions,
        wanted: Kind,
        old: Option<&Process>,
        is_started: bool,
    ) -> Result<Vec<String>, Failure> {
        let new_name = wanted.name();
        let old_name = wanted.other().name();
        if wanted == Kind::Java && self.config.ensemble.has_outdated_files {
            return Err(Failure::new(outdated_list(&self.config.ensemble, &self.site.config_file)));
        }
        if self.java.is_none() && self.commands.start(Kind::Java).is_none() {
            return Err(Failure::invalid(
                "no swap has noted how Java is started; pass --start-java COMMAND",
            ));
        }
        let mut plan = Vec::new();
        if let Some(name) =
            old.and_then(Process::supervisor).filter(|_| !self.commands.are_complete())
        {
            return Err(Failure::invalid(format!(
                "{name} runs the server; pass {SUPERVISOR_OPTIONS}"
            )));
        }
        match self.java.as_ref().filter(|_| !is_started) {
            Some(java) if wanted == Kind::Oxkeeper => {
                let findings = check::findings(self.site, old, java, &options.options).await?;
                plan.extend(notes_or_refusal(&findings)?);
            }
            Some(java) if self.commands.start(wanted).is_none() => {
                if let Some((_, reason)) = java.properties().unreadable_options() {
                    return Err(Failure::new(format!(
                        "nothing was changed, because Java would not start: {reason} with --start-java"
                    )));
                }
                let file =
                    java.directory.join(java.java_command().application.pop().unwrap_or_default());
                if let Some(lost) = self.settings().lost_in(&Settings::of(&file, java)) {
                    return Err(Failure::new(format!(
                        "nothing was changed, because Java would lose {lost}; pass --start-java with a command that has them"
                    )));
                }
            }
            _ => {}
        }
        if !is_started {
            plan.extend(self.require_protections().await?);
        }
        if let Some(old) = old {
            plan.push(format!("note: {}", self.require_quorum(options).await?));
            let how = self.commands.stop(old.kind).unwrap_or("SIGTERM");
            plan.push(format!("plan: stop {old_name}, process {}: {how}", old.pid));
        }
        let direct = format!(
            "as user {}, with the flags and variables that Java had",
            self.oxkeeper.user.uid
        );
        plan.extend((!is_started).then(|| {
            format!("plan: start {new_name}: {}", self.commands.start(wanted).unwrap_or(&direct))
        }));
        plan.push(format!(
            "plan: wait until it has caught up{}",
            if wanted == Kind::Oxkeeper { " with an equal digest" } else { "" }
        ));
        plan.push(format!("plan: if a step fails, start {old_name} again"));
        Ok(plan)
    }

    /// Refuses a rollback that would end a protection. Returns notes for the plan.
    async fn require_protections(&self) -> Result<Vec<String>, Failure> {
        if self.wanted != Kind::Java {
            return Ok(Vec::new());
        }
        // Under a supervisor, Oxkeeper may run with another file than the named one.
        let (config, mistakes) = self.site.load(&self.earlier_file, &self.oxkeeper)?;
        let is_as_noted = self.commands.start(Kind::Java) == self.noted_commands.start(Kind::Java);
        protections::require_kept(&config, self.java.as_ref().filter(|_| is_as_noted))?;
        if self.site.running(Kind::Oxkeeper).is_some() {
            let (server, _) = self.site.own_port(&config)?;
            protections::require_tls_kept(&config, &server).await?;
        }
        let mut notes = protections::notes(&config);
        for mistake in mistakes {
            notes.push(format!(
                "note: Java starts with this, but Oxkeeper would not start again: {mistake}"
            ));
        }
        Ok(notes)
    }

    async fn require_quorum(&self, options: &SwitchOptions) -> Result<String, Failure> {
        let others = quorum::ask_others(self.site, &self.config).await?;
        if others.has_quorum || options.options.allow_downtime {
            return Ok(others.summary);
        }
        let text = format!(
            "nothing was changed, because there is no quorum without this server: {}. Start the others, name \
             their client ports with --servers, or pass --allow-downtime",
            others.summary
        );
        Err(Failure::new(text).with_kind(FailureKind::NoQuorum))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_rollback_names_the_file_and_the_own_line() {
        let file = Path::new("zoo.cfg");
        let text = b"dataDir=/nonexistent\nclientPort=2181";
        let properties = config::SystemProperties::default();
        let mut ensemble = Config::from_bytes(file, text, &properties).unwrap().ensemble;
        let text = outdated_list(&ensemble, file);
        assert!(text.contains("of zoo.cfg.") && !text.contains("own line"), "{text}");
        ensemble.dynamic_config_file = Some("servers.cfg".into());
        let list = config::read_members(b"server.1=zk1:2888:3888").unwrap();
        ensemble.unlisted_self = list.members.into_values().next();
        let text = outdated_list(&ensemble, file);
        assert!(text.contains("of servers.cfg.") && text.contains("own line"), "{text}");
    }
}
