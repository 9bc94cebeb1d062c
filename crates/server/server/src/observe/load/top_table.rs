//! A table of bounded size that keeps the heaviest users.

use std::borrow::Borrow;
use std::hash::Hash;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::usage::Usage;

/// A table never has more rows.
const CAPACITY: usize = 768;

/// Usage by key. When it is full, the cheaper half is dropped, so heavy users stay and a figure is
/// never too high.
#[derive(Debug, Clone)]
pub(crate) struct TopTable<K>(HashMap<K, Usage, RandomState>);

impl<K> Default for TopTable<K> {
    fn default() -> Self {
        TopTable(HashMap::default())
    }
}

impl<K: Hash + Eq + Clone> TopTable<K> {
    /// Adds usage to the row of `key`. `to_key` is called for a new row only.
    pub(super) fn add<Q>(&mut self, key: &Q, to_key: impl FnOnce() -> K, usage: Usage)
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        if let Some(sum) = self.0.get_mut(key) {
            *sum += usage;
            return;
        }
        if self.0.len() == CAPACITY {
            let mut rows: Vec<_> = self.0.drain().collect();
            rows.select_nth_unstable_by_key(CAPACITY / 2, |(_, usage)| usage.cost());
            self.0.extend(rows.drain(CAPACITY / 2..));
        }
        self.0.insert(to_key(), usage);
    }

    pub(super) fn add_all(&mut self, other: &TopTable<K>) {
        other.iter().for_each(|(key, usage)| self.add(key, || key.clone(), *usage));
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &Usage)> {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_heavy_user_is_exact_among_any_number_of_light_ones() {
        let mut table = TopTable::default();
        let read = Usage { reads: 1, ..Usage::default() };
        for light in 1..=100_000 {
            table.add(&light, || light, read);
            if light % 50 == 0 {
                table.add(&0, || 0, read);
            }
            assert!(table.0.len() <= CAPACITY);
        }
        assert_eq!(table.0[&0].reads, 2000);
    }
}
