//! Translates Java's regular expressions into those of `fancy_regex`.
//!
//! Invariant: an escape or a flag passes only if it is listed here as meaning the same. Any other is
//! an error that names it.

const POSIX_CLASSES: [&str; 13] = [
    "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank",
    "Cntrl", "XDigit", "Space",
];

pub(super) fn translate(pattern: &str) -> Result<String, String> {
    let mut translator = Translator { rest: pattern, ..Translator::default() };
    while let Some(c) = translator.next() {
        translator.character(c)?;
    }
    Ok(translator.out)
}

#[derive(Default)]
struct Translator<'a> {
    rest: &'a str,
    out: String,
    /// How many character classes are open.
    class_depth: usize,
    /// Whether the flag `x` has occurred.
    has_comments: bool,
}

impl Translator<'_> {
    fn next(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn skip(&mut self, c: char) -> bool {
        self.rest.starts_with(c) && self.next().is_some()
    }

    fn character(&mut self, c: char) -> Result<(), String> {
        let is_in_class = self.class_depth > 0;
        match c {
            '\\' => self.escape()?,
            // Java reads `[[:alpha:]]` as a list of letters.
            '[' if is_in_class && self.rest.starts_with(':') => {
                return Err(unsupported("[: in a class"));
            }
            '[' => self.open_class(),
            ']' if is_in_class => {
                self.class_depth -= 1;
                self.out.push(c);
            }
            // Java has no operators `~~` and `--`.
            '~' if is_in_class => self.literal(c),
            '-' if is_in_class && self.rest.starts_with('-') => {
                return Err(unsupported("-- in a class"));
            }
            '(' if !is_in_class => self.open_group()?,
            _ if self.has_comments && (c == '#' || is_in_class && c.is_whitespace()) => {
                return Err(unsupported("the flag x with a comment, or with a blank in a class"));
            }
            _ => self.out.push(c),
        }
        Ok(())
    }

    fn literal(&mut self, c: char) {
        self.out += &format!(r"\x{{{:x}}}", u32::from(c));
    }

    fn open_class(&mut self) {
        self.class_depth += 1;
        self.out.push('[');
        if self.skip('^') {
            self.out.push('^');
        }
        if self.skip(']') {
            self.literal(']');
        }
    }

    fn open_group(&mut self) -> Result<(), String> {
        self.out.push('(');
        let flags = self.rest.strip_prefix('?').unwrap_or_default().chars();
        for flag in flags.take_while(|c| c.is_ascii_alphabetic() || *c == '-') {
            match flag {
                'i' | 'm' | 's' | 'u' | '-' => {}
                'x' => self.has_comments = true,
                _ => return Err(unsupported(&format!("the flag {flag}"))),
            }
        }
        Ok(())
    }

    fn escape(&mut self) -> Result<(), String> {
        let c = self.next().ok_or("its pattern ends with a backslash")?;
        let is_negated = c.is_ascii_uppercase();
        match c {
            // Java's classes are ASCII, which is also much faster to compile.
            'w' | 'W' => self.class("0-9A-Za-z_", is_negated),
            'd' | 'D' => self.class("0-9", is_negated),
            's' | 'S' => self.class("[:space:]", is_negated),
            'h' | 'H' => self.class(r"\t\p{Zs}\x{180e}", is_negated),
            'v' | 'V' => self.class(r"\n-\r\x{85}\x{2028}\x{2029}", is_negated),
            'p' | 'P' => self.property(is_negated)?,
            'Q' => {
                let (quoted, after) = self.rest.split_once(r"\E").unwrap_or((self.rest, ""));
                quoted.chars().for_each(|c| self.literal(c));
                self.rest = after;
            }
            't' | 'n' | 'r' | 'f' | 'a' | 'e' | 'x' | 'u' => self.out.extend(['\\', c]),
            'b' | 'B' | 'A' | 'z' | 'Z' | 'k' | '1'..='9' if self.class_depth == 0 => {
                self.out.extend(['\\', c])
            }
            _ if c.is_ascii_alphanumeric() => return Err(unsupported(&format!(r"\{c}"))),
            _ => self.literal(c),
        }
        Ok(())
    }

    /// What follows `\p`: a POSIX class, or a Unicode category or property.
    fn property(&mut self, is_negated: bool) -> Result<(), String> {
        let split =
            if self.skip('{') { self.rest.split_once('}') } else { self.rest.split_at_checked(1) };
        let (name, after) = split.ok_or(r"its pattern has \p without a name")?;
        self.rest = after;
        let members = if POSIX_CLASSES.contains(&name) {
            format!("[:{}:]", name.to_ascii_lowercase())
        } else if name.len() <= 2 || name.starts_with("Is") {
            format!(r"\p{{{name}}}")
        } else {
            return Err(unsupported(&format!(r"\p{{{name}}}")));
        };
        self.class(&members, is_negated);
        Ok(())
    }

    fn class(&mut self, members: &str, is_negated: bool) {
        self.out += &format!("[{}{members}]", if is_negated { "^" } else { "" });
        // In `[\w-.]`, the hyphen stands for itself.
        if self.class_depth > 0 && self.skip('-') {
            self.literal('-');
        }
    }
}

fn unsupported(what: &str) -> String {
    format!("its pattern has {what}, which is not supported here")
}
