//! `oxkeeper top`

mod owner;
mod screen;
mod slow;
mod table;
mod view;

use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use admin_types::query::{Query, ROWS_MAX, Sort, Topic, WINDOW_MAX_S};
use command_line::{Failure, Outcome, Output, TargetArgs, positive_duration, znode_path};
use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use ops::reports::incidents::slow_json;
use ops::reports::load::{Answer, summary};
use tokio::time::sleep;

use self::screen::Screen;
use self::view::View;
use crate::process::until_terminated;
use crate::reports::{Ensemble, require_one};

const SUSPEND: KeyEvent = KeyEvent::new(KeyCode::Char('z'), KeyModifiers::CONTROL);

const EXAMPLES: &str = "\
Examples:
  oxkeeper top --servers zk1:2181           live in a terminal, once when piped
  oxkeeper top --admin http://zk1:8080      the same, starting from an admin port
  oxkeeper top --sort bytes --json          one JSON object
  oxkeeper top --owner /locks/a/lock-0001   the session, address and identity behind a node
  oxkeeper top --slow                       the slowest recent requests, and where their time went
  oxkeeper top --slow --threshold 20ms      the same, and from now on keep those above 20 ms

The other servers of the ensemble are asked too. It needs an administrator.
In a terminal, the letters in the first line sort, Tab shows one list at a time, and q ends it.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// Name the owner of this ephemeral node instead
    #[arg(long, value_name = "PATH", value_parser = znode_path, conflicts_with = "watch")]
    owner: Option<String>,
    /// The same as --owner
    #[arg(value_parser = znode_path, conflicts_with_all = ["owner", "watch"])]
    path: Option<String>,
    /// Show the slowest requests of the last 15 minutes instead
    #[arg(long, conflicts_with_all = ["owner", "path", "sort", "window"])]
    slow: bool,
    /// First set what counts as slow, for the log too, on every server until its restart
    #[arg(long, value_name = "DURATION", value_parser = ops::values::threshold_ms, requires = "slow")]
    threshold: Option<u32>,
    /// Order by requests, reads, writes, bytes, watches or ephemerals
    #[arg(long, default_value = "requests", value_name = "FIGURE")]
    sort: Sort,
    /// The rows of each list [default: what fits the terminal, else 20]
    #[arg(long, value_name = "COUNT", value_parser = rows)]
    rows: Option<usize>,
    /// Average over this many whole seconds and the current one
    #[arg(long, default_value_t = Query::default().window_s, value_name = "DURATION", value_parser = window)]
    window: u32,
    /// Print once, also in a terminal
    #[arg(long, conflicts_with = "watch")]
    once: bool,
    /// Keep printing, also when piped or with --json
    #[arg(long, visible_alias = "follow")]
    watch: bool,
    /// The time between updates
    #[arg(long, default_value = "2s", value_name = "DURATION", value_parser = positive_duration)]
    interval: Duration,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let mut ensemble = Ensemble::new(&target, output).await?;
        let is_live = Screen::is_available() && !output.is_json && !self.once;
        let outcome = match self.owner.as_ref().or(self.path.as_ref()) {
            Some(path) => {
                owner::print(&mut ensemble, &target.full_path(path)?, output).await.map(|()| 0)
            }
            None if is_live => until_terminated(self.show(&mut ensemble)).await,
            None if self.watch => until_terminated(self.follow(&mut ensemble, output)).await,
            None => self
                .ask_first(&mut ensemble)
                .await
                .and_then(|answers| self.print(&answers, output))
                .map(|()| 0),
        };
        ensemble.close().await;
        outcome
    }

    /// Once it has started, it outlasts an outage of all servers.
    async fn follow(&self, ensemble: &mut Ensemble, output: Output) -> Result<Infallible, Failure> {
        self.print(&self.ask_first(ensemble).await?, output)?;
        loop {
            sleep(self.interval).await;
            self.print(&ensemble.ask(&self.query(self.sort)).await, output)?;
        }
    }

    /// As [`Args::follow`], on the whole screen. Keys work while a server is being waited for.
    async fn show(&self, ensemble: &mut Ensemble) -> Result<Infallible, Failure> {
        let mut answers = self.ask_first(ensemble).await?;
        let failed = |error| Failure::new(format!("cannot use the terminal: {error}; pass --once"));
        let mut screen = Screen::open().map_err(failed)?;
        let mut view = View::new(Some(self.sort).filter(|_| !self.slow));
        let mut pause = self.interval;
        loop {
            let query = self.query(view.sort.unwrap_or(self.sort));
            let delay = pause;
            let mut next = pin!(async {
                sleep(delay).await;
                ensemble.ask(&query).await
            });
            let fresh = loop {
                let lists = self.lists(&answers, query.sort, self.rows.unwrap_or(ROWS_MAX));
                screen.draw(|width, height| view.draw(width, height, &lists)).map_err(failed)?;
                let goes_on = tokio::select! {
                    fresh = &mut next => break Some(fresh),
                    event = screen.event() => match event {
                        Some(Event::Key(key)) if key == SUSPEND => {
                            screen.suspend().map(|()| true).map_err(failed)?
                        }
                        Some(Event::Key(key)) if key.is_press() => view.press(key),
                        event => event.is_some(),
                    },
                };
                if !goes_on {
                    return Err(Failure::new("").with_exit_code(0));
                }
                // The servers have chosen their rows by the earlier order.
                if view.sort.is_some_and(|sort| sort != query.sort) {
                    break None;
                }
            };
            pause = if fresh.is_some() { self.interval } else { Duration::ZERO };
            answers = fresh.unwrap_or(answers);
        }
    }

    async fn ask_first(&self, ensemble: &mut Ensemble) -> Result<Vec<Answer>, Failure> {
        // A caller who may not read the answer changes nothing.
        let before = ensemble.ask(&self.query(self.sort)).await;
        require_one(&before)?;
        let Some(threshold_ms) = self.threshold else { return Ok(before) };
        let answers = ensemble.set_threshold(threshold_ms, &self.query(self.sort)).await;
        slow::require_confirmed(&before, &answers).map(|()| answers)
    }

    /// It asks for all rows, because the sum of low rows may be a high one.
    fn query(&self, sort: Sort) -> Query {
        let topic = if self.slow { Topic::Slow } else { Topic::Load };
        Query { window_s: self.window, rows: ROWS_MAX, sort, topic, ..Query::default() }
    }

    fn lists(&self, answers: &[Answer], sort: Sort, rows: usize) -> Vec<table::List> {
        if self.slow {
            slow::lists(answers, rows).into()
        } else {
            table::lists(answers, &summary(answers, sort, ROWS_MAX).0, rows).into()
        }
    }

    fn print(&self, answers: &[Answer], output: Output) -> Result<(), Failure> {
        let rows = self.rows.unwrap_or(20);
        let json =
            if self.slow { slow_json(answers, rows) } else { summary(answers, self.sort, rows).1 };
        let width = Screen::width().unwrap_or(usize::MAX);
        output.result(table::render(&self.lists(answers, self.sort, rows), width), &json)
    }
}

fn rows(text: &str) -> Result<usize, String> {
    let rows = command_line::positive_count(text)?;
    if rows <= ROWS_MAX { Ok(rows) } else { Err(format!("at most {ROWS_MAX} rows are kept")) }
}

fn window(text: &str) -> Result<u32, String> {
    let seconds = positive_duration(text)?.as_secs_f64().ceil() as u32;
    if seconds <= WINDOW_MAX_S {
        Ok(seconds)
    } else {
        Err(format!("at most {WINDOW_MAX_S}s are kept"))
    }
}
