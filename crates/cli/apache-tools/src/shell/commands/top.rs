//! The state of all servers at a glance, from the four-letter word `srvr`.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use client::Server;
use net::Srvr;
use ops::survey::{self, ServerState};
use serde_json::json;

use super::{Context, number};
use crate::commons_cli::Arguments;
use crate::shell::failure::Outcome;

const INTERVAL_S: f64 = 2.0;
const TIMEOUT: Duration = Duration::from_secs(2);
/// Moves the cursor home and clears the screen.
const CLEAR: &str = "\x1b[H\x1b[J";

/// Polls the servers until Ctrl-C, or `-n` times.
pub(super) async fn top(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let interval = Duration::from_secs_f64(
        number(args, "d")?.filter(|seconds| *seconds > 0.0 && *seconds < 1e6).unwrap_or(INTERVAL_S),
    );
    let times: u64 = number(args, "n")?.unwrap_or(u64::MAX);
    let clears = std::io::stdout().is_terminal() && times > 1;
    let mut rows: Vec<Row> = cx
        .client
        .servers()
        .iter()
        .map(|server| Row { server: server.clone(), last: None })
        .collect();
    for round in 0..times {
        if round > 0 {
            tokio::time::sleep(interval).await;
        }
        let ask = async |server: Server| {
            let answer = survey::ask_word(&server, "srvr", TIMEOUT, cx.port.tls.clone()).await;
            answer.map(ServerState::parse)
        };
        let answers =
            survey::ask_all(rows.iter().map(|row| (None, ask(row.server.clone()))).collect()).await;
        if clears {
            cx.console.part(CLEAR);
        }
        cx.console.line(HEADER);
        for (row, answer) in rows.iter_mut().zip(answers) {
            row.show(cx, answer.ok().map(|state| state.text));
        }
    }
    Ok(())
}

const HEADER: &str = "SERVER                    MODE         CONNS    NODES    REQ/S  WAITING  \
                    LATENCY ms avg/max  ZXID";

/// A server and its last numbers.
struct Row {
    server: Server,
    last: Option<(Instant, u64)>,
}

impl Row {
    fn show(&mut self, cx: &Context<'_>, answer: Option<String>) {
        let server = self.server.to_string();
        let Some(answer) = answer.filter(|answer| Srvr(answer).mode().is_some()) else {
            self.last = None;
            cx.console.line(format!("{server:<24}  no answer"));
            cx.console.json(|| json!({ "server": server, "mode": null }));
            return;
        };
        let value = |key: &str| Srvr(&answer).field(key).unwrap_or_default().to_owned();
        let mode = value("Mode:");
        let connections = value("Connections:");
        let nodes = value("Node count:");
        let waiting = value("Outstanding:");
        let zxid = value("Zxid:");
        let latency = value("Latency min/avg/max:");
        let latency = latency.split_once('/').map_or("", |(_, rest)| rest);
        let rate = self.rate(value("Received:").parse().unwrap_or(0));
        let shown = rate.map_or("-".to_owned(), |rate| format!("{rate:.0}"));
        cx.console.line(format!(
            "{server:<24}  {mode:<11}  {connections:>5}  {nodes:>7}  {shown:>7}  {waiting:>7}  \
             {latency:>18}  {zxid}"
        ));
        cx.console.json(|| {
            let number = |text: &str| text.parse::<u64>().ok();
            json!({
                "server": server,
                "mode": mode,
                "connections": number(&connections),
                "nodes": number(&nodes),
                "requestsPerSecond": rate,
                "outstanding": number(&waiting),
                "latencyAvgMaxMs": latency,
                "zxid": zxid,
            })
        });
    }

    /// Packets received since the last look, a second.
    fn rate(&mut self, received: u64) -> Option<f64> {
        let now = Instant::now();
        let last = self.last.replace((now, received));
        let (then, before) = last.filter(|(_, before)| *before <= received)?;
        Some((received - before) as f64 / now.duration_since(then).as_secs_f64())
    }
}
