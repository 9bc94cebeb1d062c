//! The results of `cargo xtask bench` as Markdown.

use std::fmt::Write as _;

use super::Results;
use super::ensemble::Recovery;
use super::load::Numbers;
use super::ratio::Ratio;
use super::stream::{BusyStream, Stream};

/// The results as a document.
pub fn markdown(results: &Results) -> String {
    let mut out = String::new();
    // Writing to a string cannot fail.
    let _ = put(&mut out, results);
    out
}

fn put(out: &mut String, results: &Results) -> std::fmt::Result {
    let [other, ours] = &results.servers;
    if results.members > 1 {
        writeln!(out, "# Benchmark of {} servers\n", results.members)?;
    } else {
        writeln!(out, "# Benchmark of one server\n")?;
    }
    writeln!(out, "`{}`\n", results.command)?;
    if results.members > 1 {
        let purged = "After each run under load, old logs are purged on both sides.";
        writeln!(out, "Ensembles of {} servers on this one machine. {purged}\n", results.members)?;
    }
    writeln!(out, "## Load\n")?;
    writeln!(
        out,
        "Connections x requests in flight on each; 1 KiB of data, 1000 keys; medians of {} runs of \
         {} s after {} s of warm-up, servers in turn; every write synced to disk before its \
         answer. The first ratio is the mean of neighbouring runs with its standard error. CPU is that \
         of the server process, both modes, per operation. A JVM has {} s of load before the first \
         case.\n",
        results.plan.rounds,
        results.plan.seconds,
        results.plan.warmup_seconds,
        results.plan.compiling_seconds
    )?;
    writeln!(
        out,
        "| case | {other} op/s | {ours} op/s | ratio | {other} CPU us | {ours} CPU us | ratio | \
         {other} p50/p99/p99.9 us | {ours} p50/p99/p99.9 us | errors |\n\
         | --- | --: | --: | --: | --: | --: | --: | --: | --: | --: |"
    )?;
    for result in &results.cases {
        let [a, b] = &result.numbers;
        writeln!(
            out,
            "| {} | {:.0} | {:.0} | {} | {:.2} | {:.2} | {} | {} | {} | {} |",
            result.case,
            a.ops_per_second,
            b.ops_per_second,
            result.ratio,
            a.server_cpu_us_per_op,
            b.server_cpu_us_per_op,
            ratio(b.server_cpu_us_per_op, a.server_cpu_us_per_op),
            latencies(a),
            latencies(b),
            a.errors + b.errors,
        )?;
    }
    put_memory(out, results)?;
    put_recovery(out, results)?;
    put_streams(out, &results.streams)?;
    results.busy_stream.iter().try_for_each(|run| put_busy_stream(out, run))
}

fn put_streams(out: &mut String, streams: &[Stream]) -> std::fmt::Result {
    let Some(first) = streams.first() else { return Ok(()) };
    let mb = |bytes: u64| bytes / 1_000_000;
    writeln!(
        out,
        "\n## A new server of ours gets a tree of {} MB\n\nTimes count from its start. The copy is a \
         snapshot of the same tree from its file over a loopback connection into another, synced. The \
         tree reaches the disk at {} times the speed of the copy.\n\n\
         | copy | on its disk | served | the leader grows by | memory at most | afterwards |\n\
         | --: | --: | --: | --: | --: | --: |",
        mb(first.tree_bytes),
        Ratio::of(
            streams.iter().map(|run| (run.copy_seconds.recip(), run.received_seconds.recip()))
        ),
    )?;
    streams.iter().try_for_each(|run| {
        writeln!(
            out,
            "| {:.2} s | {:.2} s | {:.2} s | {} MB | {} MB | {} MB |",
            run.copy_seconds,
            run.received_seconds,
            run.seconds,
            mb(run.leader_growth_bytes),
            mb(run.learner_peak_bytes),
            mb(run.learner_bytes),
        )
    })
}

fn put_busy_stream(out: &mut String, run: &BusyStream) -> std::fmt::Result {
    writeln!(
        out,
        "\nWith 1000 writes of 1 KiB in flight all the while, it serves after {:.1} s and {} writes. \
         The leader grows by {} MB, and the new server takes {} MB at most.",
        run.seconds,
        run.writes,
        run.leader_growth_bytes / 1_000_000,
        run.learner_peak_bytes / 1_000_000,
    )
}

fn put_recovery(out: &mut String, results: &Results) -> std::fmt::Result {
    let [other, ours] = &results.servers;
    let Some([a, b]) = &results.recovery else { return Ok(()) };
    writeln!(out, "\n## Reconnecting and catching up\n")?;
    writeln!(
        out,
        "The first two rows show how soon the servers accept writes again, as median and worst of \
         {}. Their client is the test kit's, which tries to open a new session every 2 ms. \
         [Failover](failover.md) has the pause that Apache's Java client sees. The other rows show \
         how long a server takes from its start until it has what it missed.\n",
        a.leader_killed_ms.len()
    )?;
    writeln!(out, "| what | {other} | {ours} |\n| --- | --: | --: |")?;
    let times = |times_ms: &[f64]| {
        let (median, worst) = Recovery::summary(times_ms);
        format!("{median:.0} / {worst:.0} ms")
    };
    let mut row = |what: &str, a: String, b: String| writeln!(out, "| {what} | {a} | {b} |");
    row("leader killed", times(&a.leader_killed_ms), times(&b.leader_killed_ms))?;
    row("leader stopped", times(&a.leader_stopped_ms), times(&b.leader_stopped_ms))?;
    let ms = |ms: f64| format!("{ms:.0} ms");
    let missed = format!("follower back after {} writes", a.missed_writes);
    row(&missed, ms(a.caught_up_ms), ms(b.caught_up_ms))?;
    let size = format!("new server gets a tree of {} MB", a.tree_bytes / 1_000_000);
    row(&size, ms(a.new_member_ms), ms(b.new_member_ms))
}

fn put_memory(out: &mut String, results: &Results) -> std::fmt::Result {
    let [other, ours] = &results.servers;
    let (Some([idle_a, idle_b]), Some([big_a, big_b])) = (&results.idle, &results.big) else {
        return Ok(());
    };
    writeln!(out, "\n## Start and memory\n")?;
    writeln!(out, "| what | {other} | {ours} | ratio |\n| --- | --: | --: | --: |")?;
    let mut row = |what: &str, a: f64, b: f64, unit: &str| {
        writeln!(out, "| {what} | {a:.1} {unit} | {b:.1} {unit} | {} |", ratio(b, a))
    };
    let mib = |bytes: u64| bytes as f64 / 1_048_576.0;
    row("start until it serves, empty", idle_a.start_ms, idle_b.start_ms, "ms")?;
    row("resident, idle", mib(idle_a.rss_bytes), mib(idle_b.rss_bytes), "MiB")?;
    let nodes = format!("{} nodes of 100 B", big_a.nodes);
    row(&format!("{nodes}: created in"), big_a.create_seconds, big_b.create_seconds, "s")?;
    let (a, b) = (mib(big_a.created_rss_bytes), mib(big_b.created_rss_bytes));
    row(&format!("{nodes}: resident then"), a, b, "MiB")?;
    row(&format!("{nodes}: start until it serves"), big_a.start_seconds, big_b.start_seconds, "s")?;
    let (a, b) = (mib(big_a.loaded_rss_bytes), mib(big_b.loaded_rss_bytes));
    row(&format!("{nodes}: resident after start"), a, b, "MiB")
}

fn latencies(numbers: &Numbers) -> String {
    format!("{:.0}/{:.0}/{:.0}", numbers.p50_us, numbers.p99_us, numbers.p99_9_us)
}

/// Ours to the other's.
fn ratio(ours: f64, other: f64) -> String {
    if other == 0.0 { "-".into() } else { format!("{:.2}", ours / other) }
}
