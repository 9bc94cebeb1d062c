//! The three images, as far as their defaults differ.

use std::path::{Path, PathBuf};

use super::Variables;
use super::volumes::{Volumes, has_data};

/// The image that a container was set up for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Image {
    Official,
    Bitnami,
    Confluent,
}

const ALL: [Image; 3] = [Image::Official, Image::Bitnami, Image::Confluent];

impl Image {
    /// Data and volumes count before variables: compose files often mix the variables of several
    /// images, and a wrong guess would start with an empty tree.
    pub(super) fn detect(variables: &Variables, volumes: &Volumes, root: &Path) -> Self {
        let named = Image::of_variables(variables);
        if variables.has("ZOO_DATA_DIR") {
            return named;
        }
        // Without ZOO_DATA_DIR, existing data corrects the guess, so a weaker hint is enough.
        let is_unnamed = named == Image::Official
            && !variables.has("ZOO_MY_ID")
            && !variables.has("ZOO_SERVERS");
        let named = if is_unnamed && variables.has("ALLOW_EMPTY_PASSWORD") {
            Image::Bitnami
        } else {
            named
        };
        let is_mounted = |image: &Image| {
            volumes.is_chosen_for(&root.join(image.volume()), &image.data_dir(root))
        };
        let candidates = || [named].into_iter().chain(ALL);
        let with_data = candidates().find(|image| has_data(&image.data_dir(root)));
        with_data.or_else(|| candidates().find(is_mounted)).unwrap_or(named)
    }

    pub(super) fn of_variables(variables: &Variables) -> Self {
        let has = |names: &[&str]| names.iter().any(|name| variables.has(name));
        let servers = variables.peek("ZOO_SERVERS");
        let bitnami = [
            "ALLOW_ANONYMOUS_LOGIN",
            "ZOO_ENABLE_AUTH",
            "ZOO_PORT_NUMBER",
            "ZOO_SERVER_ID",
            "ZOO_TLS_CLIENT_ENABLE",
        ];
        if has(&["ZOO_MY_ID"]) || servers.is_some_and(|list| list.contains('=')) {
            Image::Official
        } else if has(&bitnami) || servers.is_some() {
            Image::Bitnami
        } else if has(&["ZOOKEEPER_CLIENT_PORT", "ZOOKEEPER_SECURE_CLIENT_PORT"]) {
            Image::Confluent
        } else {
            Image::Official
        }
    }

    fn volume(self) -> &'static str {
        match self {
            Image::Official => "data",
            Image::Bitnami => "bitnami",
            Image::Confluent => "var/lib/zookeeper",
        }
    }

    pub(super) fn data_dir(self, root: &Path) -> PathBuf {
        root.join(match self {
            Image::Official => "data",
            Image::Bitnami => "bitnami/zookeeper/data",
            Image::Confluent => "var/lib/zookeeper/data",
        })
    }

    pub(super) fn data_log_dir(self, root: &Path) -> Option<PathBuf> {
        match self {
            Image::Official => Some(root.join("datalog")),
            Image::Bitnami => None,
            Image::Confluent => Some(root.join("var/lib/zookeeper/log")),
        }
    }

    /// The settings that differ from ZooKeeper's own defaults.
    pub(super) fn defaults(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Image::Official => &[("tickTime", "2000"), ("initLimit", "5"), ("syncLimit", "2")],
            Image::Bitnami => &[
                ("tickTime", "2000"),
                ("initLimit", "10"),
                ("syncLimit", "5"),
                ("maxSessionTimeout", "40000"),
                ("4lw.commands.whitelist", "srvr, mntr"),
            ],
            Image::Confluent => &[("initLimit", "10"), ("syncLimit", "5")],
        }
    }
}
