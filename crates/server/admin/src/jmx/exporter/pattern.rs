//! Java's regular expressions and replacement texts.

use fancy_regex::{Captures, Regex, escape};

/// A rule's pattern may match anywhere. The greedy prefix decides which place that is.
pub(crate) fn compile(pattern: &str) -> Result<Regex, String> {
    Regex::new(&format!("^.*(?:{}).*$", translate(pattern))).map_err(|error| error.to_string())
}

/// Rewrites what means something else here than in Java.
fn translate(pattern: &str) -> String {
    let mut out = String::new();
    let mut rest = pattern;
    let mut is_in_class = false;
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        let Some(escaped) = rest.chars().next().filter(|_| c == '\\') else {
            is_in_class = c == '[' || is_in_class && c != ']';
            out.push(c);
            continue;
        };
        rest = &rest[escaped.len_utf8()..];
        // Java's classes are ASCII, which is also much faster to compile.
        let class = match escaped {
            'w' => "[0-9A-Za-z_]",
            'W' => "[^0-9A-Za-z_]",
            'd' => "[0-9]",
            'D' => "[^0-9]",
            _ => "",
        };
        match escaped {
            'Q' => {
                let (quoted, after) = rest.split_once("\\E").unwrap_or((rest, ""));
                out += &escape(quoted);
                rest = after;
            }
            '<' | '>' => out.push(escaped),
            _ if class.is_empty() => out.extend([c, escaped]),
            // In `[\w-.]`, the hyphen stands for itself.
            _ if is_in_class && rest.starts_with('-') => out += &format!("{class}\\"),
            _ => out += class,
        }
    }
    out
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
        ] {
            let pattern = compile(pattern).unwrap();
            let groups = pattern.captures("d<id=a-b.c><>Count: 7").unwrap();
            assert_eq!(expand(template, groups.as_ref()), expected);
        }
    }
}
