//! The lines of the file and the `-D` flags as one list, also of a configuration that does not load.

use std::collections::BTreeSet;
use std::path::Path;

use super::spelling::last_name;
use crate::keys::{self, KeySpec, Status};
use crate::{AuthProvider, Config, Origin, Properties, SystemProperties, sections, values};

/// A line of the file, or a flag.
pub struct Line {
    pub name: String,
    pub value: String,
    pub origin: Origin,
    /// The setting that it sets; `None` if the server does not read this name in this place.
    pub spec: Option<&'static KeySpec>,
    /// Whether it is a name without `=`, which a person reads as a switch that is on.
    pub is_bare: bool,
}

/// What the operator has written, without the flags that the file overrides.
pub struct Written {
    lines: Vec<Line>,
    /// All JVM options; of a well-formed `-D` flag only the value.
    other_words: Vec<(String, Origin)>,
    /// The defaults that follow from other settings, by their keys.
    implied: Vec<(&'static str, String)>,
    /// Whether the server opens the quorum ports, or may do so.
    is_member: bool,
    /// Whether the server accepts TLS from clients, or may do so.
    has_tls_clients: bool,
}

impl Line {
    pub fn is_in_file(&self) -> bool {
        matches!(self.origin, Origin::File { .. })
    }
}

impl Written {
    pub fn new(
        file: Option<(&Path, &str, &Properties)>,
        flags: &SystemProperties,
        loaded: Option<&Config>,
    ) -> Self {
        let mut lines =
            file.map(|(path, text, file)| lines_of(path, text, file)).unwrap_or_default();
        for (name, flag) in flags.iter().chain(flags.jvm_properties()) {
            let key = name.strip_prefix("zookeeper.").unwrap_or(name);
            // Only Java's test controller reads zookeeper.clientPortAddress.
            let spec = keys::by_property(name).filter(|_| key != "clientPortAddress");
            let overrides =
                |line: &Line| line.is_in_file() && line.spec == spec && line.name == key;
            let origin = flag.origin.clone();
            if !lines.iter().any(overrides) {
                lines.push(Line {
                    name: name.to_owned(),
                    value: flag.value.clone(),
                    origin,
                    spec,
                    is_bare: flags.is_bare(name),
                });
            }
        }
        let options = flags.options().iter();
        let other_words = options
            .map(|(option, origin)| (without_name(option).to_owned(), origin.clone()))
            .collect();
        Written {
            is_member: loaded.map_or_else(|| has_server_list(&lines), Config::is_distributed),
            has_tls_clients: loaded.is_none_or(|it| it.has_client_tls() || it.admin.has_https()),
            implied: loaded.map(implied).unwrap_or_default(),
            lines,
            other_words,
        }
    }

    pub fn other_words(&self) -> &[(String, Origin)] {
        &self.other_words
    }

    pub fn lines(&self) -> &[Line] {
        &self.lines
    }

    /// The value of a setting, or its default. A name with a free ending may have several.
    pub fn values_of(&self, spec: &KeySpec) -> Vec<&str> {
        let lines = self.lines.iter().filter(|line| line.spec == Some(spec));
        let implied = self.implied.iter().filter(|(key, _)| *key == spec.name());
        let values: Vec<&str> =
            lines.map(|line| &*line.value).chain(implied.map(|(_, value)| &**value)).collect();
        if values.is_empty() { vec![spec.default] } else { values }
    }

    pub fn has_tls_dir(&self) -> bool {
        self.lines.iter().any(|line| line.spec.is_some_and(|it| it.name() == "oxkeeper.tls.dir"))
    }

    /// False for a setting of the quorum ports or of TLS clients, if the server has none.
    pub fn opens_port_of(&self, spec: &KeySpec) -> bool {
        if spec.status == Status::Member {
            return self.is_member;
        }
        let is_for_tls_clients =
            spec.name().starts_with("ssl.") && !spec.name().starts_with("ssl.quorum.");
        !is_for_tls_clients || self.has_tls_clients
    }
}

fn has_server_list(lines: &[Line]) -> bool {
    let mut names = lines.iter().filter_map(|line| line.spec?.key);
    names.any(|name| matches!(name, "server.N" | "dynamicConfigFile"))
}

fn without_name(option: &str) -> &str {
    match option.strip_prefix("-D").and_then(|flag| flag.split_once('=')) {
        Some((name, value)) if last_name(name) == name => value,
        _ => option,
    }
}

fn lines_of(path: &Path, text: &str, file: &Properties) -> Vec<Line> {
    let texts: BTreeSet<&str> = text.lines().map(str::trim).collect();
    let lines = file.iter().map(|entry| {
        let key = values::trim(&entry.key);
        Line {
            name: key.to_owned(),
            value: values::trim(&entry.value).to_owned(),
            origin: Origin::File { path: path.to_owned(), line: entry.line },
            // That pattern would cover every mistyped key of the provider.
            spec: keys::by_key(key).filter(|spec| spec.key != Some("metricsProvider.*")),
            is_bare: texts.contains(key),
        }
    });
    lines.collect()
}

fn implied(config: &Config) -> Vec<(&'static str, String)> {
    let tls = &config.ensemble.tls;
    let mut implied = vec![
        ("sslQuorum", tls.enabled.to_string()),
        ("portUnification", tls.port_unification.to_string()),
        ("sslQuorumReloadCertFiles", tls.reload_cert_files.to_string()),
        ("oxkeeper.console", config.admin.console.mode.name().to_owned()),
    ];
    if let Some(schemes) = &config.auth.enforced_schemes {
        implied.push(("enforce.auth.schemes", schemes.join(",")));
        implied.push(("sessionRequireClientSASLAuth", (schemes == &["sasl"]).to_string()));
    }
    for (class, provider) in sections::PROVIDERS {
        if matches!(provider, AuthProvider::Ip | AuthProvider::Digest) {
            implied.push(("authProvider.*", class.to_owned()));
        }
    }
    for (name, property) in config.properties.iter() {
        if let Some(spec) = keys::by_property(name).filter(|_| property.origin == Origin::BuiltIn) {
            implied.push((spec.name(), property.value.clone()));
        }
    }
    implied
}
