//! Patterns of bean names, as in `includeObjectNames`.

use fancy_regex::{Regex, escape};

use super::Bean;

#[derive(Debug)]
pub(crate) struct ObjectName {
    domain: Regex,
    properties: Vec<(String, Regex)>,
    /// Whether it ends in `*`, and so allows further properties.
    is_open: bool,
}

impl ObjectName {
    pub fn parse(text: &str) -> Result<Self, String> {
        let invalid =
            || format!("{text:?} is no object name, such as org.apache.ZooKeeperService:*");
        let glob = |text: &str| {
            let pattern = escape(text).replace("\\*", ".*").replace("\\?", ".");
            Regex::new(&format!("^{pattern}$")).map_err(|_| invalid())
        };
        let (domain, list) = text.split_once(':').ok_or_else(invalid)?;
        let pairs = list.split(',').filter_map(|pair| pair.split_once('='));
        let properties = pairs.map(|(key, value)| Ok((key.to_owned(), glob(value)?)));
        Ok(ObjectName {
            domain: glob(domain)?,
            properties: properties.collect::<Result<_, String>>()?,
            is_open: list.split(',').any(|pair| pair == "*"),
        })
    }

    pub fn matches(&self, bean: &Bean) -> bool {
        let fits = |pattern: &Regex, text: &str| pattern.is_match(text).unwrap_or(false);
        let has = |(key, pattern): &(String, Regex)| {
            bean.properties.iter().any(|(own, value)| own == key && fits(pattern, value))
        };
        fits(&self.domain, bean.domain)
            && self.properties.iter().all(has)
            && (self.is_open || self.properties.len() == bean.properties.len())
    }
}
