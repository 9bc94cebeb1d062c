//! Finds the setting that was meant by a name which the server does not read.

use super::table::Kind;
use super::words::{distance, letters};
use crate::keys::{self, KeySpec, Style};
use crate::suggest;

/// Names that are so long that fewer than half of their words identify them.
const SHORT_NAMES: [(&str, &str); 1] = [("requireSasl", "sessionRequireClientSASLAuth")];

/// The one security setting among the properties of the Java platform.
const JAAS_FILE: &str = "java.security.auth.login.config";
/// Without their prefix, these may well be flags of another program.
const COMMON_NAMES: [&str; 3] = ["oxkeeper.console", "oxkeeper.tls.dir", "oxkeeper.tls.mode"];

/// The setting that a key of the file stands for.
pub fn of_key(key: &str, value: &str) -> Option<&'static KeySpec> {
    /// Far longer than any name; bounds the work for a file that is no configuration.
    const KEY_MAX_BYTES: usize = 1000;
    if key.len() > KEY_MAX_BYTES {
        return None;
    }
    let key = key.trim_start_matches("-D");
    let key = after_prefix(key, "zookeeper").unwrap_or(key);
    let is_likely = |name: &&str| Kind::of(name).is_some() || suggest::is_slip(key, name);
    same_letters(key)
        .or_else(|| same_words(key, value))
        .or_else(|| suggest::key(key).filter(is_likely).and_then(keys::by_key))
        .or_else(|| longer_or_shorter(key, value))
}

/// The setting that a `-D` flag stands for. One without our prefixes may be another program's, so
/// resembling a setting is not enough.
pub fn of_flag(name: &str, value: &str) -> Option<&'static KeySpec> {
    let name = name.strip_prefix("org.apache.").unwrap_or(name);
    let has_prefix =
        |prefix: &&str| name.starts_with(prefix) || after_prefix(name, prefix).is_some();
    if ["zookeeper", "oxkeeper"].iter().any(has_prefix) || name.starts_with("zk.") {
        of_key(name, value)
    } else if suggest::is_slip(name, JAAS_FILE)
        || name.starts_with(JAAS_FILE)
        || distance(name, JAAS_FILE).is_some()
    {
        keys::by_property(JAAS_FILE)
    } else {
        same_letters(name)
            .filter(|spec| !COMMON_NAMES.contains(&spec.name()))
            .or_else(|| keys::by_key(name))
    }
}

/// The setting whose key ends `text`.
pub fn at_end(text: &str) -> Option<&'static KeySpec> {
    let text = text.trim_end().trim_end_matches(|c: char| c.is_ascii_digit());
    let found = keys::all().filter(|spec| text.ends_with(spec.name().trim_end_matches('*')));
    found.max_by_key(|spec| spec.name().len())
}

/// The name that ends `text`. It begins after a `-D`, or after a character that no name has.
pub fn last_name(text: &str) -> &str {
    let is_foreign = |c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c);
    let word =
        text.trim_end_matches([' ', '"', '\'']).rsplit(is_foreign).next().unwrap_or_default();
    word.rsplit_once("-D").map_or(word, |(_, name)| name)
}

/// What follows `prefix`, which may be mistyped after its first letter.
fn after_prefix<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    let (first, rest) = name.split_once(['.', '_'])?;
    let is_prefix = letters(first).starts_with(&prefix[..1]) && suggest::is_slip(first, prefix);
    is_prefix.then_some(rest)
}

fn same_letters(name: &str) -> Option<&'static KeySpec> {
    let bare =
        |name: &str| letters(name.trim_start_matches("zookeeper.").trim_start_matches("oxkeeper."));
    let wanted = bare(name);
    keys::all().find(|spec| bare(spec.name()) == wanted)
}

/// A far name counts only if it is a security setting that `value` fits.
fn same_words(key: &str, value: &str) -> Option<&'static KeySpec> {
    let fits = |spec: &KeySpec| Kind::of(spec.name()).is_some_and(|kind| kind.fits(value));
    let has_choice =
        |spec: &KeySpec| matches!(spec.style, Style::OneOf(all) if all.contains(&value));
    let short = SHORT_NAMES.iter().filter_map(|(short, name)| Some((*short, keys::by_key(name)?)));
    let names = keys::all().map(|spec| (spec.name(), spec)).chain(short);
    let alike = names.filter_map(|(name, spec)| Some((distance(key, name)?, spec)));
    let alike = alike.filter(|(distance, spec)| !distance.is_far() || fits(spec));
    alike.min_by_key(|(distance, spec)| (*distance, !has_choice(spec))).map(|(_, spec)| spec)
}

/// The setting that begins with `key`, or else the longest security setting that `key` contains and
/// `value` fits. The value keeps `ssl.quorum.provider=JDK` from meaning `sslQuorum`.
fn longer_or_shorter(key: &str, value: &str) -> Option<&'static KeySpec> {
    /// Fewer may be an ordinary word, such as "security".
    const LETTERS_MIN: usize = 10;
    let written = letters(key);
    let first_part = key.split('.').next()?;
    let is_begun = |spec: &&KeySpec| {
        written.len() >= LETTERS_MIN && letters(spec.name()).starts_with(&written)
    };
    let is_contained = |spec: &&KeySpec| {
        let name = letters(spec.name().trim_end_matches(".dir"));
        Kind::of(spec.name()).is_some_and(|kind| kind.fits(value))
            && (written.contains(&name) || suggest::is_slip(first_part, &name))
    };
    let contained = || keys::all().filter(is_contained).max_by_key(|spec| spec.name().len());
    keys::all().find(is_begun).or_else(contained)
}
