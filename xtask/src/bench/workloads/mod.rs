//! `cargo xtask bench --workloads`: the work of real sites, beside Java and the machine's limits.
//! `docs/development/benchmarks/README.md` has the method.

mod cases;
mod chart;
mod limits;
mod page;
mod setup;

use std::env;
use std::time::Duration;

use anyhow::{Result, ensure};
use bench::Report;
use clap::ValueEnum;
use testkit::java::{ServerKind, target_dir, workspace_root};
use xshell::{Shell, cmd};

use self::cases::{CASES, Case};
use self::page::{Measured, Point, Row};
use self::setup::{Servers, Setup};
use super::Side;
use super::load::{generator_at_rates, numbers};

/// Names the setup for which this process runs in a namespace with a delay.
const DELAYED_SETUP: &str = "OXKEEPER_BENCH_DELAYED";
/// By side. A JVM needs longer to reach its speed in a new case.
const UNCOUNTED_RUNS: [usize; 2] = [3, 1];
/// The offered loads, as shares of a server's own highest rate.
const LOAD_SHARES: [f64; 4] = [0.2, 0.35, 0.7, 0.9];

/// Options of `cargo xtask bench --workloads`.
#[derive(Debug, Clone, clap::Args)]
#[group(id = "workload_options")]
pub struct Args {
    /// Measure the workloads of real sites, with their latency under an offered load.
    #[arg(long, conflicts_with_all = [
        "isolation", "rows", "side", "scale", "servers", "load_only", "recovery_only", "stream_only",
    ])]
    pub workloads: bool,
    /// With --workloads: only these arrangements.
    #[arg(long, requires = "workloads", conflicts_with = "isolation", value_delimiter = ',')]
    setups: Vec<Setup>,
}

struct Run<'a> {
    setup: Setup,
    sides: &'a [Side; 2],
    servers: [Servers; 2],
    rounds: usize,
    duration: Duration,
}

/// Prints a table for each setup, and writes its chart into `target/charts`.
pub fn run(args: &super::Args, sides: &[Side; 2]) -> Result<()> {
    let wanted = &args.workloads.setups;
    let setups = if wanted.is_empty() { Setup::value_variants() } else { wanted };
    let setups = Vec::from_iter(setups.iter().copied().filter(|it| !cases(args, *it).is_empty()));
    ensure!(!setups.is_empty(), "no case of these setups has that in its name; check --only");
    if let Ok(delayed) = env::var(DELAYED_SETUP) {
        let setup = Setup::from_str(&delayed, false).map_err(anyhow::Error::msg)?;
        return measure_setup(args, sides, setup);
    }
    for setup in setups {
        match setup.delay_ms() {
            Some(delay_ms) => run_again_with_delay(setup, delay_ms)?,
            None => measure_setup(args, sides, setup)?,
        }
    }
    Ok(())
}

fn run_again_with_delay(setup: Setup, delay_ms: u32) -> Result<()> {
    let sh = Shell::new()?;
    let (interop, delay_ms) = (workspace_root().join("interop"), delay_ms.to_string());
    cmd!(sh, "{interop}/setup.sh delay").ignore_stdout().run()?;
    let (xtask, words) = (env::current_exe()?, env::args_os().skip(1));
    let again = cmd!(sh, "{interop}/bench/delay.sh {delay_ms} {xtask} {words...}");
    Ok(again.env(DELAYED_SETUP, setup.name()).run()?)
}

fn cases(args: &super::Args, setup: Setup) -> Vec<&'static Case> {
    let named =
        CASES.iter().filter(|case| args.only.as_ref().is_none_or(|it| case.name.contains(it)));
    named.filter(|case| case.targets.iter().any(|(it, _)| *it == setup)).collect()
}

fn measure_setup(args: &super::Args, sides: &[Side; 2], setup: Setup) -> Result<()> {
    let run = Run {
        setup,
        sides,
        servers: [setup.start(&sides[0])?, setup.start(&sides[1])?],
        rounds: args.rounds.map_or(if args.quick { 2 } else { 4 }, usize::from),
        duration: Duration::from_millis(if args.quick { 300 } else { 1000 }),
    };
    if sides[0].kind == ServerKind::Java {
        // Until the JVM has compiled its code.
        for options in ["--workload keeper --keys 1000", "--workload registry", "--workload multi"]
        {
            run.load(0, options, &vec!["max".to_owned(); 8])?;
        }
    }
    let mut rows = Vec::new();
    for case in cases(args, setup) {
        eprintln!("{}: {}", setup.name(), case.name);
        let row = run.measure(case)?;
        for Measured { name, highest, .. } in &row.servers {
            let (rate, cpu) = (highest.ops_per_second, highest.server_cpu_us_per_op);
            eprintln!("  {name}: {rate:.0} op/s, with {cpu:.2} us of CPU each");
        }
        let errors = row.servers[1].highest.errors;
        ensure!(errors == 0, "{}: Oxkeeper had {errors} errors", case.name);
        rows.push(row);
    }
    println!("{}", page::section(setup, &sides[0].name, &rows));
    if let Some(svg) = page::chart(&rows) {
        let file = target_dir().join("charts").join(page::chart_name(setup));
        Shell::new()?.write_file(&file, svg)?;
        eprintln!("written: {}", file.display());
    }
    Ok(())
}

impl Run<'_> {
    fn measure(&self, case: &'static Case) -> Result<Row> {
        // Making the nodes of a real workload takes long, so its runs follow each other.
        let (turns, runs) = if case.has_curve { (1, self.rounds) } else { (self.rounds, 1) };
        let mut reports = [Vec::new(), Vec::new()];
        for (turn, side) in (0..turns).flat_map(|turn| [(turn, turn % 2), (turn, 1 - turn % 2)]) {
            let uncounted = if turn == 0 { UNCOUNTED_RUNS[side] } else { 0 };
            let all = self.load(side, case.options, &vec!["max".to_owned(); uncounted + runs])?;
            reports[side].extend(all.into_iter().skip(uncounted));
        }
        let mut servers = [0, 1].map(|side| Measured {
            name: self.sides[side].name.clone(),
            highest: numbers(&reports[side]),
            curve: Vec::new(),
        });
        let common_rate = whole(servers[0].highest.ops_per_second / 2.0);
        if case.has_curve {
            for (side, server) in servers.iter_mut().enumerate() {
                self.measure_curve(side, case, common_rate, server)?;
            }
        }
        let like = &reports[1][0];
        Ok(Row {
            case,
            load: format!("{}x{}", like.connections, like.depth),
            servers,
            common_rate,
            echo: limits::echo(case, like, self.duration)?,
            synced_writes: limits::synced_writes(case, like, self.setup.members(), self.duration)?,
        })
    }

    fn measure_curve(
        &self,
        side: usize,
        case: &Case,
        common_rate: u64,
        server: &mut Measured,
    ) -> Result<()> {
        let mut rates = Vec::from(LOAD_SHARES.map(|it| whole(it * server.highest.ops_per_second)));
        // The median of three is compared.
        rates.extend([common_rate; 3]);
        rates.sort_unstable();
        let reports =
            self.load(side, case.options, &Vec::from_iter(rates.iter().map(u64::to_string)))?;
        server.highest.errors += numbers(&reports).errors;
        server.curve = reports
            .chunk_by(|a, b| a.offered_per_second == b.offered_per_second)
            .map(Point::of)
            .collect();
        Ok(())
    }

    fn load(&self, side: usize, options: &str, rates: &[String]) -> Result<Vec<Report>> {
        let (target, seconds) = (&self.servers[side].target, self.duration.as_secs_f64());
        let options = format!(
            "{options} --rate {} --warmup {} --duration {seconds}",
            rates.join(","),
            seconds / 4.0
        );
        let reports = generator_at_rates(target, &Vec::from_iter(options.split(' ')))?;
        ensure!(reports.len() == rates.len(), "oxkeeper bench {options} has ended early");
        for report in reports.iter().filter(|it| it.errors.len() + it.lost_connections.len() > 0) {
            eprintln!("{}: {report}", self.sides[side].name);
        }
        target.purge().map(|()| reports)
    }
}

fn whole(rate: f64) -> u64 {
    (rate.round() as u64).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::load::generator;

    #[test]
    fn every_workload_gets_right_answers_and_leaves_nothing_behind() {
        let options = crate::bench::options();
        let mut ensemble = crate::bench::ensemble::start(ServerKind::Ox, &options, 3).unwrap();
        let target = crate::bench::load::Target::of_ensemble(&mut ensemble);
        for (workload, count) in [
            ("keeper --threads 2", 2000),
            ("registry --depth 3", 2000),
            ("kafka --rate max,5000", 500),
            ("large-values", 3),
            ("tree", 500),
            ("multi", 20),
        ] {
            let options = format!(
                "--workload {workload} --count {count} --connections 5 --keys 230 --warmup 0 --duration 60"
            );
            let report = generator(&target, &Vec::from_iter(options.split(' '))).unwrap();
            assert!(
                report.ops >= count && numbers(std::slice::from_ref(&report)).errors == 0,
                "{report}"
            );
            assert_eq!(report.events > 0, matches!(&*report.workload, "registry" | "large-values"));
            assert_eq!(ensemble.client(1).unwrap().exists("/bench", false).unwrap(), None);
        }
    }
}
