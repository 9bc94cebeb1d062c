//! A crate has one program of integration tests, and no test that its manifest hides from Cargo.

use std::collections::BTreeMap;

/// Checks the texts of the checkout, by their paths.
pub fn check(files: &BTreeMap<String, String>) -> Vec<String> {
    let mut breaches = Vec::new();
    let mut programs = BTreeMap::new();
    for (file, text) in files {
        let Some(stem) = file.strip_suffix(".rs") else { continue };
        let parts: Vec<&str> = stem.split('/').collect();
        let top = parts.iter().position(|part| ["src", "tests"].contains(part));
        let (Some(top), "crates") = (top, parts[0]) else { continue };
        let package = parts[..top].join("/");
        let place = &parts[top..];
        let has_line = |path: &str, wanted: &str| {
            let text = files.get(&format!("{package}/{path}"));
            text.is_some_and(|text| text.lines().any(|line| line == wanted))
        };
        let is_off = |setting: &str| has_line("Cargo.toml", &format!("{setting} = false"));
        let mut report = |what: String| breaches.push(format!("{file}: {what}"));
        match place {
            ["src", ..] if is_off("test") && text.contains("#[cfg(test)]") => {
                report("its tests do not run; remove `test = false` from Cargo.toml".into());
            }
            ["src", ..] if is_off("doctest") && has_example(text) => {
                report(
                    "its example is not tested; remove `doctest = false` from Cargo.toml".into(),
                );
            }
            ["tests", "main"] => {}
            ["tests", name] | ["tests", name, "mod" | "main"]
                if is_off("autotests") && !has_line("tests/main.rs", &format!("mod {name};")) =>
            {
                report(format!("its tests do not run; add `mod {name};` to tests/main.rs"));
            }
            ["tests", _] | ["tests", _, "main"] if !is_off("autotests") => {
                if let Some(first) = programs.insert(package.clone(), file) {
                    report(format!("is a second test program; merge it with {first}"));
                }
            }
            _ => {}
        }
    }
    breaches
}

/// Whether a doc comment has a block of Rust.
fn has_example(text: &str) -> bool {
    let languages = text
        .lines()
        .map(str::trim_start)
        .filter_map(|line| line.strip_prefix("/// ```").or_else(|| line.strip_prefix("//! ```")));
    // Every second fence closes a block.
    languages.step_by(2).any(|language| !["text", "json", "sh", "toml"].contains(&language))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_tests_and_second_programs_are_found() {
        let files = [
            ("a/Cargo.toml", "autotests = false\ntest = false\ndoctest = false"),
            ("a/src/diagram.rs", "/// ```text\n/// ```"),
            ("a/src/example.rs", "/// ```\n/// ```"),
            ("a/src/unit.rs", "#[cfg(test)]"),
            ("a/tests/forgotten.rs", ""),
            ("a/tests/listed/mod.rs", ""),
            ("a/tests/main.rs", "mod listed;"),
            ("layer/b/tests/first/main.rs", ""),
            ("layer/b/tests/second.rs", ""),
        ];
        let files = files.map(|(path, text)| (format!("crates/{path}"), text.to_owned()));
        let breaches = check(&files.into());
        let expected = ["example.rs:", "unit.rs:", "forgotten.rs:", "second.rs:"];
        assert_eq!(breaches.len(), expected.len(), "{breaches:?}");
        assert!(breaches.iter().zip(expected).all(|(breach, name)| breach.contains(name)));
    }
}
