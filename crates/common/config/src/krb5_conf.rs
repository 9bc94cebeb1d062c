//! The parts of `krb5.conf` that authentication needs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bounded::Limit;

use crate::SystemProperties;

const FILE: &str = "java.security.krb5.conf";
const REALM: &str = "java.security.krb5.realm";
const KDCS: &str = "java.security.krb5.kdc";
/// The maximum nesting of includes.
const DEPTH_MAX: usize = 8;

/// The settings from `krb5.conf` and Java's Kerberos properties.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Krb5Conf {
    /// The realm of principals without one.
    pub default_realm: Option<String>,
    /// The allowed clock skew.
    pub clock_skew_seconds: Option<u64>,
    /// `allow_weak_crypto`: whether rc4-hmac may be used.
    pub allows_weak_crypto: bool,
    /// The KDCs of each realm, as `host` or `host:port`.
    pub kdcs: BTreeMap<String, Vec<String>>,
}

impl Krb5Conf {
    /// Reads the file that `java.security.krb5.conf` names, else /etc/krb5.conf. The properties
    /// `java.security.krb5.realm` and `java.security.krb5.kdc` override it. An unreadable file is
    /// ignored, as in Java.
    pub fn read(properties: &SystemProperties) -> Self {
        let value = |name| properties.value(name).filter(|value| !value.is_empty());
        let mut conf = Krb5Conf::default();
        let path = Path::new(value(FILE).unwrap_or("/etc/krb5.conf"));
        conf.add_file(path, &mut Position::default(), DEPTH_MAX);
        if let Some(realm) = value(REALM) {
            conf.default_realm = Some(realm.to_owned());
            if let Some(kdcs) = value(KDCS) {
                conf.kdcs.insert(realm.to_owned(), split_kdcs(kdcs));
            }
        }
        conf
    }

    /// The default realm; empty if there is none.
    pub fn realm(&self) -> &str {
        self.default_realm.as_deref().unwrap_or_default()
    }

    fn add_file(&mut self, path: &Path, position: &mut Position, depth: usize) {
        let Ok(bytes) = bounded::read(path, Limit::Config) else { return };
        for line in String::from_utf8_lossy(&bytes).lines().map(str::trim) {
            if let Some(depth) = depth.checked_sub(1)
                && let Some(files) = included(line)
            {
                files.iter().for_each(|file| self.add_file(file, position, depth));
            } else if let Some(section) = line.strip_prefix('[') {
                let section = section.trim_end_matches(']').to_owned();
                *position = Position { section, group: None };
            } else if line.starts_with('}') {
                position.group = None;
            } else if let Some((name, value)) = line.split_once('=') {
                self.add(position, name.trim_end(), value.trim().trim_matches('"'));
            }
        }
    }

    fn add(&mut self, position: &mut Position, name: &str, value: &str) {
        match (position.section.as_str(), &position.group, name) {
            (_, None, _) if value.starts_with('{') => position.group = Some(name.to_owned()),
            // The first one wins.
            ("libdefaults", None, "default_realm") => {
                self.default_realm.get_or_insert_with(|| value.to_owned());
            }
            ("libdefaults", None, "clockskew") => self.clock_skew_seconds = value.parse().ok(),
            ("libdefaults", None, "allow_weak_crypto") => {
                self.allows_weak_crypto = ["true", "yes"].contains(&&*value.to_ascii_lowercase());
            }
            ("realms", Some(realm), "kdc") => {
                self.kdcs.entry(realm.clone()).or_default().push(value.to_owned());
            }
            _ => {}
        }
    }
}

/// The parser's position in a file.
#[derive(Debug, Default)]
struct Position {
    section: String,
    /// The name of the enclosing braces.
    group: Option<String>,
}

/// The files that an `include` or `includedir` line names.
fn included(line: &str) -> Option<Vec<PathBuf>> {
    let Some(folder) = line.strip_prefix("includedir ") else {
        return Some(vec![line.strip_prefix("include ")?.trim().into()]);
    };
    let entries = fs::read_dir(folder.trim()).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    // Backup files of editors and package managers are skipped.
    let counts = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
        name.chars().all(is_plain) || (name.ends_with(".conf") && !name.starts_with('.'))
    };
    files.retain(counts);
    files.sort();
    Some(files)
}

/// Java separates KDCs by colons, which also precede ports.
fn split_kdcs(text: &str) -> Vec<String> {
    let mut kdcs: Vec<String> = Vec::new();
    for part in text.split(':') {
        match kdcs.last_mut() {
            Some(host) if part.parse::<u16>().is_ok() => *host = format!("{host}:{part}"),
            _ => kdcs.push(part.to_owned()),
        }
    }
    kdcs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn realms_and_kdcs_are_found_as_in_java() {
        let folder = tempfile::tempdir().unwrap();
        let (main, more) = (folder.path().join("krb5.conf"), folder.path().join("more.d"));
        let read = |text: &str, flags: &str| {
            fs::write(&main, text).unwrap();
            let file = format!("-D{FILE}={}", main.display());
            Krb5Conf::read(&SystemProperties::new(Some(flags), None, [file.as_str()]))
        };
        let text = "# default_realm = NO\n[realms]\n A.ORG = {\n  default_realm = NO\n  kdc = one\n  \
                    kdc = two:750\n }\n B.ORG = {\n kdc = three\n }\n[libdefaults]\n clockskew = 60\n  \
                    default_realm = A.ORG\n";
        let conf = read(text, "");
        assert_eq!(conf.default_realm.as_deref(), Some("A.ORG"));
        assert_eq!(conf.clock_skew_seconds, Some(60));
        assert_eq!(conf.kdcs["A.ORG"], ["one", "two:750"]);
        assert_eq!(conf.kdcs["B.ORG"], ["three"]);
        assert!(!conf.kdcs.contains_key("C.ORG"));
        let conf =
            read(text, "-Djava.security.krb5.realm=C.ORG -Djava.security.krb5.kdc=a:b:750:c");
        assert_eq!(conf.default_realm.as_deref(), Some("C.ORG"));
        assert_eq!(conf.kdcs["C.ORG"], ["a", "b:750", "c"]);

        fs::create_dir(&more).unwrap();
        fs::write(more.join("old.bak"), "[libdefaults]\ndefault_realm=NO").unwrap();
        fs::write(more.join("site"), "[libdefaults]\ndefault_realm=C.ORG").unwrap();
        let conf = read(&format!("includedir {}\n", more.display()), "");
        assert_eq!(conf.default_realm.as_deref(), Some("C.ORG"));
        // A file that includes itself does not loop.
        assert_eq!(read(&format!("include {}\n", main.display()), ""), Krb5Conf::default());
    }
}
