//! The page of Prometheus's JMX exporter, for a server without JMX: it applies a site's rule file
//! to beans that the caller describes.

mod agent;
mod bean;
mod java_regex;
mod object_name;
mod page;
mod pattern;
mod rules;

pub use agent::{Agent, Naming};
pub use bean::{Bean, Value};
pub use page::{OWN_NAMES, Page};
pub use rules::Rules;

/// Why an agent's port cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The text after the jar's name.
    #[error("the agent's argument {0:?} is not [HOST:]PORT:RULES.yml; correct -javaagent")]
    Argument(String),
    /// The file, and what is wrong with it.
    #[error("{0}: {1}")]
    RuleFile(String, String),
}
