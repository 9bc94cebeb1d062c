use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use ::bench::Report;
use anyhow::{Context, Result, ensure};
use testkit::ensemble::Ensemble;
use testkit::java::{ServerKind, ox_binary};
use testkit::process::ServerProcess;

use super::ratio::Ratio;
use super::{Plan, Side, ensemble, median};

/// Load before each run, until all requests are in flight.
pub const RUN_UP_SECONDS: f64 = 0.3;

/// Workload and load of one line of the table.
#[derive(Debug, Clone, Copy)]
pub struct Case {
    /// As `oxkeeper bench` names it.
    pub workload: &'static str,
    /// Connections.
    pub connections: usize,
    /// Requests in flight on each.
    pub depth: usize,
}

impl Case {
    /// All lines. In an ensemble the writes are what matters: 1, 10, 100 and 1000 in flight. How
    /// many clients share the 100 changes much: each of them costs two system calls a turn.
    pub fn all(members: u8) -> Vec<Case> {
        if members > 1 {
            let loads = [(1, 1), (10, 1), (10, 10), (25, 4), (100, 1), (100, 10)];
            let writes = loads.map(|load| ("set", load));
            let others = [("create", (25, 4)), ("get", (32, 16)), ("mixed:80", (32, 16))];
            let case = |(workload, (connections, depth))| Case { workload, connections, depth };
            return writes.into_iter().chain(others).map(case).collect();
        }
        let loads = [(1, 1), (32, 16), (256, 16)];
        let workloads = ["get", "set", "create", "mixed:80"];
        let case =
            |workload| loads.map(|(connections, depth)| Case { workload, connections, depth });
        workloads.into_iter().flat_map(case).collect()
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}x{}", self.workload, self.connections, self.depth)
    }
}

/// The medians of one server's runs of a case.
#[derive(Debug, Clone, Default)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Numbers {
    pub ops_per_second: f64,
    pub p50_us: f64,
    pub p99_us: f64,
    pub p99_9_us: f64,
    pub server_cpu_us_per_op: f64,
    /// Error replies and lost connections of all runs.
    pub errors: u64,
    /// Throughput of each run, to show the spread.
    pub runs: Vec<f64>,
}

/// A case on both servers.
#[derive(Debug, Clone)]
pub struct CaseResult {
    /// Which.
    pub case: Case,
    /// The other server's numbers and ours.
    pub numbers: [Numbers; 2],
    /// Of the throughputs.
    pub ratio: Ratio,
}

/// What is loaded: one server or several.
#[derive(Debug, Clone, Default)]
pub struct Target {
    connect_string: String,
    pids: Vec<u32>,
    data_dirs: Vec<PathBuf>,
    /// Further options of `oxkeeper bench`.
    options: Vec<String>,
}

impl Target {
    /// One server.
    pub fn of_server(server: &ServerProcess) -> Self {
        let pids = server.pid().into_iter().collect();
        let data = server.folder().join("data");
        let data_dirs = if data.is_dir() { vec![data] } else { Vec::new() };
        Target { connect_string: server.connect_string(), pids, data_dirs, ..Target::default() }
    }

    /// The same servers at other ports, which need these options.
    pub fn through(self, ports: &[SocketAddr], options: Vec<String>) -> Self {
        let connect_string = Vec::from_iter(ports.iter().map(ToString::to_string)).join(",");
        Target { connect_string, options, ..self }
    }

    /// All members that run.
    pub fn of_ensemble(ensemble: &mut Ensemble) -> Self {
        let awake = ensemble.awake();
        let data_dirs = awake.iter().map(|id| ensemble.data_dir(*id).to_owned()).collect();
        let addresses: Vec<String> =
            awake.into_iter().map(|id| ensemble.addr(id).to_string()).collect();
        Target {
            connect_string: addresses.join(","),
            pids: ensemble.pids(),
            data_dirs,
            ..Target::default()
        }
    }

    /// Removes what `autopurge` would. The logs of all cases are tens of gigabytes otherwise, and a
    /// virtual disk stalls in the next run after that many writes.
    pub fn purge(&self) -> Result<()> {
        for dir in &self.data_dirs {
            let output =
                Command::new(ox_binary()?).arg("purge").arg(dir).args(["-n", "3"]).output();
            let output = output.context("cannot run oxkeeper purge")?;
            let errors = String::from_utf8_lossy(&output.stderr);
            ensure!(output.status.success(), "oxkeeper purge failed: {errors}");
        }
        Ok(())
    }
}

/// Measures all cases, the servers in turn.
pub fn measure(
    cases: &[Case],
    sides: &[Side; 2],
    members: u8,
    plan: Plan,
) -> Result<Vec<CaseResult>> {
    if members == 1 {
        let start = |side: &Side| side.options.start(side.kind);
        let servers = [start(&sides[0])?, start(&sides[1])?];
        return measure_targets(cases, sides, &servers.each_ref().map(Target::of_server), plan);
    }
    let start = |side: &Side| ensemble::start(side.kind, &side.options, members);
    let mut servers = [start(&sides[0])?, start(&sides[1])?];
    measure_targets(cases, sides, &servers.each_mut().map(Target::of_ensemble), plan)
}

fn measure_targets(
    cases: &[Case],
    sides: &[Side; 2],
    targets: &[Target; 2],
    plan: Plan,
) -> Result<Vec<CaseResult>> {
    for (_, target) in sides.iter().zip(targets).filter(|(side, _)| side.kind == ServerKind::Java) {
        warm_up_jit(cases, target, plan.compiling_seconds)?;
    }
    let mut results = Vec::new();
    for case in cases {
        for target in targets {
            run(*case, target, 0.0, plan.warmup_seconds)?;
        }
        let mut reports: [Vec<Report>; 2] = Default::default();
        for round in 0..plan.rounds {
            for turn in 0..2 {
                // The order changes from round to round, so that neither always comes first.
                let index = (round + turn) % 2;
                let report = run(*case, &targets[index], RUN_UP_SECONDS, plan.seconds)?;
                eprintln!(
                    "{case}, {}: {:.0} operations/s",
                    sides[index].name, report.ops_per_second
                );
                reports[index].push(report);
                targets[index].purge()?;
            }
        }
        let numbers = [numbers(&reports[0]), numbers(&reports[1])];
        let [other, ours] = numbers.each_ref().map(|numbers| numbers.runs.iter().copied());
        results.push(CaseResult { case: *case, ratio: Ratio::of(other.zip(ours)), numbers });
    }
    Ok(results)
}

/// A JVM needs about a minute of load on two processors until it is as fast as it gets.
fn warm_up_jit(cases: &[Case], target: &Target, seconds: f64) -> Result<()> {
    for case in cases.iter().rev() {
        let report = run(*case, target, 0.0, seconds / cases.len() as f64)?;
        eprintln!("{case}, while the JVM compiles: {:.0} operations/s", report.ops_per_second);
    }
    target.purge()
}

/// One run of a case.
pub fn run(case: Case, target: &Target, run_up_seconds: f64, seconds: f64) -> Result<Report> {
    generator(
        target,
        &[
            "--workload",
            case.workload,
            "--connections",
            &case.connections.to_string(),
            "--depth",
            &case.depth.to_string(),
            "--warmup",
            &run_up_seconds.to_string(),
            "--duration",
            &seconds.to_string(),
        ],
    )
}

/// Runs `oxkeeper bench`.
pub fn generator(target: &Target, args: &[&str]) -> Result<Report> {
    generator_at_rates(target, args)?.pop().context("oxkeeper bench printed no report")
}

/// The same with one report for each value of `--rate`.
pub fn generator_at_rates(target: &Target, args: &[&str]) -> Result<Vec<Report>> {
    let pids = target.pids.iter().flat_map(|pid| ["--pid".to_owned(), pid.to_string()]);
    let output =
        command(target)?.args(pids).args(args).output().context("cannot run oxkeeper bench")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    // A report with failed requests has exit code 1, and its errors are counted.
    ensure!(!output.stdout.is_empty(), "oxkeeper bench failed: {errors}");
    serde_json::Deserializer::from_slice(&output.stdout)
        .into_iter()
        .collect::<Result<_, _>>()
        .context("oxkeeper bench printed something else")
}

fn command(target: &Target) -> Result<Command> {
    let mut command = Command::new(ox_binary()?);
    command.args(["bench", "--json", "--servers", &target.connect_string]).args(&target.options);
    Ok(command)
}

/// Clients that keep 1000 writes of 1 KiB in flight until they are dropped.
pub struct Writers(Child);

impl Writers {
    /// They end by themselves after `longest`.
    pub fn start(target: &Target, longest: Duration) -> Result<Self> {
        let child = command(target)?
            .args(["--root", "/writers"])
            .args(["--workload", "set", "--connections", "100", "--depth", "10"])
            .args(["--duration", &longest.as_secs().to_string()])
            .stdout(Stdio::null())
            .spawn();
        child.map(Writers).context("cannot run oxkeeper bench")
    }
}

impl Drop for Writers {
    fn drop(&mut self) {
        if let Err(error) = self.0.kill().and_then(|()| self.0.wait()) {
            eprintln!("cannot stop the load generator: {error}");
        }
    }
}

pub fn numbers(reports: &[Report]) -> Numbers {
    let of = |field: fn(&Report) -> f64| median(reports.iter().map(field));
    let errors = |report: &Report| {
        report.errors.values().sum::<u64>() + report.lost_connections.values().sum::<u64>()
    };
    Numbers {
        ops_per_second: of(|report| report.ops_per_second),
        p50_us: of(|report| report.latency.p50_us),
        p99_us: of(|report| report.latency.p99_us),
        p99_9_us: of(|report| report.latency.p99_9_us),
        server_cpu_us_per_op: of(|r| r.server.as_ref().map_or(0.0, |usage| usage.cpu_us_per_op)),
        errors: reports.iter().map(errors).sum(),
        runs: reports.iter().map(|report| report.ops_per_second).collect(),
    }
}
