//! `GET /api/doctor`: this server's setup, and what the members say about themselves.
//! `GET /api/settings`: how their settings differ.
//!
//! The checks of data files are left to the command, because they load a second copy of the tree.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use admin_types::members::{Health, Role};
use axum::Extension;
use axum::extract::State;
use config::Source;
use diagnosis::evidence::{Evidence, Reported, Request, Scope};
use diagnosis::{Diagnosis, Report, Target};
use serde_json::{Value, json};
use server::control::wall_ms;
use tokio::sync::Mutex;

use crate::api::Api;
use crate::api::error::{Error, Result};
use crate::api::jobs::on_thread;
use crate::diagnostics::examination;
use crate::members::survey::survey;
use crate::{Access, json_response};

const AGE_MAX: Duration = Duration::from_secs(10);
const TIME_MAX: Duration = Duration::from_secs(8);

/// The last report.
#[derive(Default)]
pub(crate) struct Latest(Arc<Mutex<Option<Kept>>>);

struct Kept {
    completed: Instant,
    /// A report from before a member has failed or returned would be wrong.
    situation: Vec<(Role, Health)>,
    report: Value,
}

pub(crate) async fn get(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
) -> Result {
    let mut latest = api.diagnosis.0.clone().lock_owned().await;
    let before_ms = wall_ms();
    let list = survey(access.server(), Some(&access)).await.map_err(Error::internal)?.list;
    let situation =
        Vec::from_iter(list.members.iter().map(|member| (member.role.clone(), member.health)));
    let is_current =
        |kept: &&Kept| kept.situation == situation && kept.completed.elapsed() < AGE_MAX;
    if let Some(kept) = latest.as_ref().filter(is_current) {
        return Ok(json_response(&kept.report));
    }
    let examination = examination::gather(&access).await;
    let reported = Reported {
        list: if list.standalone { Default::default() } else { list },
        examination: examination?,
        asked_ms: (before_ms, wall_ms()),
    };
    on_thread(move || {
        let mut report = json!(diagnose(&access, reported)?);
        report["time"] = json!(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis());
        let kept = Kept { completed: Instant::now(), situation, report };
        Ok(json_response(&latest.insert(kept).report))
    })
    .await
}

pub(crate) async fn settings(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
) -> Result {
    let _slot = api.jobs.load_reports.acquire(&access).await;
    Ok(json_response(&json!(crate::settings::compare(&access).await?)))
}

fn diagnose(access: &Access, reported: Reported) -> Result<Report> {
    let config = access.config();
    let members = access.member_ports();
    let file = match &config.source {
        Source::File(file) => Some(file),
        Source::Arguments | Source::Embedded => None,
    };
    let servers = members.iter().filter(|member| member.tls.is_none()).filter_map(|member| {
        Some(Target::Server { host: member.host.clone(), port: member.port? })
    });
    let request = Request {
        targets: servers.collect(),
        admin_port: access.admin_port(),
        time: TIME_MAX,
        system: "/".into(),
    };
    let (evidence, own) = thread::scope(|scope| {
        let own = || file.map(|file| Diagnosis::new(file, &config.properties, Scope::OwnNetwork));
        let own = scope.spawn(own);
        (Evidence::gather(&request), own.join().ok().flatten())
    });
    let mut evidence = evidence.map_err(Error::internal)?;
    evidence.add_reported(reported);
    let mut report = Report::new(&evidence);
    for finding in own.into_iter().flat_map(|own| own.problems) {
        // This server's own configuration has the right ports.
        if finding.check == "no-quorum" {
            report.findings.retain(|other| other.check != finding.check);
        }
        if !report
            .findings
            .iter()
            .any(|other| (other.check, &other.place) == (finding.check, &finding.place))
        {
            report.findings.push(finding);
        }
    }
    report.findings.sort_by_key(|finding| finding.weight);
    report.looked_at.extend(file.map(|file| file.display().to_string()));
    Ok(report)
}
