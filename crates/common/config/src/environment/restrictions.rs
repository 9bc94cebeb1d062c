//! The variables that close or restrict access. Each is honoured or stops the start, even if another
//! variable or a mounted file would win over it.

use std::path::Path;

use net::is_loopback;

use super::image::Image;
use super::settings::Entries;
use super::variables::parse_flag;
use super::{Variables, files, invalid, shown};
use crate::protection::foreign;
use crate::protection::table::{Kind, RESTRICTIONS, ip};
use crate::secrets::hide_in_text;
use crate::{Error, Origin, SystemProperties, keys, suggest};

const UNKNOWN: &str = "is unknown and seems to restrict access, so it is not ignored. Correct its \
                       name, or remove it";

/// A value that a variable gives to one of [`RESTRICTIONS`], other than the most open.
pub(super) struct Restriction {
    variable: String,
    key: &'static str,
    kind: Kind,
    pub(super) value: String,
}

impl Restriction {
    /// Fails for a value that cannot be read, because it may be meant to close something.
    pub(super) fn new(variable: &str, key: &str, value: &str) -> Result<Option<Self>, Error> {
        let Some(&(key, kind)) = RESTRICTIONS.iter().find(|(known, _)| *known == key) else {
            return Ok(None);
        };
        let value = match (kind, parse_flag(value)) {
            // The file would read `no` or `yes` as the default.
            (Kind::Levels(levels), Some(flag)) if levels.contains(&"true") => flag.to_string(),
            (Kind::Levels(levels), Some(false)) if levels.contains(&"off") => "off".to_owned(),
            _ => value.to_owned(),
        };
        if let Kind::Levels(levels) = kind
            && !value.is_empty()
            && !levels.iter().any(|it| it.eq_ignore_ascii_case(&value))
        {
            let (value, levels) = (shown(&value), levels.join(", "));
            let reason = format!("{key} cannot be {value}. Set it to one of {levels}");
            return Err(invalid(variable, reason));
        }
        let is_restrictive = kind.restricts(&value);
        Ok(is_restrictive.then(|| Restriction { variable: variable.to_owned(), key, kind, value }))
    }

    pub(super) fn is_of(&self, variable: &str, key: &str) -> bool {
        self.variable == variable && self.key == key
    }

    fn is_default_enough(&self) -> bool {
        // A container's default address is not that of the table.
        self.key != "admin.serverAddress"
            && keys::by_key(self.key).is_some_and(|spec| self.is_kept_by(spec.default))
    }

    /// Whether `other` is at least as strict.
    fn is_kept_by(&self, other: &str) -> bool {
        self.kind.is_kept(&self.value, other)
    }

    fn refuse(&self, cause: &str) -> Error {
        let Restriction { variable, key, value, .. } = self;
        let (value, cause) = (hide_in_text(value), hide_in_text(cause));
        let advice = if cause.contains(" #") {
            "A comment after a value is part of it; put it on its own line"
        } else {
            "Make them agree, or unset it"
        };
        invalid(variable, format!("it asks for {key}={value}, but {cause}. {advice}"))
    }
}

/// Stops the start if one variable opens what another one closes.
pub(super) fn check_variables(entries: &Entries) -> Result<(), Error> {
    for restriction in &entries.restrictions {
        if let Some(other) = entries.get(restriction.key).filter(|it| !restriction.is_kept_by(it)) {
            return Err(restriction.refuse(&format!("a variable that wins over it sets {other}")));
        }
    }
    Ok(())
}

/// Stops the start if an edit has removed a line that a variable closes something with.
pub(super) fn check_present(entries: &Entries) -> Result<(), Error> {
    let is_removed = |it: &&Restriction| {
        it.variable != "ZOO_SUPER_PASSWORD"
            && entries.get(it.key).is_none()
            && !it.is_default_enough()
    };
    let removed = entries.restrictions.iter().find(is_removed);
    removed.map_or(Ok(()), |it| Err(it.refuse("that line was removed from zoo.cfg")))
}

/// The options that add the restrictions to a mounted file. They cannot override its lines.
pub(super) fn options_for(file: &Path, entries: &Entries) -> Result<Vec<String>, Error> {
    let mut options = Vec::new();
    for restriction in &entries.restrictions {
        let (key, path) = (restriction.key, file.display());
        let Some(spec) = keys::by_key(key) else { continue };
        match (files::value_in(file, key), spec.property) {
            (Some(other), _) if restriction.is_kept_by(&other) => {}
            (Some(other), _) => {
                return Err(restriction.refuse(&format!("{path} wins over it and sets {other}")));
            }
            (None, _) if restriction.is_default_enough() => {}
            (None, Some(property)) => options.push(format!("-D{property}={}", restriction.value)),
            (None, None) => {
                return Err(restriction.refuse(&format!("{path} wins over it and lacks that key")));
            }
        }
    }
    Ok(options)
}

/// The restrictions among the `-D` flags. `options` gets those that the server would misread, such
/// as `no`, in its own words.
pub(super) fn of_flags(
    flags: &SystemProperties,
    options: &mut Vec<String>,
) -> Result<Vec<Restriction>, Error> {
    let mut found = Vec::new();
    for (name, flag) in flags.iter().filter(|(_, flag)| !flag.value.is_empty()) {
        let variable = match flag.origin {
            Origin::Environment(variable) => variable,
            _ => "KAFKA_OPTS or EXTRA_ARGS",
        };
        let Some(spec) = keys::by_property(name) else {
            let key = name.strip_prefix("zookeeper.").filter(|key| keys::by_key(key).is_none());
            key.into_iter().try_for_each(|key| refuse_if_mistyped(variable, key, &flag.value))?;
            continue;
        };
        if let Some(restriction) = Restriction::new(variable, spec.name(), &flag.value)? {
            if restriction.value != flag.value {
                options.push(format!("-D{name}={}", restriction.value));
            }
            found.push(restriction);
        }
    }
    Ok(found)
}

/// An image's default is nobody's choice, so a stricter flag wins over it.
pub(super) fn drop_more_open_defaults(flags: &[Restriction], entries: &mut Entries, image: Image) {
    for &(key, default) in image.defaults() {
        let is_chosen = entries.restrictions.iter().any(|it| it.key == key);
        if !is_chosen && flags.iter().any(|it| it.key == key && !it.is_kept_by(default)) {
            entries.list.retain(|(known, value)| known != key || value != default);
        }
    }
}

/// Stops the start if a restriction of a flag or a variable loses to the file or to another flag.
pub(super) fn check_winners(
    flags: &[Restriction],
    entries: &Entries,
    mounted: Option<&Path>,
    properties: &SystemProperties,
) -> Result<(), Error> {
    for restriction in flags.iter().chain(&entries.restrictions) {
        let key = restriction.key;
        let in_file = match mounted {
            Some(file) => files::value_in(file, key).map(|it| (file.display().to_string(), it)),
            None => entries.get(key).map(|it| ("a variable".to_owned(), it.to_owned())),
        };
        let in_flag = keys::by_key(key).and_then(|spec| properties.value(spec.property?));
        let winner = in_file.or(in_flag.map(|it| ("a -D property".to_owned(), it.to_owned())));
        if let Some((place, other)) = winner.filter(|(_, other)| !restriction.is_kept_by(other)) {
            return Err(restriction.refuse(&format!("{place} wins over it and sets {other}")));
        }
    }
    Ok(())
}

/// Stops the start for an unknown variable such as `ZOO_ADMIN_SERVER_ENABLED=false`.
pub(super) fn refuse_if_restrictive(variables: &Variables, name: &str) -> Result<(), Error> {
    let key = name.split_once('_').map_or(name, |(_, key)| key).replace('_', ".");
    if seems_restrictive(&key, variables.peek(name).unwrap_or_default()) {
        Err(invalid(name, format!("it {UNKNOWN}")))
    } else {
        Ok(())
    }
}

/// The same for an unknown key in a variable, such as `admin.enableserver=false`.
pub(super) fn refuse_if_mistyped(variable: &str, key: &str, value: &str) -> Result<(), Error> {
    let stem = key.strip_prefix("zookeeper.").unwrap_or(key);
    if !foreign::is_key(key) && seems_restrictive(stem, value) {
        Err(invalid(variable, format!("the key {} {UNKNOWN}", shown(key))))
    } else {
        Ok(())
    }
}

fn seems_restrictive(key: &str, value: &str) -> bool {
    let name = key.to_ascii_uppercase();
    let words = || name.split(['.', '_', '-']);
    let begins = |word: &str, starts: &[&str]| starts.iter().any(|start| word.starts_with(start));
    let has = |starts: &[&str]| words().any(|word| begins(word, starts));
    let is_disabled = value.to_ascii_lowercase().starts_with("disable");
    let turns_off = parse_flag(value).or(is_disabled.then_some(false)) == Some(has(&["DISABLE"]));
    let is_switch = has(&["ENABLE", "DISABLE", "ALLOW"])
        || words().all(|word| matches!(word, "ADMIN" | "SERVER" | "ADMINSERVER"));
    let is_address = is_loopback(value)
        || ip(value).map_or(has(&["ADMIN"]) && has(&["ADDR", "HOST"]), |ip| !ip.is_unspecified());
    let meant = suggest::key(key).and_then(|meant| Restriction::new("", meant, value).ok()?);
    has(&["ADMIN", "ANONYMOUS"]) && is_switch && turns_off
        || has(&["ADMIN", "PORT", "BIND", "LISTEN"]) && is_address
        || meant.is_some_and(|meant| !meant.is_default_enough())
}
