//! The mapping from Kerberos principals to ACL ids.

use kerberos::Principal;
use regex_lite::Regex;
use thiserror::Error;

use crate::Error;

/// Maps principals to ids by `zookeeper.security.auth_to_local` and its related settings.
#[derive(Debug, Clone)]
pub struct AuthToLocal {
    /// The first matching rule applies.
    rules: Vec<Rule>,
    default_realm: String,
    /// `zookeeper.kerberos.removeHostFromPrincipal`
    pub without_host: bool,
    /// `zookeeper.kerberos.removeRealmFromPrincipal`
    pub without_realm: bool,
}

/// An invalid `auth_to_local` rule.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "{rule:?} is not a valid auth_to_local rule: {why}; expected DEFAULT or \
     RULE:[parts:format](pattern)s/pattern/text/g"
)]
pub struct RuleError {
    rule: String,
    why: String,
}

#[derive(Debug, Clone)]
enum Rule {
    /// Maps a principal of the default realm to its first component.
    Default,
    Rewrite(Rewrite),
}

/// `RULE:[2:$1.$2@$0](pattern)s/from/to/g`
#[derive(Debug, Clone)]
struct Rewrite {
    /// The number of components that the rule applies to, 1 or 2.
    parts: usize,
    /// A text in which `$0` stands for the realm, `$1` and `$2` for the parts.
    format: String,
    /// Must match the whole formatted text.
    pattern: Option<Regex>,
    change: Option<Change>,
}

#[derive(Debug, Clone)]
struct Change {
    from: Regex,
    to: String,
    everywhere: bool,
}

/// The parts of `name@REALM` or `name/host@REALM`.
struct Parts<'a> {
    name: &'a str,
    host: Option<&'a str>,
    realm: &'a str,
}

impl AuthToLocal {
    /// Parses a sequence of rules, with or without whitespace between them.
    ///
    /// # Errors
    /// [`RuleError`]
    pub fn new(rules: &str, default_realm: &str) -> Result<Self, RuleError> {
        let mut rest = rules.trim();
        let mut rules = Vec::new();
        while !rest.is_empty() {
            let (rule, behind) = Rule::parse(rest)
                .map_err(|why| RuleError { rule: rest.to_owned(), why: why.to_owned() })?;
            rules.push(rule);
            rest = behind.trim_start();
        }
        let default_realm = default_realm.to_owned();
        Ok(AuthToLocal { rules, default_realm, without_host: false, without_realm: false })
    }

    /// The id of a principal; its full name if no rule matches.
    ///
    /// # Errors
    /// [`Error::Name`]
    pub fn id(&self, principal: &Principal) -> Result<String, Error> {
        let parts = Parts::of(principal).ok_or_else(|| Error::Name(principal.to_string()))?;
        let short = self.rules.iter().find_map(|rule| rule.apply(&parts, &self.default_realm));
        let Some(mut id) = short.filter(|short| !short.contains(['/', '@'])) else {
            return Ok(principal.to_string());
        };
        if let Some(host) = parts.host.filter(|_| !self.without_host) {
            id = format!("{id}/{host}");
        }
        if !self.without_realm {
            id = format!("{id}@{}", parts.realm);
        }
        Ok(id)
    }
}

impl Rule {
    /// The first rule of a text, and what follows it.
    fn parse(text: &str) -> Result<(Self, &str), &'static str> {
        if let Some(rest) = text.strip_prefix("DEFAULT") {
            return Ok((Rule::Default, rest));
        }
        let rest = text.strip_prefix("RULE:[").ok_or("it starts with neither DEFAULT nor RULE")?;
        let (parts, rest) = rest.split_once(':').ok_or("a colon is missing")?;
        let parts = parts.parse().map_err(|_| "the number of components is not a number")?;
        let (format, mut rest) = rest.split_once(']').ok_or("a ] is missing")?;
        let mut pattern = None;
        if let Some(behind) = rest.strip_prefix('(') {
            let (text, behind) = behind.split_once(')').ok_or("a ) is missing")?;
            pattern = Some(regex(&format!("^(?:{text})$"))?);
            rest = behind;
        }
        let mut change = None;
        if let Some(behind) = rest.strip_prefix("s/") {
            let (from, behind) = behind.split_once('/').ok_or("a / is missing")?;
            let (to, behind) = behind.split_once('/').ok_or("a / is missing")?;
            let behind_g = behind.strip_prefix('g');
            // Here `$1x` would be a group named 1x.
            let to = regex(r"\$(\d)")?.replace_all(to, "$${$1}").into_owned();
            change = Some(Change { from: regex(from)?, to, everywhere: behind_g.is_some() });
            rest = behind_g.unwrap_or(behind);
        }
        let rewrite = Rewrite { parts, format: format.to_owned(), pattern, change };
        rewrite.check_format()?;
        Ok((Rule::Rewrite(rewrite), rest))
    }

    fn apply(&self, parts: &Parts<'_>, default_realm: &str) -> Option<String> {
        match self {
            Rule::Default => (parts.realm == default_realm).then(|| parts.name.to_owned()),
            Rule::Rewrite(rewrite) => rewrite.apply(parts),
        }
    }
}

impl Rewrite {
    fn check_format(&self) -> Result<(), &'static str> {
        let is_known = |rest: &str| {
            rest.chars()
                .next()
                .and_then(|digit| digit.to_digit(10))
                .is_some_and(|part| part as usize <= self.parts)
        };
        let mut after_dollars = self.format.split('$').skip(1);
        if after_dollars.all(is_known) {
            Ok(())
        } else {
            Err("a $ refers to a component that does not exist")
        }
    }

    fn apply(&self, parts: &Parts<'_>) -> Option<String> {
        if self.parts != 1 + usize::from(parts.host.is_some()) {
            return None;
        }
        let host = parts.host.unwrap_or_default();
        let mut text = String::new();
        let mut pieces = self.format.split('$');
        text.push_str(pieces.next().unwrap_or_default());
        for piece in pieces {
            let (part, rest) = piece.split_at(1);
            text.push_str(match part {
                "0" => parts.realm,
                "1" => parts.name,
                _ => host,
            });
            text.push_str(rest);
        }
        if self.pattern.as_ref().is_some_and(|pattern| !pattern.is_match(&text)) {
            return None;
        }
        Some(match &self.change {
            None => text,
            Some(Change { from, to, everywhere: true }) => from.replace_all(&text, to).into_owned(),
            Some(Change { from, to, .. }) => from.replace(&text, to).into_owned(),
        })
    }
}

impl<'a> Parts<'a> {
    /// `None` for ambiguous names, which ZooKeeper could confuse with others.
    fn of(principal: &'a Principal) -> Option<Self> {
        let (name, host) = match principal.parts() {
            [name] => (name, None),
            [name, host] => (name, Some(host.as_str())),
            _ => return None,
        };
        let realm = principal.realm();
        let mut parts = [Some(name.as_str()), host, Some(realm)].into_iter().flatten();
        parts.all(|part| !part.contains(['/', '@'])).then_some(Parts { name, host, realm })
    }
}

fn regex(text: &str) -> Result<Regex, &'static str> {
    Regex::new(text).map_err(|_| "a pattern is invalid or uses Java-only syntax")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(rules: &str, principal: &str) -> String {
        AuthToLocal::new(rules, "HERE").unwrap().id(&parse(principal)).unwrap()
    }

    fn parse(name: &str) -> Principal {
        Principal::parse(name, "").unwrap()
    }

    #[test]
    fn ids_keep_host_and_realm_by_default() {
        assert_eq!(id("DEFAULT", "bob@HERE"), "bob@HERE");
        assert_eq!(id("DEFAULT", "zk/a.org@HERE"), "zk/a.org@HERE");
        let mut names = AuthToLocal::new("DEFAULT", "HERE").unwrap();
        names.without_realm = true;
        assert_eq!(names.id(&parse("zk/a.org@HERE")).unwrap(), "zk/a.org");
        names.without_host = true;
        assert_eq!(names.id(&parse("zk/a.org@HERE")).unwrap(), "zk");
        // No rule matches a foreign realm, so its users cannot pass for local ones.
        assert_eq!(names.id(&parse("bob@THERE")).unwrap(), "bob@THERE");
        assert!(names.id(&parse("a/b/c@HERE")).is_err());
    }

    #[test]
    fn the_first_matching_rule_applies() {
        let rules = "RULE:[2:$1@$0](dn@HERE)s/.*/hdfs/ RULE:[1:$1@$0](.*@THERE)s/@.*//\n\
                     RULE:[2:$1.$2]s/[.]/_/g DEFAULT";
        let mut names = AuthToLocal::new(rules, "HERE").unwrap();
        (names.without_host, names.without_realm) = (true, true);
        let expected = [
            ("dn/a.org@HERE", "hdfs"),
            ("bob@THERE", "bob"),
            ("nn/a.org@HERE", "nn_a_org"),
            ("eve@HERE", "eve"),
            ("eve@ELSEWHERE", "eve@ELSEWHERE"),
        ];
        for (principal, id) in expected {
            assert_eq!(names.id(&parse(principal)).unwrap(), id, "{principal}");
        }
        assert_eq!(id("RULE:[1:$1]s/(b)o/$1x/", "bob@HERE"), "bxb@HERE");
    }

    #[test]
    fn invalid_rules_are_reported() {
        for rules in
            ["default", "RULE:[1]", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1](", "RULE:[1:$1](*)"]
        {
            let error = AuthToLocal::new(rules, "HERE").unwrap_err().to_string();
            assert!(error.contains(&format!("{rules:?}")), "{error}");
        }
    }
}
