//! Samples what processes use, and decides whether it grows.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use testkit::process::ProcessUsage;

use crate::bench::median;

const MIB: f64 = 1_048_576.0;

/// A figure is flat if it ends at most `factor` times as high, plus `slack`.
struct Figure {
    name: &'static str,
    factor: f64,
    slack: f64,
}

const FIGURES: [Figure; 4] = [
    Figure { name: "Resident MiB", factor: 1.1, slack: 2.0 },
    // Snapshots are taken after a random number of transactions.
    Figure { name: "Disk MiB", factor: 1.25, slack: 0.0 },
    Figure { name: "Threads", factor: 1.0, slack: 2.0 },
    // The clients, the backup and the feed move between the servers.
    Figure { name: "File descriptors", factor: 1.0, slack: 6.0 },
];

struct Process {
    name: &'static str,
    pid: u32,
    folder: Option<PathBuf>,
    samples: Vec<[f64; FIGURES.len()]>,
}

#[derive(Default)]
pub(super) struct Usage(Vec<Process>);

impl Usage {
    pub fn watch(&mut self, name: &'static str, pid: u32, folder: Option<&Path>) {
        self.0.push(Process { name, pid, folder: folder.map(Path::to_owned), samples: Vec::new() });
    }

    pub fn sample(&mut self) -> Result<()> {
        for Process { name, pid, folder, samples } in &mut self.0 {
            let usage = ProcessUsage::of(*pid).unwrap_or_default();
            ensure!(usage.rss_bytes > 0, "the {name} has ended");
            let sample = [
                usage.rss_bytes as f64 / MIB,
                folder.as_deref().map_or(0, size) as f64 / MIB,
                usage.threads as f64,
                fs::read_dir(format!("/proc/{pid}/fd"))?.count() as f64,
            ];
            eprintln!("  {name}: {sample:.1?}");
            samples.push(sample);
        }
        Ok(())
    }

    /// Prints a table, and returns a line for each figure that has grown.
    pub fn report(&self) -> Vec<String> {
        println!("Medians of the second quarter of the run, and of the last.\n");
        println!("| Process | {} |", FIGURES.map(|figure| figure.name).join(" | "));
        println!("| --- |{}", " --: |".repeat(FIGURES.len()));
        let mut grown = Vec::new();
        for Process { name, samples, .. } in &self.0 {
            print!("| {name} |");
            for (column, figure) in FIGURES.iter().enumerate() {
                let [early, late] = [1, 3].map(|quarter| {
                    let rows = samples.len() * quarter / 4..samples.len() * (quarter + 1) / 4;
                    median(samples[rows].iter().map(|sample| sample[column]))
                });
                print!(" {early:.0}; {late:.0} |");
                if late > early * figure.factor + figure.slack {
                    grown.push(format!(
                        "{} of the {name}: from {early:.1} to {late:.1}",
                        figure.name
                    ));
                }
            }
            println!();
        }
        grown
    }
}

/// Files may be purged meanwhile.
fn size(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| size(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grown(value: impl Fn(u32) -> u32) -> usize {
        let samples = (0..200).map(|round| [value(round).into(); 4]).collect();
        Usage(vec![Process { name: "server", pid: 0, folder: None, samples }]).report().len()
    }

    #[test]
    fn a_leak_is_found_but_warming_up_and_a_spike_are_none() {
        assert_eq!(grown(|round| 20 + round / 9), FIGURES.len());
        assert_eq!(grown(|round| round.min(50)), 0);
        assert_eq!(grown(|round| if round == 199 { 900 } else { 20 }), 0);
    }
}
