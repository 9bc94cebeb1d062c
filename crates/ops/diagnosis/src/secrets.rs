//! Redacts secrets from the support bundle and from findings.

/// Text after one of these markers is secret.
const MARKERS: [&str; 8] = [
    "password",
    "passwd",
    "passphrase",
    "superdigest",
    "secret",
    "credential",
    "digest:",
    "super:",
];

/// Redacts the rest of every line after a marker.
pub(crate) fn remove(text: &str) -> String {
    text.lines().map(|line| clean(line) + "\n").collect()
}

/// Whether the value of a key is a secret.
pub(crate) fn is_named(key: &str) -> bool {
    let lower = key.to_ascii_lowercase();
    config::secrets::is_secret(key) || MARKERS.iter().any(|mark| lower.contains(mark))
}

fn clean(line: &str) -> String {
    // ASCII lowercasing preserves byte offsets.
    let lower = line.to_ascii_lowercase();
    let ends = MARKERS.iter().filter_map(|mark| Some(lower.find(mark)? + mark.len()));
    match ends.min() {
        Some(end) if end < line.len() => format!("{}(removed)", &line[..end]),
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_secrets_are_redacted() {
        let text = "dataDir=/d\nssl.keyStore.password=hunter2\nx -Da.superDigest=super:abc= y\n";
        let clean = remove(text);
        assert_eq!(
            clean,
            "dataDir=/d\nssl.keyStore.password(removed)\nx -Da.superDigest(removed)\n"
        );
    }
}
