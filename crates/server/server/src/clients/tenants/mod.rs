//! Connects an I/O thread to the accounting of load and to the limits of tenants.
//!
//! | module | job |
//! | --- | --- |
//! | [`accounting`] | attributes each request and reply |
//! | [`admission`] | lets a request pass, delays it or refuses it |
//! | [`administration`] | checks capabilities for the special znodes, and serves that of the load |
//! | [`delay`], [`backlog`] | keeps a connection alive while its next request waits |
//! | [`report`] | builds the report that `oxkeeper top` shows |
//! | [`timeline`] | records administrators' writes as events |

mod accounting;
mod administration;
mod admission;
mod backlog;
mod delay;
mod report;
mod timeline;

use std::collections::VecDeque;
use std::sync::Arc;

use net::LogRateLimiter;
use peer::ConnId;
use queues::Mailbox;

use self::accounting::Sample;
pub(super) use self::admission::Asked;
use self::delay::Delays;
use self::report::ReportJob;
pub(crate) use self::report::{load_report, serve_load_reports};
use crate::limits::tenants::{ConnLimits, Table, TenantLimits};
use crate::observe::load::{ClientLabel, LoadHistory, Recorder, Usage};

/// What all I/O threads share.
#[derive(Default)]
pub(super) struct Tenants {
    pub(super) limits: TenantLimits,
    history: LoadHistory,
    report_jobs: Mailbox<Arc<ReportJob>>,
    pub(super) refusal_log: LogRateLimiter,
}

/// The part of one I/O thread.
#[derive(Default)]
pub(super) struct ThreadTenants {
    /// `None` without limits.
    table: Option<Arc<Table>>,
    recorder: Recorder,
    /// The connections with usage that the recorder has not got yet.
    active: Vec<ConnId>,
    delays: Delays,
}

/// The part of one connection.
#[derive(Debug, Default)]
pub(super) struct ConnTenant {
    usage: Usage,
    /// In [`ThreadTenants::active`].
    is_active: bool,
    /// The memory of delayed requests.
    pub(super) backlog_bytes: usize,
    /// With the number of identities that it was made from.
    label: Option<(Arc<ClientLabel>, usize)>,
    /// Sampled requests that the core has yet to answer.
    samples: VecDeque<Sample>,
    /// `None` without limits.
    limits: Option<Box<ConnLimits>>,
    /// The report that the next request waits for.
    report: Option<Arc<ReportJob>>,
    /// Of an administrator's write that the core has yet to answer.
    pending_event: Option<Box<str>>,
}

impl ThreadTenants {
    /// When the thread must wake up next.
    pub(super) fn next_ms(&self) -> Option<i64> {
        let has_usage = !self.active.is_empty() || !self.recorder.is_empty();
        has_usage.then(|| self.recorder.end_ms()).into_iter().chain(self.delays.next_ms()).min()
    }
}
