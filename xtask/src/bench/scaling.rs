//! How the throughput of one server grows with its I/O threads.

use std::thread;

use anyhow::Result;

use super::load::{self, Case, Target};
use super::{Plan, Side};

const CONNECTIONS: usize = 256;
/// Each workload with its requests in flight on a connection.
const LOADS: [(&str, usize); 4] = [("get", 1), ("get", 16), ("mixed:80", 16), ("set", 16)];

/// Prints a Markdown table. The server and the load generator each get up to half of the cores.
pub fn measure(side: &Side, plan: Plan) -> Result<()> {
    let half = (thread::available_parallelism()?.get() / 2).max(1);
    let counts = (0..=6).map(|power| 1_u16 << power).filter(|count| usize::from(*count) <= half);
    println!("| I/O threads | case | op/s | CPU us | p99 us | errors |");
    println!("| --: | --- | --: | --: | --: | --: |");
    for io_threads in counts {
        let server = side.options.clone().io_threads(io_threads).start(side.kind)?;
        let target = Target::of_server(&server).with_generator_threads(half);
        for (workload, depth) in LOADS {
            let case = Case { workload, connections: CONNECTIONS, depth };
            let mut reports = Vec::new();
            for _ in 0..plan.rounds {
                reports.push(load::run(case, &target, load::RUN_UP_SECONDS, plan.seconds)?);
                target.purge()?;
            }
            let numbers = load::numbers(&reports);
            println!(
                "| {io_threads} | {case} | {:.0} | {:.2} | {:.0} | {} |",
                numbers.ops_per_second,
                numbers.server_cpu_us_per_op,
                numbers.p99_us,
                numbers.errors
            );
        }
    }
    Ok(())
}
