//! The settings of a server, from its file or as it has reported them.

use std::collections::BTreeMap;

use admin_types::settings::Report;

use super::{ConfigFile, DataFiles, Evidence, Server};
use crate::finding::{Problem, Severity};

/// The settings of one server.
#[derive(Clone, Copy)]
pub(crate) enum ServerSettings<'a> {
    File(&'a ConfigFile),
    Running(&'a Report),
}

impl<'a> ServerSettings<'a> {
    pub(crate) fn value(self, key: &str) -> Option<&'a str> {
        match self {
            Self::File(file) => file.value(key),
            Self::Running(report) => {
                let setting = report.settings.iter().find(|setting| setting.key == key)?;
                Some(&*setting.value).filter(|value| !value.is_empty())
            }
        }
    }

    pub(crate) fn number(self, key: &str) -> Option<i64> {
        match self {
            Self::File(file) => file.number(key),
            Self::Running(_) => self.value(key)?.parse().ok(),
        }
    }

    pub(crate) fn file(self) -> Option<&'a ConfigFile> {
        match self {
            Self::File(file) => Some(file),
            Self::Running(_) => None,
        }
    }

    pub(crate) fn data(self, evidence: &'a Evidence) -> Option<&'a DataFiles> {
        evidence.data_of(self.file()?)
    }

    pub(crate) fn is_member(self) -> bool {
        match self {
            Self::File(file) => file.is_member(),
            Self::Running(report) => report.server != 0,
        }
    }

    pub(crate) fn place(self, key: &str) -> String {
        match self {
            Self::File(file) => file.place(key),
            Self::Running(report) => name_of(report.server),
        }
    }

    /// A finding that ends once `key` is set to `good`.
    pub(crate) fn problem(
        self,
        evidence: &Evidence,
        weight: Severity,
        (key, good): (&str, &str),
        what: String,
    ) -> Problem {
        let installation = &evidence.installation;
        match self {
            Self::File(file) => {
                Problem::curable(weight, self.place(key), what, installation.set(file, key, good))
            }
            Self::Running(report) => {
                let show = format!("settings show {key} --member {}", report.server);
                let then = if config::keys::RELOADABLE.contains(&key) {
                    "run `oxkeeper settings reload`"
                } else {
                    "restart it"
                };
                Problem::new(weight, self.place(key), what, installation.oxkeeper(&show))
                    .fix(format!("Set {key}={good} on that server, and {then}."))
            }
        }
    }
}

/// How a finding names the server with this id.
pub(crate) fn name_of(id: i64) -> String {
    if id == 0 { "the server".to_owned() } else { format!("server {id}") }
}

impl Evidence {
    /// The settings of each server once: those of a file if there is one.
    pub(crate) fn server_settings(&self) -> impl Iterator<Item = ServerSettings<'_>> {
        let has_file = |report: &&Report| {
            let id = |file: &ConfigFile| file.server_id().filter(|_| file.is_member());
            self.configs.iter().any(|file| id(file).map_or(0, |id| id.0) == report.server)
        };
        let running = self.running_settings().filter(move |report| !has_file(report));
        self.configs.iter().map(ServerSettings::File).chain(running.map(ServerSettings::Running))
    }

    /// The running settings that the servers have reported.
    pub(crate) fn running_settings(&self) -> impl Iterator<Item = &Report> {
        self.reported.examination.reports.iter().map(|report| &report.settings)
    }

    /// The members whose running settings are unknown, by address or id, with the cause if one is known.
    pub(crate) fn unknown_settings(&self) -> BTreeMap<String, Option<&str>> {
        let missing = &self.reported.examination.missing;
        let is_known = |id: Option<i64>| {
            self.server_settings().any(|settings| match settings {
                ServerSettings::File(file) => id.is_none() || file.server_id().map(|it| it.0) == id,
                ServerSettings::Running(report) => report.server == id.unwrap_or(0),
            })
        };
        let running = self.servers.iter().filter(|server| server.is_zookeeper());
        let unknown = running.filter(|server| {
            !is_known(server.id()) && server.id().is_none_or(|id| !missing.contains_key(&id))
        });
        let missing = missing.iter().filter(|(id, _)| !is_known(Some(**id)));
        let named = missing.map(|(id, cause)| (name_of(*id), Some(cause.as_str())));
        let cause =
            |server: &Server| server.is_java().then_some("Apache ZooKeeper does not tell them");
        named.chain(unknown.map(|server| (server.address(), cause(server)))).collect()
    }
}
