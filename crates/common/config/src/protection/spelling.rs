//! Finds the setting that was meant by a name which the server does not read.

use crate::keys::{self, KeySpec};
use crate::suggest;

/// The one security setting among the properties of the Java platform.
const JAAS_FILE: &str = "java.security.auth.login.config";

/// The setting that a key of the file stands for.
pub fn of_key(key: &str) -> Option<&'static KeySpec> {
    let key = key.trim_start_matches("-D");
    let key = without_prefix(key).unwrap_or(key);
    let of_folder =
        || keys::by_key("oxkeeper.tls.dir").filter(|_| letters(key).starts_with("oxkeepertls"));
    same_letters(key)
        .or_else(|| keys::all().find(|spec| has_same_words(key, spec.name())))
        .or_else(|| suggest::key(key).and_then(keys::by_key))
        .or_else(|| provider(key))
        .or_else(|| shortened(key))
        .or_else(of_folder)
}

/// The setting that a `-D` flag stands for. One without our prefixes may be another program's, so
/// resembling a setting is not enough.
pub fn of_flag(name: &str) -> Option<&'static KeySpec> {
    if without_prefix(name).is_some() || name.starts_with("oxkeeper.") {
        of_key(name)
    } else if suggest::is_slip(name, JAAS_FILE) {
        keys::by_property(JAAS_FILE)
    } else {
        same_letters(name).or_else(|| keys::by_key(name))
    }
}

/// What follows `zookeeper.`, which may be mistyped itself.
fn without_prefix(name: &str) -> Option<&str> {
    let (first, rest) = name.split_once(['.', '_'])?;
    let is_prefix = first.starts_with(['z', 'Z']) && suggest::is_slip(first, "zookeeper");
    is_prefix.then_some(rest)
}

fn same_letters(name: &str) -> Option<&'static KeySpec> {
    let wanted = letters(name);
    keys::all().find(|spec| letters(spec.name().trim_start_matches("zookeeper.")) == wanted)
}

/// The setting that begins with `key`, as with `ssl.ciphers`.
fn shortened(key: &str) -> Option<&'static KeySpec> {
    /// Fewer may be an ordinary word, such as "security".
    const LETTERS_MIN: usize = 10;
    let start = Some(letters(key)).filter(|start| start.len() >= LETTERS_MIN)?;
    keys::all().find(|spec| letters(spec.name()).starts_with(&start))
}

fn letters(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// The ending of `authProvider.*` is free, and must not count as a difference.
fn provider(key: &str) -> Option<&'static KeySpec> {
    let (stem, _) = key.rsplit_once('.')?;
    keys::by_key("authProvider.*").filter(|_| suggest::is_slip(stem, "authProvider"))
}

/// Whether `key` has the words of `name` in any order. One may be missing, and "enable" added.
fn has_same_words(key: &str, name: &str) -> bool {
    let mut missing = words(name);
    let mut found = 0;
    for word in words(key) {
        match missing.iter().position(|known| *known == word) {
            Some(at) => {
                missing.remove(at);
                found += 1;
            }
            None if word == "enable" => {}
            None => return false,
        }
    }
    found >= 2 && missing.len() <= 1
}

/// Splits at punctuation, and where a capital follows a small letter.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && spaced.ends_with(|c: char| c.is_ascii_lowercase()) {
            spaced.push('.');
        }
        spaced.push(letter);
    }
    let spaced = spaced.to_ascii_lowercase().replace("enabled", "enable");
    spaced.split(['.', '_', '-']).map(str::to_owned).collect()
}
