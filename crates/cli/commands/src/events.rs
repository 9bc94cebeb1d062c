//! `oxkeeper events`

use admin_types::events::EventType;
use command_line::{Moment, Outcome, Output, TargetArgs};
use ops::reports::incidents::{event_line, events, events_json, events_query, remarks, scope};

use crate::reports::{Ensemble, require_one};

const EXAMPLES: &str = "\
Examples:
  oxkeeper events --servers zk1:2181             the timeline of the whole ensemble
  oxkeeper events --since 12h --type election    the elections of last night, with their causes
  oxkeeper events --json                         one JSON object

Each server keeps up to 1,000 events, also through a restart. It needs an administrator, and
works without a quorum.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// A time such as 2026-03-01T09:30:00Z, or an age such as 12h
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    since: Option<i64>,
    /// The same, for the end
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    until: Option<i64>,
    /// Only events of these types
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',', value_parser = EventType::NAMES)]
    types: Vec<String>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let period = self.since.unwrap_or(i64::MIN)..=self.until.unwrap_or(i64::MAX);
        if period.is_empty() {
            return Err(command_line::Failure::invalid("--until is before --since; swap them"));
        }
        let mut ensemble = Ensemble::new(&self.target.resolve()?, output).await?;
        let answers = ensemble.ask(&events_query()).await;
        ensemble.close().await;
        require_one(&answers)?;
        let mut events = events(&answers);
        events.retain(|event| {
            period.contains(&event.time)
                && (self.types.is_empty() || self.types.contains(&event.kind))
        });
        let lines = Vec::from_iter(events.iter().map(event_line));
        let text = if lines.is_empty() {
            format!("No events{}.", scope(&answers))
        } else {
            lines.join("\n")
        };
        output.result(text, &events_json(&answers, &events))?;
        remarks(&answers).iter().for_each(|remark| output.note(remark));
        Ok(0)
    }
}

fn time_ms(text: &str) -> Result<i64, &'static str> {
    match text.parse() {
        Ok(Moment::Time(time_ms) | Moment::Age(time_ms)) => Ok(time_ms),
        _ => Err(
            "expected a time (2026-03-01T09:30:00Z, or local time without the Z) or an age with a unit (12h)",
        ),
    }
}
