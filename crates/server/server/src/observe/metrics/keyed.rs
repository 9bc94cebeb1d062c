//! Metrics with one value per namespace or server.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Clients choose the namespaces, so keys beyond this limit share [`OTHERS`].
const KEYS_MAX: usize = 1000;
const OTHERS: &str = "others";

/// One metric for each key.
pub(crate) struct Keyed<T> {
    new: Box<dyn Fn() -> T + Send + Sync>,
    by_key: Mutex<BTreeMap<Box<str>, T>>,
}

impl<T> fmt::Debug for Keyed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Keyed({} keys)", self.lock().len())
    }
}

impl<T> Keyed<T> {
    pub(super) fn new(new: impl Fn() -> T + Send + Sync + 'static) -> Self {
        Keyed { new: Box::new(new), by_key: Mutex::default() }
    }

    /// Calls `change` with the metric of `key`, creating it if necessary.
    pub(super) fn with<R>(&self, key: &str, change: impl FnOnce(&T) -> R) -> R {
        let mut by_key = self.lock();
        if let Some(metric) = by_key.get(key) {
            return change(metric);
        }
        let key = if by_key.len() < KEYS_MAX { key } else { OTHERS };
        change(by_key.entry(key.into()).or_insert_with(&self.new))
    }

    /// Maps each metric, in key order.
    pub(super) fn map<R>(&self, mut look: impl FnMut(&T) -> R) -> Vec<(String, R)> {
        self.lock().iter().map(|(key, metric)| (key.to_string(), look(metric))).collect()
    }

    /// Resets each metric and keeps the keys.
    pub(super) fn reset(&self, reset: impl FnMut(&T)) {
        self.lock().values().for_each(reset);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Box<str>, T>> {
        self.by_key.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The first component of a path (`PathUtils.getTopNamespace`); `None` for the root.
pub(crate) fn namespace(path: &[u8]) -> Option<&[u8]> {
    path.strip_prefix(b"/")?.split(|byte| *byte == b'/').next().filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

    use super::*;

    #[test]
    fn the_first_component_is_the_namespace() {
        assert_eq!(namespace(b"/a/b"), Some(&b"a"[..]));
        assert_eq!(namespace(b"/a"), Some(&b"a"[..]));
        assert_eq!(namespace(b"/"), None);
        assert_eq!(namespace(b""), None);
    }

    #[test]
    fn the_number_of_keys_is_bounded() {
        let keyed = Keyed::new(AtomicI64::default);
        for number in 0..KEYS_MAX + 10 {
            keyed.with(&format!("k{number:05}"), |value| value.fetch_add(1, Relaxed));
        }
        let values = keyed.map(|value| value.load(Relaxed));
        assert_eq!(values.len(), KEYS_MAX + 1);
        assert_eq!(values.last(), Some(&(OTHERS.to_owned(), 10)));
    }
}
