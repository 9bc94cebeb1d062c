use std::fmt;

/// The ratio of Oxkeeper's result to the baseline's, from consecutive runs.
///
/// A shared machine's speed varies from minute to minute. Consecutive runs see the same conditions,
/// so their ratios vary far less than the numbers themselves.
#[derive(Debug, Clone, Copy)]
pub struct Ratio {
    /// The geometric mean.
    pub mean: f64,
    /// Its standard error.
    pub error: f64,
}

impl Ratio {
    /// Takes pairs of the baseline's number and Oxkeeper's.
    pub fn of(pairs: impl IntoIterator<Item = (f64, f64)>) -> Self {
        let logs: Vec<f64> = pairs.into_iter().map(|(other, ours)| (ours / other).ln()).collect();
        let count = logs.len() as f64;
        let middle = logs.iter().sum::<f64>() / count;
        let squares: f64 = logs.iter().map(|log| (log - middle).powi(2)).sum();
        let spread = (squares / (count - 1.0).max(1.0)).sqrt();
        let mean = middle.exp();
        Ratio { mean, error: mean * spread / count.sqrt() }
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.error.is_finite() {
            return f.write_str("none: a run completed no operation");
        }
        write!(f, "{:.2} ± {:.2}", self.mean, self.error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_that_changes_does_not_change_the_ratio() {
        let steady = Ratio::of([(100.0, 400.0), (10.0, 40.0), (55.0, 220.0)]);
        assert_eq!(steady.to_string(), "4.00 ± 0.00");
        let uneven = Ratio::of([(100.0, 200.0), (100.0, 800.0)]);
        assert_eq!(uneven.to_string(), "4.00 ± 2.77");
    }

    #[test]
    fn a_run_without_operations_gives_no_ratio() {
        for idle in [(0.0, 5.0), (5.0, 0.0), (0.0, 0.0)] {
            let ratio = Ratio::of([(1.0, 2.0), idle]);
            assert_eq!(ratio.to_string(), "none: a run completed no operation");
        }
    }
}
