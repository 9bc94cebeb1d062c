//! Compares a key with the name of a setting by their words, whatever their order, case and punctuation.

/// Words that people write for each other.
const SYNONYMS: [&[&str]; 12] = [
    &["ssl", "tls", "secure", "https", "encrypt", "encryption"],
    &["require", "need", "force", "enforce", "mandatory"],
    &["auth", "authn", "authenticate", "authentication"],
    &["verification", "verify", "validation", "validate", "check"],
    &["location", "path", "file", "dir", "directory", "folder"],
    &["address", "addr", "host", "ip", "bind", "bindaddress", "listen", "listenaddress"],
    &["whitelist", "allowlist", "allow"],
    &["4lw", "fourletterword"],
    &["ciphersuites", "ciphersuite", "cipher"],
    &["cert", "certificate"],
    &["quorum", "peer"],
    SWITCHES,
];
/// These may be added to any name.
const SWITCHES: &[&str] = &["enable", "disable", "use"];
const ENDINGS: [&str; 4] = ["", "s", "d", "ed"];
/// Longer than any name; bounds the search.
const LETTERS_MAX: usize = 64;

/// How far a key is from a name. The fields are in the order of their weight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Distance {
    is_partial: bool,
    synonyms: usize,
    missing: usize,
}

impl Distance {
    /// Words are both missing and replaced.
    pub fn is_far(self) -> bool {
        self.is_partial && self.synonyms > 0
    }
}

/// `None` unless `key` consists of most words of `name`, or of their synonyms.
pub fn distance(key: &str, name: &str) -> Option<Distance> {
    let key = Some(letters(key)).filter(|key| key.len() <= LETTERS_MAX)?;
    let words = words(name);
    // A number may be the free ending of a name.
    let distance = cover(key.trim_end_matches(|c: char| c.is_ascii_digit()), &words)?;
    let found = words.len() - distance.missing;
    (found >= 2 && found > distance.missing).then_some(distance)
}

pub fn letters(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// The best way to write `text` with `words`, each at most once.
fn cover(text: &str, words: &[String]) -> Option<Distance> {
    if text.is_empty() {
        return Some(Distance { is_partial: !words.is_empty(), synonyms: 0, missing: words.len() });
    }
    let rests = SWITCHES.iter().flat_map(|switch| after(text, switch));
    let mut ways = Vec::from_iter(rests.filter_map(|rest| cover(rest, words)));
    for (at, word) in words.iter().enumerate() {
        let alone = [word.strip_suffix('s').unwrap_or(word)];
        let group = SYNONYMS.into_iter().find(|group| group.contains(&word.as_str()));
        for written in group.unwrap_or(&alone) {
            for rest in after(text, written) {
                let others = [&words[..at], &words[at + 1..]].concat();
                let Some(mut way) = cover(rest, &others) else { continue };
                way.synonyms += usize::from(text.strip_prefix(word.as_str()) != Some(rest));
                ways.push(way);
            }
        }
    }
    ways.into_iter().min_by_key(|way| (way.missing, way.synonyms))
}

/// What follows each form of `word` that `text` begins with.
fn after<'a>(text: &'a str, word: &str) -> impl Iterator<Item = &'a str> {
    let rest = text.strip_prefix(word);
    ENDINGS.into_iter().filter_map(move |ending| rest?.strip_prefix(ending))
}

/// Splits at punctuation, and where a capital follows a small letter.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.replace("SASL", "Sasl").chars() {
        if letter.is_ascii_uppercase() && spaced.ends_with(|c: char| c.is_ascii_lowercase()) {
            spaced.push('.');
        }
        spaced.push(letter);
    }
    let spaced = spaced.to_ascii_lowercase().replace("enabled", "enable");
    spaced.split(['.', '_', '-']).map(str::to_owned).collect()
}
