//! How operators inspect and control a running server: [`ServerHandle`], and the types of its
//! methods. The admin server and the four-letter words see nothing else.
//!
//! Invariant: no public item gives write access to the tree, the watches or the core, and no queue
//! of a thread is public. Each change is a method of its own.

mod callers;
mod handle;
mod member;
mod member_tls;
pub(crate) mod monitoring;
mod preferred_leader;
mod reload;
mod transfer;
mod version;

pub use self::handle::ServerHandle;
pub(crate) use self::handle::ServerInfo;
pub(crate) use self::monitoring::sampler::sample_figures;
pub(crate) use self::preferred_leader::prefer_leaders;
pub use self::version::Version;

// The state of this server.
pub use self::member::{LeadingView, MemberView};
pub use self::monitoring::environment::ABSENT;
pub use self::monitoring::ports::PROCESS_ID;
pub use crate::clients::{ConnInfo, ConnStats, NO_OPERATION};
pub use crate::live::Reloadable;
pub use crate::observe::snapshot_status::{SnapshotError, SnapshotFile};
pub use crate::pipeline::RestoreError;
pub use crate::status::{Mode, State, Status};
pub use zab::ZabState;

// The other members.
pub use self::monitoring::member_ports::MemberPort;
pub use self::transfer::TransferFailure;
pub use quorum_net::{ForwardError, MemberStream};

// Metrics.
pub use self::monitoring::counters::Counters;
pub use self::monitoring::figures::{
    FIGURE_NAMES, FiguresError, Point, RESOLUTIONS, Resolution, Series,
};
pub use self::monitoring::metrics::{AdminCounter, Statistics, process_page};
pub use crate::observe::metrics::prometheus::CONTENT_TYPE as PROMETHEUS_CONTENT_TYPE;
pub use crate::observe::metrics::{LearnerStats, Number, Sizes};

// Callers, and what they may do.
pub use crate::access::{
    AccessLog, Attempt, Browsers, Denial, Grant, PASSWORD_POLL, Principal, Source, TooManyAttempts,
    Verdict, super_id, token_id,
};
pub use crate::clients::{Entrance, Handover, HandoverSink, HttpCaller, Security};
pub use crate::observe::audit::Outcome;

// What all ports of the process share.
pub use crate::clients::tls::reload::{
    CHECK_INTERVAL as KEY_CHECK_INTERVAL, refresh as refresh_keys,
};
pub use crate::clock::wall_ms;
pub use crate::observe::java_format::date as java_date;
pub use crate::observe::log_level::log_level_control;
pub use crate::system::descriptors_max;
