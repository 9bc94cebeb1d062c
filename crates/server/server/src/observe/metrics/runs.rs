//! Samples that wait to be added to a summary.

/// Samples in runs of equal ones. Most requests of a batch have the same latency and size, so a run
/// costs a summary as much as one sample does.
#[derive(Debug, Default)]
pub(crate) struct Runs(Vec<(i64, usize)>);

impl Runs {
    /// Adds the same sample `count` times.
    #[inline]
    pub(crate) fn add(&mut self, value: i64, count: usize) {
        match self.0.last_mut() {
            Some((last, times)) if *last == value => *times += count,
            _ if count == 0 => {}
            _ => self.0.push((value, count)),
        }
    }

    /// Moves the samples of `later` here.
    pub(crate) fn append(&mut self, later: &mut Runs) {
        later.0.drain(..).for_each(|(value, count)| self.add(value, count));
    }

    /// Each value with its number of samples.
    pub(super) fn iter(&self) -> impl Iterator<Item = (i64, usize)> {
        self.0.iter().copied()
    }

    /// The number of samples.
    pub(crate) fn count(&self) -> usize {
        self.iter().map(|(_, count)| count).sum()
    }

    /// The number of runs.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}
