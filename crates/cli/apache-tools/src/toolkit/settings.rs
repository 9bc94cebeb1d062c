//! The system properties that the offline tools read.

use config::{Config, SystemProperties};

/// What `-D` properties change about the tools.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// `zookeeper.preAllocSize`: a repaired log grows in steps of this size.
    pub preallocate_bytes: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings { preallocate_bytes: 64 << 20 }
    }
}

impl Settings {
    /// Reads `JVMFLAGS`, as Apache's scripts hand it to the tools, and `-D` words.
    pub fn from_process(words: &[String]) -> Self {
        let properties = SystemProperties::from_tool_process(words.iter().map(String::as_str));
        // A property that would stop a server is irrelevant to an offline tool.
        let Ok(config) = Config::default_embedded("", &properties) else {
            return Settings::default();
        };
        Settings { preallocate_bytes: config.storage.preallocate_bytes }
    }
}
