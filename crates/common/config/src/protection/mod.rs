//! Mistakes in security settings: a bad value, or a name that is mistyped or in the wrong place.
//!
//! Each stops the start, unless the server is as strict anyway as the line asks for. A value that
//! cannot be read asks for the strictest, and so does an empty one for a switch that restricts access.

pub mod foreign;
mod spelling;
pub mod table;
mod words;
mod written;

use std::collections::BTreeSet;

use self::table::{Kind, meant_level};
use self::written::Line;
pub use self::written::Written;
use crate::environment::variables::parse_flag;
use crate::keys::{self, KeySpec, Style};
use crate::{Error, Origin, secrets, sections, suggest, values};

/// Adds all mistakes to the result of loading, so that one attempt shows them.
pub fn check<T>(written: &Written, loaded: Result<T, Error>) -> Result<T, Error> {
    let mut errors = mistakes(written);
    if let Err(first) = &loaded {
        errors.extend(written.lines().iter().filter_map(|line| further_refusal(line, first)));
    }
    if errors.is_empty() {
        return loaded;
    }
    errors.extend(loaded.err());
    Err(Error::Several(errors))
}

/// The mistakes that Java starts with.
pub fn mistakes(written: &Written) -> Vec<Error> {
    let mistake = |line: &Line| {
        let own = match line.spec {
            Some(spec) => bad_value(line, spec),
            None => unread_name(line, written),
        };
        own.or_else(|| setting_inside(&line.value, &line.origin, written))
    };
    // These begin a comment in other formats, and have that effect here too.
    let is_meant = |line: &&Line| !line.name.starts_with([';', '/']);
    let in_lines = written.lines().iter().filter(is_meant).filter_map(mistake);
    let words = written.other_words().iter();
    let in_words = words.filter_map(|(word, at)| setting_inside(word, at, written));
    // The value of a flag is among both.
    let mut said = BTreeSet::new();
    in_lines.chain(in_words).filter(|error| said.insert(error.to_string())).collect()
}

/// Whether loading itself refuses a bad value.
fn is_parsed_strictly(spec: &KeySpec) -> bool {
    spec.style == Style::StrictBool || spec.name() == "oxkeeper.tls.mode"
}

/// A value that loading would refuse too, had it not ended at `first`.
fn further_refusal(line: &Line, first: &Error) -> Option<Error> {
    let spec = line.spec.filter(|spec| is_parsed_strictly(spec))?;
    let Kind::Levels(levels) = Kind::of(spec.name())? else { return None };
    let is_first = matches!(first, Error::Value { origin, .. } | Error::Unusable { origin, .. } if *origin == line.origin);
    let is_bad = exact_level(levels, &line.value).is_none();
    (is_bad && !is_first).then(|| must_be(line, &levels.join(" or ")))
}

impl KeySpec {
    /// Whether it is a security switch that a bad value would leave open, and so stops the start.
    pub fn is_strict_protection(&self) -> bool {
        matches!(Kind::of(self.name()), Some(Kind::Levels(levels)) if read_as(self, "?") != levels[0])
    }
}

fn bad_value(line: &Line, spec: &KeySpec) -> Option<Error> {
    let allowed = match Kind::of(spec.name())? {
        _ if is_parsed_strictly(spec) || is_left_unset(line, spec) => return None,
        Kind::Levels(levels) => {
            let asked = asked_level(levels, &line.value);
            if Kind::Levels(levels).is_kept(asked, read_as(spec, &line.value)) {
                return None;
            }
            levels.join(" or ")
        }
        _ if has_flag_inside(&line.value) => "separated from the next flag".to_owned(),
        _ if spec.name() == "authProvider.*" => return unknown_provider(line),
        _ => return None,
    };
    Some(must_be(line, &allowed))
}

fn has_flag_inside(value: &str) -> bool {
    value.split_once('=').is_some_and(|(before, _)| ends_with_flag(before))
}

fn ends_with_flag(text: &str) -> bool {
    text.strip_suffix(spelling::last_name(text)).is_some_and(|before| before.ends_with("-D"))
}

/// An empty restriction may come from a template with an unset variable.
fn is_left_unset(line: &Line, spec: &KeySpec) -> bool {
    line.value.is_empty()
        && !line.is_bare
        && table::RESTRICTIONS.iter().all(|(key, _)| *key != spec.name())
}

fn must_be(line: &Line, allowed: &str) -> Error {
    let mut reason = format!("must be {allowed}; a security setting is never guessed");
    if line.value.contains('#') {
        reason += ". A comment after a value is part of it; put it on its own line";
    }
    Error::Value {
        origin: line.origin.clone(),
        key: line.name.clone(),
        value: secrets::hide_in_text(&line.value).into_owned(),
        reason,
    }
}

fn asked_level(levels: &[&'static str], value: &str) -> &'static str {
    meant_level(levels, value).unwrap_or(levels[0])
}

fn exact_level(levels: &[&'static str], value: &str) -> Option<&'static str> {
    levels.iter().copied().find(|level| level.eq_ignore_ascii_case(value.trim()))
}

/// The value that the server acts on if a setting has this text.
fn read_as<'a>(spec: &KeySpec, text: &'a str) -> &'a str {
    let Some(Kind::Levels(levels)) = Kind::of(spec.name()) else { return text };
    let fails_closed = spec.stays_on()
        || matches!(spec.name(), "oxkeeper.console" | "oxkeeper.admin.superUserOnly");
    match spec.style {
        _ if fails_closed => exact_level(levels, text).unwrap_or(levels[0]),
        Style::Word(word) if !text.eq_ignore_ascii_case(word) => spec.default,
        Style::ExactWord(word) if text != word => spec.default,
        Style::Bool | Style::BoolTrue if !values::lenient_bool(text) => "false",
        Style::OneOf(_) if text.is_empty() => spec.default,
        _ => text,
    }
}

/// Refuses a class that is not built in.
fn unknown_provider(line: &Line) -> Option<Error> {
    if line.value.is_empty() || sections::PROVIDERS.iter().any(|(class, _)| *class == line.value) {
        return None;
    }
    Some(match mistyped_provider(&line.value) {
        Some(meant) => must_be(line, meant),
        None => Error::PlugIn {
            origin: line.origin.clone(),
            key: line.name.clone(),
            class: line.value.clone(),
        },
    })
}

/// The built-in class that `value` nearly is.
fn mistyped_provider(value: &str) -> Option<&'static str> {
    let classes = sections::PROVIDERS.map(|(class, _)| class);
    let bare = value.split_whitespace().next()?.trim_matches(['"', '\'']);
    let (package, name) = bare.rsplit_once('.').unwrap_or(("", bare));
    let is_foreign = !package.is_empty() && !package.starts_with("org.apache.zookeeper");
    let ending = format!(".{}", name.to_lowercase());
    classes.into_iter().find(|class| {
        suggest::is_slip(bare, class)
            || bare.starts_with(class)
            || !is_foreign && class.to_lowercase().ends_with(&ending)
    })
}

/// A setting that has become part of other text, as after `export`, a missing line break or blank,
/// or a damaged `-D`.
fn setting_inside(text: &str, origin: &Origin, written: &Written) -> Option<Error> {
    const SEPARATORS: [char; 2] = ['=', ':'];
    let is_in_file = matches!(origin, Origin::File { .. });
    let text = if is_in_file { text.split('#').next()? } else { text };
    // In a flag, a bare name may be part of another program's options.
    let is_ours = |before: &str| {
        is_in_file || ["keeper.", "java.security."].iter().any(|prefix| before.contains(prefix))
    };
    // A value may contain separators too, as an IPv6 address does.
    text.match_indices(SEPARATORS).find_map(|(at, separator)| {
        let before = text[..at].rsplit(SEPARATORS).next()?;
        let value = text[at + 1..].split_whitespace().next()?;
        let name = spelling::last_name(before);
        let spec = match spelling::at_end(before).filter(|_| is_ours(before)) {
            Some(exact) => exact,
            // A host may be named like a setting, and a colon follows it.
            None if separator == ":" => return None,
            None if ends_with_flag(before) => spelling::of_flag(name, value)?,
            None if is_in_file => spelling::of_key(name, value)?,
            None if is_ours(name) => spelling::of_flag(name, value)?,
            None => return None,
        };
        let inner = Line {
            name: example_name(spec.name()),
            value: value.to_owned(),
            origin: origin.clone(),
            spec: None,
            is_bare: false,
        };
        let right = right_name(&inner, written)?;
        let meant = if right == inner.name {
            format!("{right} at the start of its own line")
        } else if right.starts_with("-D") && !inner.is_in_file() {
            format!("{right}, after a blank and with a plain hyphen")
        } else {
            right
        };
        Some(Error::Name { origin: inner.origin, key: inner.name, meant })
    })
}

fn unread_name(line: &Line, written: &Written) -> Option<Error> {
    // The folder's authorities would silently take the place of a trust store that was meant.
    let hides_trust_store =
        written.has_tls_dir() && line.name.to_lowercase().ends_with("truststore.location");
    if foreign::is_key(&line.name) && !hides_trust_store {
        return None;
    }
    let meant = right_name(line, written)?;
    Some(Error::Name { origin: line.origin.clone(), key: line.name.clone(), meant })
}

/// A name that can be copied, also of a key with a free ending.
fn example_name(name: &str) -> String {
    name.replace('*', "1")
}

/// What to write instead of an unread name, if a protection is lost by it.
fn right_name(line: &Line, written: &Written) -> Option<String> {
    let mut meant = if line.is_in_file() {
        spelling::of_key(&line.name, &line.value)
    } else {
        spelling::of_flag(&line.name, &line.value)
    }?;
    // Without the folder, no mode protects anything.
    if meant.name() == "oxkeeper.tls.mode" && !written.has_tls_dir() {
        meant = keys::by_key("oxkeeper.tls.dir")?;
    }
    // Widely copied flags and lines are for ports that this server does not open.
    let is_copied = !line.is_in_file() || line.name.strip_prefix("zookeeper.") == meant.key;
    if is_copied && !written.opens_port_of(meant) {
        return None;
    }
    let kind = Kind::of(meant.name())?;
    let asked = match kind {
        Kind::Levels(levels) if line.name.to_lowercase().contains("disable") => {
            let opposite = parse_flag(&line.value).map(|is_on| (!is_on).to_string());
            asked_level(levels, &opposite.unwrap_or_default())
        }
        Kind::Levels(levels) => asked_level(levels, &line.value),
        // Such a value shows that another setting was meant.
        Kind::Address if line.value.parse::<u16>().is_ok() => return None,
        _ if values::strict_bool(&line.value)
            .is_some_and(|is_on| !is_on || !line.name.contains("oxkeeper")) =>
        {
            return None;
        }
        _ => &line.value,
    };
    let is_kept = |text: &&str| kind.is_kept(asked, read_as(meant, text));
    if !kind.restricts(asked) || written.values_of(meant).iter().any(is_kept) {
        return None;
    }
    let right = match (meant.key, meant.property) {
        (Some(key), _) if line.is_in_file() => key.to_owned(),
        (_, Some(property)) => format!("-D{property} in SERVER_JVMFLAGS"),
        (_, None) => format!("{} in the configuration file", meant.name()),
    };
    Some(example_name(&right))
}
