//! Java's regular expressions and replacement texts.

use fancy_regex::{Captures, Regex};

use super::java_regex::translate;

/// A rule's pattern may match anywhere. The greedy prefix decides which place that is.
pub(crate) fn compile(pattern: &str) -> Result<Regex, String> {
    Regex::new(&format!("^.*(?:{}).*$", translate(pattern)?)).map_err(|error| error.to_string())
}

/// Fails where Java's `Matcher.replaceAll` would: on a `$` that names no group of the pattern.
pub(crate) fn check_template(template: &str, pattern: &Regex) -> Result<(), String> {
    let mut chars = template.chars();
    while let Some(c) = chars.next() {
        let is_valid = match c {
            '\\' => chars.next().is_some(),
            '$' => starts_with_group(chars.as_str(), pattern),
            _ => true,
        };
        if !is_valid {
            return Err(format!("{template:?} has a {c} that refers to nothing in its pattern"));
        }
    }
    Ok(())
}

fn starts_with_group(text: &str, pattern: &Regex) -> bool {
    if let Some((name, _)) = text.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
        return pattern.capture_names().any(|known| known == Some(name));
    }
    let digit = text.chars().next().and_then(|c| c.to_digit(10));
    digit.is_some_and(|digit| (digit as usize) < pattern.captures_len())
}

/// `$1`, `${name}` and backslashes, as in `Matcher.replaceAll`.
pub(crate) fn expand(template: &str, groups: Option<&Captures<'_, str>>) -> String {
    let Some(groups) = groups else { return template.to_owned() };
    let mut out = String::new();
    let mut chars = template.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\\' => out.extend(chars.next()),
            '$' if chars.next_if_eq(&'{').is_some() => {
                let name: String = chars.by_ref().take_while(|c| *c != '}').collect();
                out.extend(groups.name(&name).map(|group| group.as_str()));
            }
            '$' => {
                let mut number = None;
                // A further digit counts only if there is such a group.
                while let Some(digit) = chars.peek().and_then(|c| c.to_digit(10))
                    && let longer = number.unwrap_or(0) * 10 + digit as usize
                    && (number.is_none() || longer < groups.len())
                {
                    number = chars.next().map(|_| longer);
                }
                out.extend(number.and_then(|at| groups.get(at)).map(|group| group.as_str()));
            }
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_and_replacements_mean_what_they_mean_in_java() {
        for (pattern, template, expected) in [
            (r"\<id=([\w-.]+)\>", "x_$1", "x_a-b.c"),
            (r"\Q<>\E(?<what>(?!Max)\w+): (\d)", r"${what}_$20\$", "Count_70$"),
            (r"(x)?(\w)ount", "$1$2", "C"),
            (r"(Count):\h(\H)", "$1$2", "Count7"),
            (r"=(\V{3})", "$1", "a-b"),
            (r"a(\p{Punct})b.*c(\p{Punct}+)(\p{Lu})", "$1$2$3", "-><>C"),
            (r"Coun([t~~t:]+)", "$1", "t:"),
            (r"=([\Qa-c\E]+)", "$1", "a-"),
            (r"=([]a\-c]+)", "$1", "a-"),
            (r"(?ix) (count) :\s", "$1", "Count"),
            (r"(?x) (Count) :\ 7", "$1", "Count"),
            (r"((?i)c)(OUNT)?ount", "$1$2", "C"),
            (r">((?i)c)(OUNT)?", "$1$2", "C"),
        ] {
            let pattern = compile(pattern).unwrap();
            let groups = pattern.captures("d<id=a-b.c><>Count: 7").unwrap();
            assert_eq!(expand(template, groups.as_ref()), expected);
        }
    }

    #[test]
    fn what_would_mean_something_else_is_named() {
        for (pattern, named) in [
            (r"(?iU)\w+", "flag U"),
            (r"\011", r"\0"),
            (r"\p{InGreek}", "InGreek"),
            ("[[:digit:]]", "[:"),
            ("[+--]", "--"),
            ("(?x)[a b]", "flag x"),
        ] {
            assert!(compile(pattern).unwrap_err().contains(named), "{pattern}");
        }
    }
}
