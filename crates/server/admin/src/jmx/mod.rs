//! The port of Prometheus's JMX exporter, for sites whose dashboards were built on that agent.

mod beans;
pub mod exporter;
mod server_bean;

use std::fs;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Instant, SystemTime};

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use config::Config;
use server::control::{PROMETHEUS_CONTENT_TYPE, ServerHandle, process_page};
use tracing::{error, info, warn};

use self::exporter::{Agent, Naming, OWN_NAMES, Page, Rules};
use super::authorization::access::Access;
use super::context::Admin;

pub(super) struct Exporter {
    pub agent: Agent,
    naming: Naming,
    /// The rules, with the modification time of their file. As in the agent, an edit counts at the
    /// next scrape.
    rules: Mutex<(Option<SystemTime>, Arc<Rules>)>,
}

impl Exporter {
    /// An exporter for each usable `-javaagent` flag. The others are logged.
    pub fn all(config: &Config) -> Vec<Arc<Self>> {
        let load = |option: &String| {
            let Some(agent) = Agent::parse(option) else {
                let jar = option.split('=').next().unwrap_or_default();
                warn!("The Java agent {jar} has no effect: there is no JVM");
                return None;
            };
            let exporter = agent.and_then(|agent| Exporter::load(agent, config));
            exporter
                .inspect_err(|why| error!("The port of the JMX exporter stays closed: {why}"))
                .ok()
        };
        config.properties.agents().iter().filter_map(load).map(Arc::new).collect()
    }

    fn load(agent: Agent, config: &Config) -> Result<Self, exporter::Error> {
        let rules = Mutex::new((modified(&agent), read_rules(&agent)?));
        let naming = agent.naming();
        info!(
            "The rules of {} are applied to the beans of org.apache.ZooKeeperService, as by version \
             {} of the JMX exporter. These have no value here: the series jvm_* (heap, garbage \
             collectors, threads, classes), and the beans of java.lang, java.nio and the loggers. \
             These attributes only repeat their settings: {}",
            agent.rule_file.display(),
            if naming == Naming::Version1 { "1" } else { "0" },
            server_bean::without_effect(config).map(|(attribute, ..)| attribute).join(", "),
        );
        Ok(Exporter { agent, naming, rules })
    }

    pub async fn answer(self: Arc<Self>, admin: &Admin, access: &Access) -> Response {
        let server = admin.server.clone();
        match admin.scrapes.run_blocking(access, move || self.page(&server)).await {
            Ok(page) => ([(CONTENT_TYPE, PROMETHEUS_CONTENT_TYPE)], page).into_response(),
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }

    fn page(&self, server: &ServerHandle) -> String {
        let began = Instant::now();
        let rules = self.current_rules();
        let mut page = Page::new(&rules, self.naming);
        beans::each(server, &mut |bean| page.add(&bean));
        let failed = page.failed_rules().first();
        if let Some(at) = failed {
            let file = self.agent.rule_file.display();
            warn!(
                "{file}: rule {} is left out, because its pattern backtracks too much",
                rules.list[*at].number
            );
        }
        let values = [f64::from(failed.is_some()), began.elapsed().as_secs_f64()];
        page.into_text() + &process_page(OWN_NAMES.into_iter().zip(values))
    }

    fn current_rules(&self) -> Arc<Rules> {
        let (known, rules) = &mut *self.rules.lock().unwrap_or_else(PoisonError::into_inner);
        let now = modified(&self.agent);
        if std::mem::replace(known, now) != now {
            match read_rules(&self.agent) {
                Ok(edited) => *rules = edited,
                Err(why) => error!("The JMX exporter keeps its earlier rules: {why}"),
            }
        }
        rules.clone()
    }
}

fn modified(agent: &Agent) -> Option<SystemTime> {
    fs::metadata(&agent.rule_file).and_then(|file| file.modified()).ok()
}

fn read_rules(agent: &Agent) -> Result<Arc<Rules>, exporter::Error> {
    let rules = Rules::read(&agent.rule_file)?;
    rules.skipped.iter().for_each(|why| warn!("{}: {why}", agent.rule_file.display()));
    Ok(Arc::new(rules))
}
