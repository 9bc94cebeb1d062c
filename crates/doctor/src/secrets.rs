//! Keeps passwords out of what leaves the house.

/// What stands behind one of these is nobody else's business.
const MARKS: [&str; 8] = [
    "password",
    "passwd",
    "passphrase",
    "superdigest",
    "secret",
    "credential",
    "digest:",
    "super:",
];

/// The text with the rest of every line gone that names a secret.
pub(crate) fn remove(text: &str) -> String {
    text.lines().map(|line| clean(line) + "\n").collect()
}

/// Whether the value of a key is a secret.
pub(crate) fn is_named(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    MARKS.iter().any(|mark| key.contains(mark))
}

fn clean(line: &str) -> String {
    // Lower case letters of ASCII have the same place in the line.
    let lower = line.to_ascii_lowercase();
    let ends = MARKS.iter().filter_map(|mark| Some(lower.find(mark)? + mark.len()));
    match ends.min() {
        Some(end) if end < line.len() => format!("{}(removed)", &line[..end]),
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_go_and_the_rest_stays() {
        let text = "dataDir=/d\nssl.keyStore.password=hunter2\nx -Da.superDigest=super:abc= y\n";
        let clean = remove(text);
        assert_eq!(
            clean,
            "dataDir=/d\nssl.keyStore.password(removed)\nx -Da.superDigest(removed)\n"
        );
    }
}
