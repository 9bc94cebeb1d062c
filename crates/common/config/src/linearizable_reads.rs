//! `oxkeeper.linearizableReads`.

use crate::Error;
use crate::settings::Settings;

/// The roots of the subtrees whose reads are linearizable; `/` for true, none for false.
pub(crate) fn read(settings: Settings<'_>) -> Result<Vec<String>, Error> {
    let Some((name, text)) = settings.own_entry("oxkeeper.linearizableReads") else {
        return Ok(Vec::new());
    };
    parse(text).ok_or_else(|| {
        settings.unusable(
            &name,
            "must be true, false, or absolute paths with commas between them, such as /locks,/config",
        )
    })
}

fn parse(text: &str) -> Option<Vec<String>> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" => return Some(vec!["/".to_owned()]),
        "false" => return Some(Vec::new()),
        _ => {}
    }
    let root = |item: &str| {
        let path = item.strip_suffix('/').filter(|path| path.len() > 1).unwrap_or(item);
        // A wildcard, or a list with blanks in place of commas, would silently cover nothing.
        let is_misread = path.ends_with("/*") || path.contains(" /");
        (proto::path::is_valid(path) && !is_misread).then(|| path.to_owned())
    };
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(root).collect()
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_value_is_a_boolean_or_a_list_of_paths() {
        assert_eq!(parse(" True ").unwrap(), ["/"]);
        assert_eq!(parse("FALSE").unwrap(), [""; 0]);
        assert_eq!(parse("/Locks/, /a/b ,").unwrap(), ["/Locks", "/a/b"]);
        for wrong in ["yes", "locks", "/a,true", "/a//b", "/a/*", "/a /b", "//"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
